/** A statement whose backend is killed each time, as the kernel does for lack of memory. The proxy stays up. */

import process from "node:process";
import { expect, onTestFinished, test } from "vitest";
import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { createHoldfast } from "../../../../../mod.ts";
import { startCluster, until, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { startDouble } from "../double.ts";
import { WORDING } from "../../../../support/wording.ts";

const REPORT = "select pg_sleep(20)::text as report";
const RUNNING = `select pid from pg_stat_activity
  where wait_event = 'PgSleep' and now() - query_start > '500 ms'`;

test.skipIf(whyNoCluster())("a statement over HTTP crashes its compute twice at most", async () => {
  const cluster = await startCluster({ replicas: 0 });
  onTestFinished(() => cluster.stop());
  await using double = await startDouble(cluster.primary.port);
  const open = () =>
    createHoldfast({ endpoints: [{ id: "a", connector: neon(double.options()) }] });
  await using first = open();
  await first.query("create table t (report text)");
  await first.tokens.prepare();
  for (const exactlyOnce of [false, true]) {
    await using db = open();
    const killed = new Set<number>();
    let error: unknown;
    db.query(exactlyOnce ? `insert into t ${REPORT}` : REPORT, [], { exactlyOnce }).catch((
      thrown,
    ) => error = thrown);
    await until(async () => {
      const rows = await cluster.primary.query(RUNNING).catch(() => []);
      for (const pid of rows.map((row) => Number(row.pid)).filter((one) => !killed.has(one))) {
        killed.add(pid);
        process.kill(pid, "SIGKILL");
      }
      return error !== undefined;
    }, { what: "the call to fail", everyMs: 100, timeoutMs: 25_000 });
    expect([killed.size, String(error)]).toEqual([
      2,
      expect.stringContaining(WORDING.suspectedOfCrash),
    ]);
  }
});
