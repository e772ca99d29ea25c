/** A statement whose backend is killed each time, as the kernel does for lack of memory. */

import process from "node:process";
import { describe, expect, test } from "vitest";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { oneServer } from "../one-server.ts";

const REPORT = "select pg_sleep(20)::text as report";
const RUNNING = `select pid from pg_stat_activity
  where wait_event = 'PgSleep' and now() - query_start > '1 s'`;

const CALLS: Record<string, (db: Holdfast) => Promise<unknown>> = {
  query: (db) => db.query(REPORT),
  batch: (db) => db.batch([{ text: REPORT }]),
  transaction: (db) => db.transaction((tx) => tx.query(REPORT), { readOnly: true, attempts: 5 }),
  stream: (db) => db.stream(REPORT)[Symbol.asyncIterator]().next(),
  "write with a key": async (db) => {
    await db.tokens.prepare();
    return await db.query(`insert into t ${REPORT}`, [], { exactlyOnce: true });
  },
  "client of holdfast/pg": async (db) => {
    const client = await new Pool(db).connect();
    client.on("error", () => {});
    await client.query("begin");
    return await client.query(REPORT).finally(() => client.release(true));
  },
};

describe.skipIf(whyNoCluster())("a statement that crashes its server", () => {
  const server = oneServer("create table t (report text)");

  test.each(Object.entries(CALLS))("%s: does so twice at most", async (_, call) => {
    await until(() => server.sql("select 1"), { what: "the server" });
    const killed = new Set<number>();
    let error: unknown;
    call(server.holdfast()).catch((thrown) => error = thrown);
    await until(async () => {
      for (const row of await server.sql(RUNNING).catch(() => [])) {
        const pid = Number(row.pid);
        if (!killed.has(pid)) process.kill(pid, "SIGKILL");
        killed.add(pid);
      }
      return error !== undefined;
    }, { what: "the call to fail", everyMs: 100, timeoutMs: 25_000 });
    expect([1, 2]).toContain(killed.size);
  });
});
