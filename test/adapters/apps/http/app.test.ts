import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { type AuditRecord, hashToken, newToken } from "../../../../adapters/apps/http/mod.ts";
import type { HoldfastEvent } from "../../../../mod.ts";
import {
  type Cluster,
  failoverGrants,
  startCluster,
  until,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { type HttpApiFixture, startHttpApi } from "./fixture.ts";
import { readEvents } from "./events.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`the HTTP API ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let api: HttpApiFixture;
  const audits: AuditRecord[] = [];
  const expired = newToken();
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 2 });
    await cluster.primary.query("create table notes (id int primary key, text text)");
    api = await startHttpApi(cluster, {
      audit: (record) => audits.push(record),
      connect: (url) => postgres(url),
      tokens: [
        { name: "old", hash: await hashToken(expired), scopes: ["admin"], expiresAt: Date.now() },
      ],
    }, { readPreference: "secondaryPreferred" });
  });
  afterAll(async () => {
    await api?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  test("a missing, unknown or expired token gets 401 with WWW-Authenticate on every protected route", async () => {
    const open = ["GET /", "GET /openapi.json"];
    const routes = api.app.routes.filter(({ method }) => method !== "ALL");
    for (const { method, path } of routes) {
      if (open.includes(`${method} ${path}`)) continue;
      for (
        const authorization of ["", "Bearer", "Bearer hf_x", `Bearer ${expired}`, "Basic eDp4"]
      ) {
        const response = await api.app.request(path, { method, headers: { authorization } });
        expect(response.status, `${method} ${path} ${authorization}`).toBe(401);
        expect(response.headers.get("www-authenticate")).toBe("Bearer");
      }
    }
  });

  test("each scope is accepted on its own routes and gets 403 on the others", async () => {
    const may: Readonly<Record<string, readonly string[]>> = {
      "GET /stats": ["stats", "admin"],
      "POST /query": ["read", "write", "admin"],
      "POST /execute": ["write", "admin"],
      "POST /endpoints/nobody/isolate": ["admin"],
      "POST /failover": ["admin"],
      "GET /whoami": ["stats", "read", "write", "admin"],
    };
    for (const [route, scopes] of Object.entries(may)) {
      for (const as of ["stats", "read", "write", "admin"] as const) {
        const body = route.startsWith("POST") ? { statement: "select 1" } : undefined;
        const { status } = await api.request(route, body, { as });
        expect(status !== 403, `${route} as ${as}: ${status}`).toBe(scopes.includes(as));
      }
    }
  });

  test("GET /whoami returns the token's name and scopes", async () => {
    expect((await api.request("GET /whoami", undefined, { as: "read" })).body)
      .toEqual({ name: "reader", scopes: ["read"] });
  });

  test("POST /query encodes bigint, numeric, NaN, bytea, timestamp, jsonb and array values as JSON", async () => {
    const { body } = await api.request("POST /query", {
      statement:
        `select 1 as i, 9007199254740993::bigint as big, 1.10::numeric as num, 'NaN'::float8 as nan,
        '\\x00ff'::bytea as bytes, '2026-01-02T03:04:05Z'::timestamptz as at, '{"a":[1]}'::jsonb as doc,
        array[1,2] as list, null as none`,
    });
    expect(body["rows"]).toEqual([{
      i: 1,
      big: "9007199254740993",
      num: "1.10",
      nan: "NaN",
      bytes: "\\x00ff",
      at: "2026-01-02T03:04:05.000Z",
      doc: { a: [1] },
      list: [1, 2],
      none: null,
    }]);
    const raw = await api.request("POST /query", { statement: "select 1 as a, 2 as a", raw: true });
    expect(raw.body["rows"]).toEqual([["1", "2"]]);
  });

  test("a failed transaction is rolled back, and its error has the index of the failing statement", async () => {
    const insert = { statement: "insert into notes values ($1, 'x')", params: [1] };
    const twice = await api.request("POST /transaction", { statements: [insert, insert] });
    expect(twice).toMatchObject({
      status: 400,
      body: { error: { code: "QUERY", statement: 1, database: { code: "23505" } } },
    });
    const reads = [{ statement: "select 1 as x" }, { statement: "select nothing" }];
    for (const as of ["read", "write"] as const) {
      const body = { readOnly: true, statements: reads };
      expect(await api.request("POST /transaction", body, { as }))
        .toMatchObject({ status: 400, body: { error: { code: "QUERY", statement: 1 } } });
    }
    const once = await api.request("POST /transaction", { statements: [insert] });
    expect(once).toMatchObject({ status: 200, body: { results: [{ rowsAffected: 1 }] } });
  });

  test("a request with a bookmark sees the earlier write, and an invalid bookmark is ignored", async () => {
    const headers = { "holdfast-bookmark": "" };
    const insert = { statement: "insert into notes values (2, 'y')" };
    const written = await api.request("POST /execute", insert, { headers });
    const bookmark = written.headers.get("holdfast-bookmark") ?? "";
    expect(bookmark).toMatch(/^hf1\./);
    const { body } = await api.request("POST /query", {
      statement: "select * from notes where id = 2",
    }, {
      headers: { "holdfast-bookmark": bookmark },
    });
    expect(body["rows"]).toHaveLength(1);
    const damaged = await api.request("POST /query", { statement: "select 1" }, {
      headers: { "holdfast-bookmark": "hf1.nonsense" },
    });
    expect(damaged.status).toBe(200);
  });

  test("with a primary, /ready is 200, /stats returns JSON and /metrics returns Prometheus text", async () => {
    expect(await api.request("GET /ready")).toMatchObject({ status: 200, body: { primary: true } });
    expect((await api.request("GET /stats")).body).toMatchObject({ dialect: "postgres" });
    const { text, headers } = await api.request("GET /metrics");
    expect(headers.get("content-type")).toContain("text/plain");
    expect(text).toContain("\n# TYPE ");
  });

  test("adds, isolates, drains, releases and removes an endpoint, with an audit record for each action", async () => {
    audits.length = 0;
    const [, spare] = cluster.replicas;
    const there = await api.request("POST /endpoints", { id: "replica1", url: spare?.url() });
    expect(there).toMatchObject({ status: 409, body: { error: { code: "USAGE" } } });
    const odd = await api.request("POST /endpoints", { id: "a\r\nb", url: spare?.url() });
    expect(odd.status).toBe(400);
    const added = await api.request("POST /endpoints", {
      id: "more",
      url: spare?.url(),
      readOnly: true,
    });
    expect(added).toMatchObject({ status: 201, body: { endpoint: { access: "readOnly" } } });
    const circuits: unknown[] = [];
    for (const action of ["isolate", "release", "drain", "release"]) {
      const { body } = await api.request(`POST /endpoints/more/${action}`);
      circuits.push((body["endpoint"] as { circuit: string }).circuit);
    }
    expect(circuits).toEqual(["isolated", "closed", "isolated", "closed"]);
    expect((await api.request("DELETE /endpoints/more")).status).toBe(200);
    expect((await api.request("DELETE /endpoints/more")).status).toBe(404);
    const who = "adminer";
    expect(audits).toEqual([
      { who, action: "add", target: "replica1", outcome: "failed", code: "USAGE" },
      { who, action: "add", target: "more", outcome: "done" },
      ...["isolate", "release", "drain", "release"]
        .map((action) => ({ who, action, target: "more", outcome: "done" })),
      { who, action: "remove", target: "more", outcome: "done" },
      { who, action: "remove", target: "more", outcome: "failed", code: "NOT_FOUND" },
    ]);
  });

  test("GET /events sends buffered events, live events and statistics, and resumes from Last-Event-ID", async () => {
    const stream = await api.app.request("/events?stats=250", {
      headers: { authorization: `Bearer ${api.tokens.stats}` },
    });
    expect(stream.headers.get("content-type")).toContain("text/event-stream");
    await using events = readEvents(stream);
    const audit = await events.next(({ event }) => event === "audit");
    expect(audit.data).toMatchObject({
      at: expect.any(Number) as number,
      audit: { who: "adminer" },
    });
    expect((await events.next(({ event }) => event === "stats")).data)
      .toMatchObject({ stats: { dialect: "postgres" } });
    api.db.isolate("replica2");
    const isolated = await events.next(({ data }) => {
      const { event } = data as { event?: HoldfastEvent };
      return event?.type === "circuit" && event.to === "isolated" && event.endpoint === "replica2";
    });
    const again = await api.app.request("/events", {
      headers: {
        authorization: `Bearer ${api.tokens.stats}`,
        "last-event-id": String(Number(isolated.id) - 1),
      },
    });
    await using later = readEvents(again);
    expect(await later.next(() => true)).toEqual(isolated);
    api.db.release("replica2");
  });

  test("failover and failback change the primary, and a failover from a replica gets 409", async () => {
    await cluster.grant(failoverGrants());
    const wrong = await api.request("POST /failover", { from: "replica1", to: "primary" });
    expect(wrong).toMatchObject({ status: 409, body: { error: { code: "USAGE" } } });
    const done = await api.request("POST /failover", { from: "primary", to: "replica1" });
    expect(done).toMatchObject({ status: 200, body: { to: "replica1", promoted: true } });
    const insert = { statement: "insert into notes values (3, 'z')" };
    expect(await api.request("POST /execute", insert)).toMatchObject({
      body: { servedBy: "replica1" },
    });
    const [replica1] = cluster.replicas;
    if (replica1 === undefined) throw new Error("There is no replica");
    await cluster.rejoin(cluster.primary, replica1);
    let lastBody = "";
    await until(async () => {
      const { status, text } = await api.request("POST /failback", {});
      lastBody = text;
      return status === 200;
    }, { what: "the declared primary to be the primary again", detail: () => lastBody });
  });
});
