/** `maxBodyMemoryBytes`: who is refused, and that every reservation ends. */

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import type { HttpApiLimits } from "../../../../adapters/apps/http/mod.ts";
import { createHoldfast } from "../../../../mod.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { served } from "../command/process.ts";
import { type HttpApiFixture, parseResponse, startHttpApi } from "./fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** One body with this text fits the limit, and two do not. */
const TEXT = "x".repeat(200_000);
const LIMITS = { maxBodyMemoryBytes: 500_000 };
const LARGE = { statement: "select length($1)", params: [TEXT] };
const ROWS = { statement: "select $1::text from generate_series(1, 50)", params: [TEXT] };
const REFUSAL = { code: "TOO_MANY", executed: "no", retryAfterMs: 1_000 };

describe.skipIf(missing)(`the memory of request bodies ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster?.stop());

  async function start(limits: Partial<HttpApiLimits> = {}): Promise<HttpApiFixture> {
    const api = await startHttpApi(cluster, { limits: { ...LIMITS, ...limits }, report: () => {} });
    onTestFinished(() => api.db.close());
    return api;
  }

  function post(api: HttpApiFixture, body: BodyInit, accept = "application/json") {
    const headers = { authorization: `Bearer ${api.tokens.write}`, accept };
    const init = { method: "POST", headers, body, duplex: "half" };
    return Promise.resolve(api.app.request("/query", init));
  }

  const statusOfLarge = async (api: HttpApiFixture) =>
    (await api.request("POST /query", LARGE)).status;
  const untilServed = (api: HttpApiFixture) =>
    until(async () => await statusOfLarge(api) === 200, { what: "room for a large body" });

  /** Sends a large body whose statement waits for a lock. The function that it returns lets the request end. */
  async function occupy(api: HttpApiFixture): Promise<() => Promise<number>> {
    const holder = await api.db.reserve();
    await holder.query("select pg_advisory_lock(1)");
    const statement = "select length($1), pg_advisory_xact_lock(1)";
    const running = api.request("POST /execute", { statement, params: [TEXT] }, { as: "write" });
    const waiting = "select 1 from pg_locks where not granted";
    await until(async () => (await cluster.primary.query(waiting)).length > 0, { what: "a wait" });
    return async () => {
      await holder.query("select pg_advisory_unlock(1)");
      await holder.release();
      return (await running).status;
    };
  }

  /** An upload without a length that has sent most of a large body, and waits. */
  async function stalledUpload(api: HttpApiFixture) {
    const stalled = Promise.withResolvers<ReadableStreamDefaultController<Uint8Array>>();
    const bytes = new TextEncoder().encode(JSON.stringify(LARGE).slice(0, -1));
    const body = new ReadableStream<Uint8Array>({
      start: (to) => to.enqueue(bytes),
      pull: stalled.resolve,
    }, { highWaterMark: 0 });
    return { response: post(api, body), upload: await stalled.promise };
  }

  test("every route refuses a large body without room, whatever its token, and serves a small one", async () => {
    const api = await start(), finish = await occupy(api);
    for (
      const [path, body] of [
        ["/query", LARGE],
        ["/execute", LARGE],
        ["/transaction", { statements: [LARGE] }],
        ["/sql", { query: LARGE.statement, params: [TEXT] }],
        ["/endpoints", { id: "b", url: TEXT }],
        ["/failover", { from: TEXT, to: "b" }],
      ] as const
    ) {
      const { status, headers, body: { error } } = await api.request(`POST ${path}`, body);
      expect([path, status, headers.get("retry-after")]).toEqual([path, 429, "1"]);
      expect(error).toMatchObject(REFUSAL);
      expect(error?.message).toContain("(maxBodyMemoryBytes): try again");
    }
    expect((await api.request("POST /query", { statement: "select 1" })).status).toBe(200);
    expect(await finish()).toBe(200);
    expect(await statusOfLarge(api)).toBe(200);
  });

  test("a body that is alone is served although it takes more than the limit", async () => {
    expect(await statusOfLarge(await start({ maxBodyMemoryBytes: 1 }))).toBe(200);
  });

  test("a body that is invalid, or whose statement fails, leaves nothing reserved", async () => {
    const api = await start();
    const failing = JSON.stringify({ ...LARGE, statement: "select $1::int" });
    for (const body of [`["${TEXT}"`, `["${TEXT}"]`, failing]) {
      for (const accept of ["application/json", "application/x-ndjson"]) {
        expect((await post(api, body, accept)).status).toBe(400);
        expect(await statusOfLarge(api)).toBe(200);
      }
    }
  });

  test("an upload counts while it arrives, and is served when it is complete", async () => {
    const api = await start(), { response, upload } = await stalledUpload(api);
    expect(await statusOfLarge(api)).toBe(429);
    upload.enqueue(new TextEncoder().encode("}"));
    upload.close();
    expect((await parseResponse(await response)).body["rows"]).toEqual([{ length: TEXT.length }]);
  });

  test("an upload in chunks of a few bytes arrives intact", async () => {
    const params = ["naïve ⚓".repeat(2_000)];
    const bytes = new TextEncoder().encode(
      JSON.stringify({ statement: "select $1::text", params }),
    );
    let at = 0;
    const body = new ReadableStream<Uint8Array>({
      pull: (to) => at < bytes.length ? to.enqueue(bytes.subarray(at, at += 3)) : to.close(),
    });
    const response = await parseResponse(await post(await start(), body));
    expect(response.body["rows"]).toEqual([{ text: params[0] }]);
  });

  test("an upload that breaks or is too slow leaves nothing reserved", async () => {
    const api = await start({ bodyTimeoutMs: 1_000 });
    const broken = await stalledUpload(api);
    broken.upload.error(new Error("disconnected"));
    await broken.response;
    expect(await statusOfLarge(api), "broken").toBe(200);
    expect((await (await stalledUpload(api)).response).status).toBe(408);
    expect(await statusOfLarge(api), "too slow").toBe(200);
  });

  test.each(["text", "cancel"])("a stream counts until its %s()", async (how) => {
    const api = await start();
    const response = await post(api, JSON.stringify(ROWS), "application/x-ndjson");
    expect(await statusOfLarge(api)).toBe(429);
    if (how === "text") expect(await response.text()).toContain('{"done":true,"rows":50');
    else await response.body?.cancel();
    await untilServed(api);
  });

  test("a stream that is never read is aborted, and leaves nothing reserved", async () => {
    const api = await start({ streamMs: 1_500, timeoutMs: 1_500 });
    const response = await post(api, JSON.stringify(ROWS), "application/x-ndjson");
    await untilServed(api);
    await expect(response.text()).rejects.toThrow("did not read the response in time");
  });

  test("a large response that is not read does not count", async () => {
    const api = await start(), response = await post(api, JSON.stringify(ROWS));
    expect([response.status, await statusOfLarge(api)]).toEqual([200, 200]);
    await response.body?.cancel();
  });

  test("holdfast/remote sends a refused write again", async () => {
    const api = await start(), server = await served(api.app), finish = await occupy(api);
    onTestFinished(() => server.close());
    const connector = remote({ url: server.url, token: api.tokens.write });
    await using db = createHoldfast({ endpoints: [{ id: "api", role: "primary", connector }] });
    const retry = new Promise((resolve) => db.on("retry", resolve));
    await cluster.primary.query("create table notes (text text)");
    const writing = db.execute("insert into notes values ($1)", [TEXT.repeat(4)]);
    expect(await retry).toMatchObject({ kind: "overloaded" });
    await finish();
    expect((await writing).rowsAffected).toBe(1);
  });
});
