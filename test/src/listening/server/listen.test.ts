/** `db.listen()` on one real server. */

import { AsyncLocalStorage } from "node:async_hooks";
import { spawn } from "node:child_process";
import { getEventListeners } from "node:events";
import { fileURLToPath } from "node:url";
import postgres4 from "postgres-4";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { pooled } from "../../../../adapters/integrations/cloudflare/pool/pooled.ts";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { connectorOver } from "../../../../adapters/connectors/postgres-js/connector.ts";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { connect, postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import * as core from "../../../../src/entries/core.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  startPooler,
  startProxy,
  until,
  whyNoCluster,
  whyNoPooler,
} from "../../../support/cluster/mod.ts";
import { virtualRuntime } from "../../../support/virtual.ts";
import { startWorkerd } from "../../../system/workerd/workerd.ts";
import { listeningSessions, record, terminate, untilNoneListens } from "./listen-recorder.ts";

const ignore = (): void => {};
const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));

describe.skipIf(whyNoCluster())("db.listen()", () => {
  let cluster: Cluster;
  let node: ClusterNode;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256", password: "first-secret" });
    node = cluster.primary;
  });
  afterEach(() => untilNoneListens(node));
  afterAll(() => cluster?.stop());

  test("all channels and listeners share one connection, which the last unlisten closes", async () => {
    await using db = connect(node.url());
    const many = await Promise.all(
      Array.from({ length: 1_200 }, (_, i) => record(db, `c${i % 600}`)),
    );
    const [kept, left] = [await record(db), await record(db)];
    expect(await listeningSessions(node)).toHaveLength(1);
    await left.subscription.unlisten();
    await db.execute("select pg_notify('c' || i, i::text) from generate_series(0, 599) i");
    await kept.hears(node, "last");
    expect(many.map((one) => one.payloads)).toEqual(many.map((_, i) => [String(i % 600)]));
    expect([left.payloads, kept.listens]).toEqual([[], [false]]);
    await kept.subscription.unlisten();
    await until(async () => (await listeningSessions(node))[0] === 'unlisten "jobs"', {
      what: "UNLISTEN",
    });
    await Promise.all(many.map((one) => one.subscription[Symbol.asyncDispose]()));
    await untilNoneListens(node);
    const again = await record(db);
    await kept.subscription.unlisten();
    await again.hears(node, "again");
  });

  test.each([["postgres", postgres], ["postgres.js 3", postgresJs], [
    "postgres.js 4",
    (url: string) => connectorOver({ driver: postgres4 as never, url, options: {} }),
  ]])(
    "channel names and payloads arrive unchanged, also after pg_terminate_backend: %s",
    async (_, connector: (url: string) => ReturnType<typeof postgresJs>) => {
      await using db = connect(connector(node.url()));
      const names = [
        "Jobs",
        "jobs",
        "*",
        "a.b",
        'x"; unlisten *; --',
        "'\\\t\n$1?",
        "__proto__",
        "語".repeat(21),
        "😀",
      ];
      const all = await Promise.all(names.map((name) => record(db, name)));
      await terminate(node);
      for (const one of all) {
        await one.untilListens(2);
        await one.hears(node, one.subscription.channel);
      }
      expect(all.map((one) => one.payloads)).toEqual(names.map((name) => [name]));
      expect(all[0]?.errors[0]).toMatchObject({ code: "UNAVAILABLE" });
    },
  );

  test("a channel name that the database cannot encode fails only its own listen()", async () => {
    await node.query("create database latin encoding 'LATIN1' locale 'C' template template0");
    await using db = connect(node.url("latin"));
    const [good, bad] = [record(db, "é"), record(db, "語")];
    await expect(bad).rejects.toMatchObject({ code: "QUERY", sqlState: "22P05" });
    expect(await good).toMatchObject({ listens: [false], errors: [] });
  });

  test("wrong arguments are refused", async () => {
    await using db = connect(node.url());
    for (const name of ["", "a\0b", "x".repeat(64), "é".repeat(32), "\ud800", 7]) {
      await expect(db.listen(name as string, ignore)).rejects.toThrow("1 to 63 bytes");
    }
    await expect(db.listen("a", undefined as never)).rejects.toThrow("takes a function");
    await expect(db.listen("a", ignore, ignore as never)).rejects.toThrow("{ onListen }");
    for (
      const options of [{ onlisten: ignore }, { onError: 1 }, { timeoutMs: -1 }, { signal: 1 }]
    ) {
      await expect(db.listen("a", ignore, options as never)).rejects.toMatchObject({
        code: "OPTION",
      });
    }
    await expect(db.query("listen a")).rejects.toThrow("db.listen(");
  });

  test("a callback's exception goes to its own onError, and delivery continues", async () => {
    await using db = connect(node.url());
    const errors: string[] = [];
    const fail = (text: string): never => {
      throw new Error(text);
    };
    await db.listen("jobs", fail);
    await db.listen(
      "jobs",
      (text, { channel }) => Promise.reject(new Error(`${channel} ${text}`)),
      {
        onListen: () => fail("onListen"),
        onError: (error) => fail(String(errors.push(String(error)))),
      },
    );
    const other = await record(db);
    await other.hears(node, "1");
    await other.hears(node, "2");
    expect(errors).toEqual(["Error: onListen", "Error: jobs 1", "Error: jobs 2"]);
    expect(other.errors).toEqual([]);
  });

  test("each callback runs in the session and the context of its own listen()", async () => {
    await using db = connect(node.url());
    const tenant = new AsyncLocalStorage<string>();
    const seen = new Set<string>();
    const subscribe = (name: string) => {
      const own = db["~sessionOfTools"];
      const note = (what: string) => () =>
        seen.add(
          `${name} ${what} ${tenant.getStore() ?? "none"} ${db["~sessionOfTools"] === own}`,
        );
      return db.listen("jobs", note("payload"), {
        onListen: note("listen"),
        onError: note("error"),
      });
    };
    for (const name of ["a", "b"]) {
      await tenant.run(name, () => db.withSession(() => subscribe(name)));
    }
    await subscribe("none");
    const jobs = await record(db);
    await jobs.hears(node, "before");
    await terminate(node);
    await jobs.untilListens(2);
    await jobs.hears(node, "after");
    expect([...seen].toSorted()).toEqual(
      ["a", "b", "none"].flatMap((name) =>
        ["error", "listen", "payload"].map((what) => `${name} ${what} ${name} true`)
      ),
    );
  });

  test("neither uses nor waits for the pool's only connection", async () => {
    await using db = connect(node.url(), { pool: { max: 1 } });
    const jobs = await db.transaction(async (tx) => {
      await tx.query("notify jobs, 'first'");
      return await record(db);
    });
    await db.query("notify jobs");
    await jobs.hears(node, "last");
    expect(jobs.payloads).toEqual(["first", "", "last"]);
  });

  test("a signal or close() ends a subscription or a pending listen()", async () => {
    const db = connect(node.url());
    const controller = new AbortController();
    const { signal } = controller;
    await (await db.listen("a", ignore, { signal })).unlisten();
    expect(getEventListeners(signal, "abort")).toEqual([]);
    await db.listen("a", ignore, { signal });
    const pending = db.listen("b", ignore, { signal });
    controller.abort();
    await expect(pending).rejects.toMatchObject({ code: "ABORTED" });
    await expect(db.listen("c", ignore, { signal })).rejects.toMatchObject({ code: "ABORTED" });
    await untilNoneListens(node);
    const late = record(db).catch((error: unknown) => error);
    await db.close();
    expect(await late).toMatchObject({ code: "CLOSED" });
  });

  test("subscriptions begin, end and time out during a restart", async () => {
    await using db = connect(node.url());
    const [kept, left] = [await record(db), await record(db, "left")];
    await node.stop();
    const added = record(db, "added");
    await left.subscription.unlisten();
    await expect(db.listen("late", ignore, { timeoutMs: 300 })).rejects.toMatchObject({
      code: "DEADLINE",
    });
    await using fresh = connect(node.url());
    await expect(record(fresh)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      networkCode: "ECONNREFUSED",
    });
    await node.start();
    await (await added).hears(node, "new");
    await kept.hears(node, "old");
    expect([kept.listens, left.listens, (await added).listens]).toEqual([[false, true], [false], [
      false,
    ]]);
    expect(await listeningSessions(node)).toEqual(['listen "jobs"; listen "added"']);
  });

  test("under concurrent changes and resets, a notification arrives or its loss is announced", async () => {
    await using proxy = await startProxy(node.port);
    await using db = connect(proxy.via(node.url()));
    await using sender = connect(node.url());
    const { random } = virtualRuntime(30);
    let heard = 0;
    await Promise.all(Array.from({ length: 8 }, async (_, caller) => {
      for (let round = 0; round < 40; round++) {
        const channel = `c${Math.floor(random() * 6)}`;
        const one = await record(db, channel);
        if (caller === 0 && round % 10 === 5) await proxy.resetOpen();
        const payload = `${caller}:${round}`;
        await sender.execute("select pg_notify($1, $2)", [channel, payload]);
        await until(() => one.payloads.includes(payload) || one.listens.includes(true), {
          what: payload,
        });
        heard += one.payloads.filter((text) => text === payload).length;
        await one.subscription.unlisten();
      }
    }));
    expect(heard).toBeGreaterThanOrEqual(8 * (40 - 4));
  });

  test("the heartbeat detects a silently dropped connection", async () => {
    await using proxy = await startProxy(node.port);
    await using db = connect(proxy.via(node.url()), { probe: { intervalMs: 100, timeoutMs: 200 } });
    const jobs = await record(db);
    await proxy.behave({ kind: "blackHole" }, "existing");
    await jobs.untilListens(2);
    await jobs.hears(node, "again");
    expect(String(jobs.errors[0])).toContain("stopped answering");
  });

  test("login failures are reported until the client has the changed password", async () => {
    let password = "first-secret";
    onTestFinished(async () =>
      void await node.query("alter role ordinary password 'first-secret'")
    );
    await using db = connect(postgres(node.url(), { password: () => password }));
    const jobs = await record(db);
    const failed: string[] = [];
    db.on("failed", ({ code }) => failed.push(code));
    await node.query("alter role ordinary password 'second-secret'");
    await terminate(node);
    await until(() => jobs.errors.length > 1, { what: "a reconnect to fail" });
    const refused = await record(db).catch((error: unknown) => error);
    password = "second-secret";
    expect([refused, jobs.errors[1]]).toMatchObject([{ sqlState: "28P01" }, { sqlState: "28P01" }]);
    await jobs.untilListens(2);
    await jobs.hears(node, "again");
    expect(failed).toHaveLength(jobs.errors.length);
    expect(jobs.errors.join()).not.toContain("secret");
  });

  test.skipIf(whyNoPooler())("PgBouncer needs directUrl in transaction mode only", async () => {
    await using lending = await startPooler(cluster, { mode: "transaction" });
    await using keeping = await startPooler(cluster, { mode: "session", size: 8 });
    const url = lending.url();
    for (const connector of [postgres(url), postgresJs(url), postgres(url, { directUrl: url })]) {
      await using db = connect(connector);
      await expect(record(db)).rejects.toThrow(/transaction mode.*directUrl/);
    }
    for (const connector of [postgres(url, { directUrl: node.url() }), postgres(keeping.url())]) {
      await using db = connect(connector);
      const jobs = await record(db);
      await terminate(node);
      await jobs.untilListens(2);
      await jobs.hears(node, "again");
    }
  });

  test("an unsupported connector is named in the error, and nothing is sent", async () => {
    await using proxy = await startProxy(node.port);
    const host = `127.0.0.1:${proxy.port}`;
    const url = proxy.via(node.url());
    for (
      const connector of [
        neon({ url, sqlUrl: `http://${host}/sql`, authToken: () => "token" }),
        planetscale(`mysql://user:password@${host}/db`),
        remote({ url: `http://${host}`, token: "t".repeat(32) }),
        pooled(postgres(url), { by: { getByName: ignore } as never, endpoint: "db1" }),
      ]
    ) {
      await using db = connect(connector);
      await expect(record(db)).rejects.toThrow(`"${connector.name}" does not support db.listen()`);
    }
    expect(proxy.accepted).toBe(0);
  });

  test("in holdfast/core, needs only the listening capability", async () => {
    const options = { endpoints: [{ id: "main", connector: postgres(node.url()) }] };
    await using without = core.createHoldfast(options);
    await expect(record(without)).rejects.toThrow("{ listening }");
    await using db = core.createHoldfast(options, { listening: core.listening });
    await (await record(db)).hears(node, "core");
  });

  test.each([
    ["node", "unlisten", []],
    ["node", "close", ["--no-async-context-frame"]],
    ["deno", "unlisten", ["run", "-A"]],
    ["bun", "unlisten", []],
  ])(
    "a %s process stays alive during a reconnect, and exits after %s",
    async (name, end, flags) => {
      const args = [...flags, pathOf("listen-process.ts"), node.url()];
      const child = spawn(pathOf(`../../../../node_modules/.bin/${name}`), args);
      onTestFinished(() => void child.kill());
      let output = "";
      let code: number | null | undefined;
      child.stdout.on("data", (chunk) => output += chunk);
      child.on("close", (exitCode) => code = exitCode);
      await until(() => output.includes("listening"), {
        what: "the first onListen",
        timeoutMs: 60_000,
      });
      await terminate(node);
      await until(() => output.includes("again"), { what: "the second onListen" });
      await node.query(`notify jobs, '${end}'`);
      await until(() => code !== undefined, { what: "the process to end" });
      expect([code, output]).toEqual([0, `listening\nagain\n${end} no tenant\n`]);
    },
  );

  test.skipIf(whyNoPooler())(
    "in workerd each request and each Durable Object has its connection",
    async () => {
      await using pooler = await startPooler(cluster, { mode: "transaction" });
      await using place = await startWorkerd({
        entry: new URL("../../../system/workerd/listen-worker.ts", import.meta.url),
        objects: ["Room"],
        hyperdrives: { POOLED: pooler.url() },
        bindings: { URL: node.url() },
      });
      const ask = async (path: string) => await (await place.fetch(path)).text();
      const untilSeen = (text: string) =>
        until(async () => await ask("/seen") === text, { what: text });
      expect(await Promise.all(["/plain/x", "/plain/y", "/direct/z"].map(ask))).toEqual([
        "x",
        "y",
        "z",
      ]);
      expect(await ask("/hyperdrive/x")).toMatch(/^UsageError.*directUrl/);
      expect(await ask("/twoBindings/x")).toMatch(/^UsageError.*directUrl/);
      await untilNoneListens(node);
      await ask("/join/a");
      await terminate(node);
      await untilSeen("a false,a true");
      await ask("/join/b");
      expect(await listeningSessions(node)).toEqual(['listen "b"']);
      await node.query("notify a, '1'; notify b, '2'");
      await untilSeen("a false,a true,b false,1,2");
      await ask("/leave");
      await untilNoneListens(node);
      expect(place.takeLogs()).toEqual([]);
    },
  );
});
