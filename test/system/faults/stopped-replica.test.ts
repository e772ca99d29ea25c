/** On real servers: while the primary restarts, no kind of read goes to a replica that had stopped before. */

import { expect, test } from "vitest";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import type { Holdfast } from "../../../mod.ts";
import { type ClusterNode, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const LOGINS = "select id from login";
const MODES = ["primaryPreferred", "secondaryPreferred", "nearest"] as const;

/** A query, a transaction and a stream with each mode. */
function readsOf(db: Holdfast): Promise<readonly unknown[]>[] {
  return MODES.map((readPreference) => db.session({ readPreference })).flatMap((session) => [
    session.query(LOGINS).then(({ rows }) => rows),
    session.transaction(async (tx) => (await tx.query(LOGINS)).rows, { readOnly: true }),
    Array.fromAsync(session.stream(LOGINS)),
  ]);
}

test.skipIf(missing)(
  "a revoked login stays revoked in a restart",
  { timeout: 120_000 },
  async () => {
    await using cluster = await startCluster({ replicas: 1 });
    const [primary, replica] = cluster.nodes as [ClusterNode, ClusterNode];
    await primary.migrate("create table login (id int); insert into login values (1)");
    await cluster.waitCaughtUp();
    const store = memoryStore();
    const open = () =>
      connect([primary.url(), replica.url()], {
        store,
        warnings: false,
        probe: { intervalMs: 1_000 },
      });
    await using warm = open();
    await replica.query("alter system set primary_conninfo = ''");
    await replica.query("select pg_reload_conf()");
    await until(
      async () => (await replica.query("select from pg_stat_wal_receiver")).length === 0,
      {
        what: "the replica to lose its stream",
      },
    );
    await warm.query("delete from login");
    await until(async () => {
      await using other = open();
      await other.query("select 1");
      return other.stats().endpoints[1]?.replicationStopped === true;
    }, { what: "the store to record the stop", timeoutMs: 60_000, everyMs: 500 });

    await primary.stop();
    await using fresh = open();
    const reads = Promise.all([warm, fresh].flatMap(readsOf));
    for (const db of [warm, fresh]) {
      const { rows } = await db.query(LOGINS, [], { readPreference: "secondary" });
      expect(rows, "with the mode secondary").toEqual([{ id: 1 }]);
    }
    await primary.start();
    expect((await reads).flat()).toEqual([]);
  },
);
