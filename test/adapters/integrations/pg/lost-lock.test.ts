/** A lost lock or channel ends a process that has no `error` listener, as with `pg`, unless a timeout or an abort has closed the connection. */

import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { Client, Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { ROOT, run } from "../../../../scripts/step.ts";
import { startProxy, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { ground, valueOf, withOriginal } from "./ground.ts";

const SCHEMA = `
create function take(k int) returns bool language sql as $$ select pg_try_advisory_lock(k) $$;
create function job() returns bool language sql as $$ select pg_advisory_lock(6); select pg_advisory_unlock(6) $$;
create function twice(n int) returns int language sql as $$ select 2 * n $$;
create function wait_for(k int) returns void language sql as $$ select pg_advisory_lock(k) $$;
create view taking as select take(10);
create function enter() returns text language sql as $$ select set_config('app.tenant', 'north', false) $$;
select pg_advisory_lock(7)`;

const PROGRAM = `
import pg from "pg";
import * as holdfast from "./adapters/integrations/pg/mod.ts";
const [url, kind, ...texts] = process.argv.slice(1);
const own = new holdfast[kind]({ connectionString: url, application_name: "loser" });
if (kind === "Client") await own.connect();
for (const text of [...texts, "select 1"]) await own.query(text);
const other = await new pg.Client(url).connect();
await other.query("select pg_terminate_backend(pid, 5000) from pg_stat_activity where application_name = 'loser'");
`;
/** Without this, the other connection keeps the process alive until the error. */
const GO_ON = `await own.query("select 1").catch(() => {}); await other.end(); await own.end();`;

/** Each job has a lock or a channel, catches a timeout or an abort, and prints its code and whether its client still answers. */
const CANCELLED = `
import timers from "node:timers";
import { promisify } from "node:util";
import pg from "pg";
// An error waits for the catalog for a second at most, which is too short on a busy machine.
const { setTimeout } = timers;
timers.setTimeout = (callback, ms) => setTimeout(callback, ms === 1000 ? 60_000 : ms);
const { Client, Pool } = await import("./adapters/integrations/pg/mod.ts");
const config = { connectionString: process.argv[1], query_timeout: 2000 };
const LOCK = "select pg_advisory_lock_shared(20)";
const watcher = new pg.Pool({ connectionString: process.argv[1], max: 1 });
let key = 100;
/** Aborts when the server runs the text. Before that, an abort may leave the connection open. */
async function abortRunning(pool, slow, text) {
  const controller = new AbortController();
  const ended = pool.holdfast.withSession(slow, { signal: controller.signal }).finally(() => controller.abort());
  const sleeping = "select from pg_stat_activity where query = $1 and wait_event = 'PgSleep'";
  while (!controller.signal.aborted) if ((await watcher.query(sleeping, [text])).rowCount) controller.abort();
  await ended;
}
async function job(kind, texts) {
  const pool = kind === "Client" ? undefined : new Pool({ ...config, max: 1 });
  const client = kind === "pool.query" ? pool : await (pool ?? new Client(config)).connect();
  const query = kind === "callback" ? promisify(client.query.bind(client)) : (text) => client.query(text);
  for (const text of texts) await query(text);
  const text = "select pg_sleep(" + ++key + ")", slow = () => query(text).catch((error) => console.log(error.code));
  if (kind === "aborted") await pool.holdfast.withSession(slow, { signal: AbortSignal.abort() });
  else await (kind === "abort" ? abortRunning(pool, slow, text) : slow());
  if (texts.includes("begin")) await query("rollback");
  if (client !== pool) console.log(await query("select 1").then(() => "answers", () => "refuses"));
  client.release?.();
  await pool?.query("select 1");
  await (pool ?? client).end();
}
await Promise.all(process.argv.slice(2).flatMap((kind) =>
  [[LOCK], ["listen news"], [LOCK, "begin"], ["select take(" + ++key + ")"], ["select take(" + ++key + ")", "begin"]].map((texts) => job(kind, texts))
));
await watcher.end();
`;

describe.skipIf(whyNoCluster() !== undefined)("a lost connection", () => {
  const at = ground(SCHEMA);
  const lose = (args: string[], rest = "") =>
    run(
      "node",
      ["--input-type=module", "-e", PROGRAM + rest, at.cluster.primary.url(), ...args],
      ROOT,
    );

  test.for([
    ["Client", "listen news"],
    ["Client", "select pg_try_advisory_lock(1)"],
    ["Client", "select take(2)"],
    ["Client", "select take(4)", "begin"],
    ["Pool", "select take(5)"],
    ["Pool", "create temp table mine ()", "select take(9)"],
    ["Pool", "select pg_advisory_lock(3)"],
  ])("ends the process of a %s after %s", async (args) => {
    expect(await lose(args)).toMatchObject({ code: 1, stderr: expect.stringMatching(/terminat/) });
  });

  test.for([
    ["Client", "select twice(1)"],
    ["Client", "select job()"],
    ["Client", "begin", "listen news", "rollback"],
    ["Client", "create temp table mine ()"],
    ["Client", "select pg_try_advisory_lock(7)"],
    ["Client", "listen news", "unlisten news"],
    ["Pool", "create temp table mine ()", "select enter()"],
    ["Pool", "select pg_advisory_lock(3)", "select pg_advisory_unlock(3)"],
  ])("leaves the process of a %s running after %s", async (args) => {
    expect(await lose(args, GO_ON)).toMatchObject({ code: 0 });
  });

  async function cancelled(...kinds: string[]): Promise<string[]> {
    const args = ["--input-type=module", "-e", CANCELLED, at.cluster.primary.url(), ...kinds];
    const { code, stdout, stderr } = await run("node", args, ROOT);
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    return stdout.trim().split("\n").toSorted();
  }

  test("by a caught timeout or abort is the statement's error, and ends the client but not the process", async () => {
    expect(await cancelled("Client", "Pool", "callback", "abort", "pool.query"))
      .toEqual([...Array(25).fill("LOCKS_LOST"), ...Array(20).fill("refuses")]);
  });

  test("by a signal that was aborted before the statement is its error too", async () => {
    // A function's lock outside a transaction has no reservation that the signal would end.
    expect(await cancelled("aborted"))
      .toEqual(["ABORTED", ...Array(4).fill("LOCKS_LOST"), "answers", ...Array(4).fill("refuses")]);
  });

  test.for([100, 1_000, 1_200])(
    "does not follow a query's own timeout of %i ms, whose error cannot report it",
    async (ms) => {
      const client = await at.pool({ query_timeout: 1_000 }).connect();
      await client.query(`select pg_advisory_lock(${ms})`);
      const slow = { text: "select pg_sleep(2)", query_timeout: ms };
      await expect(client.query(slow)).rejects.toThrow(/^Query read timeout$/);
      expect(await valueOf(client, `select pg_advisory_unlock(${ms})`)).toBe(true);
      client.release();
    },
  );

  test("by an abort after the query's own timeout ends a process without a listener", async () => {
    const abortsLate = PROGRAM.replace(/const other = [^]*/, "") + `
      const controller = new AbortController();
      const slow = () => own.query({ text: "select pg_sleep(60)", query_timeout: 100 }).catch(() => {});
      await own.holdfast.withSession(slow, { signal: controller.signal });
      controller.abort();
      await own.query("select 1").catch(() => {});
      await own.end();`;
    const args = ["--input-type=module", "-e", abortsLate, at.cluster.primary.url(), "Client"];
    expect(await run("node", [...args, "select pg_advisory_lock(31)"], ROOT))
      .toMatchObject({ code: 1, stderr: expect.stringMatching(/terminat/) });
    expect(await run("node", args, ROOT), "without a lock").toMatchObject({ code: 0 });
  });

  test("by another caller's timeout is also an error of the pool", async () => {
    const pool = at.pool({ max: 1, query_timeout: 1_000 });
    await pool.query("listen news");
    const heard = once(pool, "error");
    await expect(pool.query("select pg_sleep(60)").catch(withOriginal)).resolves.toMatchObject({
      code: "LOCKS_LOST",
      message: expect.stringMatching(/^Query read timeout\. /),
      original: { kind: "timeout" },
    });
    expect(await heard).toMatchObject([{ code: "LOCKS_LOST" }, {}]);
    await pool.end();
  });

  test.for([
    ["select twice(1)", "select pg_sleep(60)"],
    ["create temp table mine ()", "select twice(1)", "select pg_sleep(60)"],
    ["select 1", "select pg_advisory_lock(7)"],
  ])("by a timeout has the error of pg if there was no lock: %s", async (texts) => {
    const pool = at.pool({ query_timeout: 1_000 }), client = await pool.connect();
    for (const text of texts.slice(0, -1)) await client.query(text);
    await expect(client.query(texts.at(-1)!)).rejects.toThrow(/^Query read timeout$/);
    client.release();
    await pool.end();
  });

  test("ends the process if a lock that was taken after a timeout is lost", async () => {
    const afterTimeout = PROGRAM.replace('"loser"', '"loser", query_timeout: 1000')
      .replace("query(text)", "query(text).catch(() => {})");
    const texts = ["select twice(1), pg_sleep(60)", "select pg_advisory_lock(30)"];
    const args = ["--input-type=module", "-e", afterTimeout, at.cluster.primary.url(), "Client"];
    expect(await run("node", [...args, ...texts], ROOT))
      .toMatchObject({ code: 1, stderr: expect.stringMatching(/terminat/) });
  });

  /** A holdfast client, and an outage that has begun when `cut()` resolves: a new connection gets no answer. */
  async function behindProxy() {
    const proxy = await startProxy(at.cluster.primary.port);
    onTestFinished(() => proxy.close());
    const connector = postgres(proxy.via(at.cluster.primary.url()));
    const cut = async () => {
      await proxy.behave({ kind: "blackHole" }, "new");
      const { accepted } = proxy;
      await proxy.resetOpen();
      await until(() => proxy.accepted > accepted, { what: "a connection for the catalog" });
      await setImmediate();
    };
    const mend = () => proxy.behave({ kind: "pass" }, "new").then(() => proxy.resetOpen());
    return { db: at.holdfast({ endpoints: [{ id: "main", connector }] }), cut, mend };
  }

  test("with a known lock is reported before the catalog is asked", async () => {
    const { db, cut } = await behindProxy(), heard = vi.fn<() => void>();
    const client = await new Client(db).on("error", heard).connect();
    for (const text of ["listen news", "select twice(1)"]) await client.query(text);
    await cut();
    expect(heard).toHaveBeenCalled();
  });

  test("with a view's lock is reported after an outage that outlasts a catalog query", async () => {
    const { db, cut, mend } = await behindProxy();
    const client = await new Client(db).on("error", () => {}).connect();
    const reported = once(client, "error");
    await client.query("select * from taking");
    await cut();
    await expect(db.query("select 1", [], { timeoutMs: 2_500 })).rejects.toBeInstanceOf(Error);
    await mend();
    expect(await reported).toMatchObject([{ message: expect.stringMatching(/terminat/) }]);
  });

  test("is reported to the listener that its client had before the release", async () => {
    const { db, cut, mend } = await behindProxy(), pool = new Pool(db), heard = vi.fn<() => void>();
    const client = (await pool.connect()).on("error", heard);
    await client.query("select take(11)");
    await cut();
    client.off("error", heard).release();
    await mend();
    await until(() => heard.mock.calls.length > 0, { what: "an error event" });
    expect(heard).toHaveBeenCalledWith(expect.any(Error));
  });

  test("takes its idle client out of the pool before the catalog is asked", async () => {
    const { db, cut } = await behindProxy(), pool = new Pool(db).on("error", () => {});
    for (const text of ["listen news", "select twice(1)"]) await pool.query(text);
    await cut();
    expect(pool.idleCount).toBe(0);
    await pool.end();
  });

  /** The pool's client after `first`, and after a timeout has closed its connection. */
  async function timedOut(first: string) {
    const endpoints = [{ id: "main", connector: postgres(at.cluster.primary.url()) }];
    const pool = at.pool({ query_timeout: 1_000 }, { endpoints }), client = await pool.connect();
    const errors: Error[] = [];
    client.on("error", (error) => errors.push(error));
    pool.on("error", (error) => errors.push(error));
    await client.query(first);
    await expect(client.query("select wait_for(7)")).rejects.toThrow("Query read timeout");
    return { pool, client, errors };
  }

  test("by a timeout is reported if a function had taken a lock", async () => {
    const { client, errors } = await timedOut("select take(8)");
    expect(await until(() => errors[0], { what: "an error event" })).toBeInstanceOf(Error);
    client.release();
  });

  test.for(["select twice(1)", "select enter()"])(
    "by a timeout is not reported after %s",
    async (first) => {
      const { pool, client, errors } = await timedOut(first);
      client.release();
      await pool.query("select pg_sleep(0.3)");
      await pool.end();
      expect(errors).toEqual([]);
    },
  );
});
