/** Failovers after which the old primary still runs. Fresh isolates have to leave it alone, as warm ones do. */

import { setTimeout as sleep } from "node:timers/promises";
import { type ClusterNode, until } from "../../../support/cluster/mod.ts";
import { startArchiver } from "./archiver.ts";
import type { Site } from "./site.ts";

const DETECTION_MS = 3_000;
/** Several connect timeouts, and less than the 29 s for which a write waits. */
const SLOW_DETECTION_MS = 20_000;
/** Long enough for the coordinator to check an old primary that is back. */
const DECIDED_SECONDS = 15;
/** Longer than any wait for a primary that has just gone. */
const SILENCE_SECONDS = 35;

export const OLD_PRIMARY_EVENTS: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  async "wal-archiver"(site) {
    using _archiver = await startArchiver(site.cluster);
    await failOverInPartition(site);
    await expectNewPrimary(site, "old primary back with an archiver");
  },

  async "returned-primary"(site) {
    await failOverInPartition(site);
    await expectNewPrimary(site, "old primary back after autovacuum");
  },

  async "failover-command"(site) {
    await failOverInPartition(site);
    await site.traffic({ name: "before the command", isReadOnly: true }, 5);
    await site.operator.failOver();
    await expectNewPrimary(site, "after the command");
  },

  async "silent-old-primary"(site) {
    const old = site.primary;
    old.freeze();
    await promoteUnderTraffic(site, "primary silent", SLOW_DETECTION_MS, SILENCE_SECONDS);
    await expectNewPrimary(site, "old primary still silent");
    old.thaw();
  },
};

/** No client reaches the primary, and the replica is promoted. Only autovacuum runs on the old one until it is back. */
async function failOverInPartition(site: Site): Promise<void> {
  const old = site.primary;
  await setAutovacuumPause(old, "1h");
  await old.migrate("create table orders as select generate_series(1, 500) as id");
  await site.cluster.waitCaughtUp();
  await site.setRefusing(old, true);
  await promoteUnderTraffic(site, "primary cut off", DETECTION_MS, 10);
  // The rest of a busy application.
  await site.primary.migrate("begin; insert into orders values (0); commit;".repeat(150));
  await setAutovacuumPause(old, "1s");
  const analysed = "select from pg_stat_user_tables where last_autoanalyze is not null";
  await until(async () => (await old.query(analysed)).length > 0, { what: "autovacuum" });
  await site.setRefusing(old, false);
}

async function setAutovacuumPause(node: ClusterNode, pause: string): Promise<void> {
  await node.query(`alter system set autovacuum_naptime = '${pause}'`);
  await node.query("select pg_reload_conf()");
}

/** The visitors' writes begin without a primary, and have to wait for the next one. */
async function promoteUnderTraffic(
  site: Site,
  name: string,
  afterMs: number,
  seconds: number,
): Promise<void> {
  await site.traffic({ name }, seconds, () => sleep(afterMs).then(() => site.replica.promote()));
  site.primary = site.replica;
}

async function expectNewPrimary(site: Site, name: string): Promise<void> {
  const phase = { name, isDecided: true };
  await site.traffic(phase, DECIDED_SECONDS);
  // No cookie keeps these writes from the old primary.
  await site.writeEverywhere(phase);
  await site.operator.checkStatus();
}
