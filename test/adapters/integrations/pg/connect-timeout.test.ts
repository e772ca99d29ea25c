/** `connectionTimeoutMillis` limits a statement's wait for a server that gives no connection, and nothing else. */

import type pg from "pg";
import { describe, expect, onTestFinished, test } from "vitest";
import { Client, Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { startProxy } from "../../../support/cluster/proxy.ts";
import { until } from "../../../support/cluster/wait.ts";
import { ground, valueOf, withOriginal } from "./ground.ts";

const the = ground("create table written (n int)");
const LIMIT = { connectionTimeoutMillis: 700 };
/** Such a pool's `query()` takes a `begin`. */
const OF_ONE = { ...LIMIT, max: 1 };
/** No other limit ends a wait before the test's own timeout. */
const PATIENT = { buffer: { windowMs: 300_000 } };
const ignore = (): void => {};

function holdfastAt(url: string) {
  return the.holdfast({
    ...PATIENT,
    endpoints: [{ id: "a", connector: postgres(url) }],
    execution: { timeout: { connectionMs: 300_000 } },
  });
}

function poolAt(connectionString: string): pg.Pool {
  const pool = new Pool({ connectionString, ...OF_ONE, holdfast: PATIENT }).on("error", ignore);
  onTestFinished(() => pool.end());
  return pool;
}

const CALLERS: Record<string, (url: string) => pg.Pool | Promise<pg.ClientBase>> = {
  "a pool": poolAt,
  "a pool over a holdfast": (url) => new Pool(holdfastAt(url), OF_ONE).on("error", ignore),
  async "a checked-out client"(url) {
    const client = await new Pool(holdfastAt(url), LIMIT).connect();
    return client.on("error", ignore);
  },
  async "a client"(connectionString) {
    const client = new Client({ connectionString, ...LIMIT, holdfast: PATIENT });
    onTestFinished(() => client.end());
    await client.connect();
    return client.on("error", ignore);
  },
};

async function proxied() {
  const proxy = await startProxy(the.cluster.primary.port);
  onTestFinished(() => proxy.close());
  return { proxy, url: proxy.via(the.cluster.primary.url()) };
}

describe.each(
  [
    [{ kind: "refuse" }, "ECONNREFUSED"],
    [{ kind: "lateConnect", ms: 300_000 }, "ETIMEDOUT"],
  ] as const,
)("in the outage %j", (outage, code) => {
  describe.each(Object.entries(CALLERS))("%s", (_, open) => {
    test.each(["select 1", "insert into written values (1)", "begin"])("fails %s", async (text) => {
      const { proxy, url } = await proxied();
      // On a busy machine the first login may take longer than the limit.
      const caller = await until(async () => {
        const opened = await open(url);
        await opened.query("select 1");
        return opened;
      }, { what: "a connection" });
      await proxy.behave(outage, "new");
      await proxy.resetOpen();
      // A round trip, in which the client notices that.
      await the.other.query("select 1");
      await expect(caller.query(text).catch(withOriginal)).resolves.toMatchObject({
        code,
        original: { executed: "no" },
      });
    });
  });
});

test("it limits neither a statement nor a client's wait for a busy connection", async () => {
  const pool = the.pool(LIMIT, { pool: { max: 1 } });
  const connect = () => until(() => pool.connect(), { what: "a client" });
  const [first, second] = [await connect(), await connect()];
  await first.query("begin");
  const waiting = valueOf(second, "insert into written values (2) returning n");
  await first.query("select pg_sleep(1.5); commit");
  first.release();
  expect(await waiting).toBe(2);
  second.release();
});

test("a read goes on to the primary if the replica gives no connection", async () => {
  const [replica = the.cluster.primary] = the.cluster.nodes.slice(1);
  await using proxy = await startProxy(replica.port);
  const pool = the.pool({ ...LIMIT, readPreference: "secondaryPreferred" }, {
    endpoints: [the.cluster.primary.url(), proxy.via(replica.url())]
      .map((url, at) => ({ id: `n${at}`, connector: postgres(url) })),
  });
  const isOnReplica = async () => await valueOf(pool, "select pg_is_in_recovery()") === true;
  await until(isOnReplica, { what: "a read on the replica" });
  await proxy.behave({ kind: "lateConnect", ms: 300_000 }, "new");
  await proxy.resetOpen();
  expect(await isOnReplica()).toBe(false);
});
