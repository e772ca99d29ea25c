/** Faults on the way to another holdfast, and over there: what its callers here are told, and how often a write runs. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { remote, type RemoteFetch } from "../../../../adapters/connectors/remote/mod.ts";
import { createHoldfast, type Holdfast, type HoldfastError } from "../../../../mod.ts";
import {
  type Cluster,
  startCluster,
  startProxy,
  type TcpProxy,
  until,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { type Far, startFar, type TokenName } from "./far.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

async function errorOf(promise: Promise<unknown>): Promise<HoldfastError> {
  const thrown = await promise.then(() => "nothing", (error: unknown) => error);
  expect(thrown).toBeInstanceOf(Error);
  const error = thrown as HoldfastError;
  expect(`${error.message}${String(error.cause)}`).not.toMatch(/hf_|http:/);
  return error;
}

describe.skipIf(missing)(`calls through remote() and the HTTP API ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let far: Far;
  let proxy: TcpProxy;
  let near: Holdfast;
  const made: Holdfast[] = [];

  function holdfastBy(
    options: { fetch?: RemoteFetch; token?: TokenName; port?: number },
  ): Holdfast {
    const { token, fetch, port = proxy.port } = options;
    const connector = remote({
      ...far.options(token),
      url: `http://127.0.0.1:${port}`,
      ...(fetch === undefined ? {} : { fetch }),
    });
    const db = createHoldfast({
      endpoints: [{ id: "home", role: "primary", connector }],
      alerts: false,
      // Looks are requests as well, and would be cut in place of the call.
      probe: { intervalMs: 600_000 },
    });
    made.push(db);
    return db;
  }

  async function count(): Promise<number> {
    const [row] = await cluster.primary.query("select count(*)::int as n from note");
    return Number((row as { n: number }).n);
  }

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query("create table note (word text primary key)");
    far = await startFar(cluster);
    proxy = await startProxy(far.port);
  });
  afterAll(async () => {
    await Promise.all(made.map((each) => each.close()));
    await proxy?.close();
    await far?.close();
    await cluster?.stop();
  });
  beforeEach(async () => {
    await proxy.behave({ kind: "pass" });
    await cluster.primary.query("truncate note");
    near = holdfastBy({});
    await near.query("select 1");
    far.asked.length = 0;
  });

  test("a refused connection fails a write as not executed", async () => {
    const nowhere = holdfastBy({ port: await freePort() });
    const error = await errorOf(nowhere.query("insert into note values ('a')"));
    // Between its tries its circuit may have opened: nobody is there.
    expect(error).toMatchObject({ kind: "unavailable", executed: "no" });
    expect(await count()).toBe(0);
  });

  test("a write whose response is truncated is ambiguous, and runs once", async () => {
    await proxy.behave({ kind: "cut", afterBytes: 1 });
    const error = await errorOf(near.query("insert into note values ('a')"));
    expect(error).toMatchObject({ code: "AMBIGUOUS_WRITE", executed: "unknown" });
    expect(far.asked.filter((path) => path === "/execute")).toHaveLength(1);
    await until(async () => await count() === 1, { what: "the row to be there" });
  });

  test("a read whose response is truncated is retried", async () => {
    await proxy.behave({ kind: "cut", afterBytes: 1 }, "existing");
    expect((await near.query("select 1 as one")).rows).toEqual([{ one: 1 }]);
  });

  test("a proxy's 502 after forwarding makes a write ambiguous, and a read is retried", async () => {
    // By path: on a busy machine the first look (/ready) is still under way, and would be failed in its place.
    let failing: "/execute" | "/query" | undefined;
    const db = holdfastBy({
      fetch: async (url, init) => {
        const response = await fetch(url, init);
        if (failing === undefined || new URL(url).pathname !== failing) return response;
        failing = undefined;
        return new Response("<h1>Bad gateway</h1>", { status: 502 });
      },
    });
    failing = "/execute";
    const error = await errorOf(db.query("insert into note values ('a')"));
    expect(error).toMatchObject({ code: "AMBIGUOUS_WRITE", executed: "unknown" });
    expect(await count()).toBe(1);
    failing = "/query";
    expect((await db.query("select 1 as one")).rows).toEqual([{ one: 1 }]);
    expect(failing).toBeUndefined();
  });

  test("a write whose backend is terminated is ambiguous, and is sent once", async () => {
    const writing = errorOf(near.query("insert into note select 'b' from pg_sleep(600)"));
    await until(async () => {
      const rows = await cluster.primary.query(
        "select pg_terminate_backend(pid) from pg_stat_activity " +
          "where query like 'insert into note select%' and state = 'active'",
      );
      return rows.length === 1;
    }, { what: "the write to run" });
    expect(await writing).toMatchObject({ code: "AMBIGUOUS_WRITE", executed: "unknown" });
    expect(far.asked.filter((path) => path === "/execute")).toHaveLength(1);
    expect(near.stats().endpoints[0]).toMatchObject({ circuit: "closed", health: "alive" });
  });

  test("a constraint violation arrives with its SQLSTATE", async () => {
    await near.query("insert into note values ($1)", ["a"]);
    const error = await errorOf(near.query("insert into note values ($1)", ["a"]));
    expect(error).toMatchObject({
      code: "QUERY",
      executed: "no",
      sqlState: "23505",
      table: "note",
      constraint: "note_pkey",
    });
    const text = "insert into note values ($1)";
    const batch = near.batch([{ text, params: ["b"] }, { text, params: ["a"] }]);
    expect(await errorOf(batch)).toMatchObject({ code: "QUERY", sqlState: "23505" });
    expect(await count()).toBe(1);
  });

  test("a batch may be empty, and has at most the HTTP API's 1,000 statements", async () => {
    const inserts = (length: number) =>
      Array.from(
        { length },
        (_, n) => ({ text: "insert into note values ($1)", params: [`${n}`] }),
      );
    expect(await near.batch([])).toEqual([]);
    expect(await errorOf(near.batch(inserts(1_001))))
      .toMatchObject({ executed: "no", message: expect.stringMatching(/statements.*1000/) });
    expect(await count()).toBe(0);
    expect(await near.batch(inserts(1_000))).toHaveLength(1_000);
  });

  test("a write whose result is too large fails with executed: yes", async () => {
    const text = "insert into note select n::text from generate_series(1, 100001) n returning word";
    expect(await errorOf(near.query(text))).toMatchObject({ code: "QUERY", executed: "yes" });
    expect(await count()).toBe(100_001);
  });

  test("the caller's deadline cancels the statement on the server", async () => {
    const text = "select 'deadline' from pg_sleep(600)";
    await expect(near.query(text, [], { timeoutMs: 300 })).rejects.toMatchObject({
      code: "DEADLINE",
    });
    await until(async () => {
      const rows = await cluster.primary.query(
        "select 1 from pg_stat_activity where query like 'select ''deadline''%' and state = 'active'",
      );
      return rows.length === 0;
    }, { what: "the statement to be stopped" });
  });

  test("reads follow their read preference, but go to the primary after a session's write", async () => {
    const where = "select pg_is_in_recovery() as replica";
    const terms = { readPreference: "secondaryPreferred" } as const;
    await until(async () => (await near.query(where, [], terms)).rows[0]?.["replica"] === true, {
      what: "the replica to be known over there",
    });
    const session = near.session(terms);
    await session.query("insert into note values ('a')");
    expect((await session.query(where)).rows).toEqual([{ replica: false }]);
  });

  test("a read-only token can still read after many refused writes", async () => {
    const reader = holdfastBy({ token: "hf_reader" });
    for (let i = 0; i < 20; i++) {
      expect(await errorOf(reader.query("insert into note values ('a')"))).toMatchObject({
        code: "UNAVAILABLE",
        kind: "misconfigured",
        executed: "no",
      });
    }
    expect((await reader.query("select 1 as one")).rows).toEqual([{ one: 1 }]);
    expect(await count()).toBe(0);
  });

  test("a refusal of the HTTP API keeps the words that equal a parameter", async () => {
    const statement = { text: "select $1::text, $2::text", params: ["read", "true"] };
    await expect(holdfastBy({ token: "hf_reader" }).batch([statement]))
      .rejects.toThrow('This needs "readOnly": true, or a token with the scope "write"');
  });

  test("a token without access to health information can still discover the role and write", async () => {
    const db = holdfastBy({ token: "hf_plain" });
    await db.discover();
    await db.query("insert into note values ('a')");
    expect(db.stats().endpoints[0]).toMatchObject({ role: "primary", health: "alive" });
  });

  test("an interactive transaction is rejected with a pointer to db.batch()", async () => {
    const error = await errorOf(near.transaction((tx) => tx.query("select 1")));
    expect(error.message).toContain("db.batch()");
  });

  test.each(["", "/** a */ "])(
    "a script that holds a whole transaction runs: %j",
    async (comment) => {
      await near.execute(`${comment}begin; insert into note values ('a'); commit`);
      expect(await count()).toBe(1);
    },
  );

  // The last one: the primary stays dead.
  test("if the remote primary dies, writes fail without retry, reads work, and no circuit opens", async () => {
    await cluster.primary.kill();
    const reads = { readPreference: "secondaryPreferred" } as const;
    for (let i = 0; i < 10; i++) {
      far.asked.length = 0;
      const error = await errorOf(near.query("insert into note values ('a')"));
      expect(error.executed).toBe("no");
      expect(far.asked.filter((path) => path === "/execute")).toHaveLength(1);
      expect((await near.query("select 1 as one", [], reads)).rows).toEqual([{ one: 1 }]);
    }
    await near.discover();
    expect(near.stats().endpoints[0]).toMatchObject({
      role: "primary",
      circuit: "closed",
      health: "alive",
    });
  });
});
