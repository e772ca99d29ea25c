/**
 * What a person is told whose write was on its way when the primary died: each kind of write, and what to ask.
 */

import { expect, test } from "vitest";
import type { AmbiguousWriteError, Holdfast } from "../../../mod.ts";
import { startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { openOn } from "./failover-scene.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const INSERT = "insert into t values ($1)";

interface Cut {
  readonly what: string;
  readonly write: (db: Holdfast) => Promise<unknown>;
  readonly ask: string;
}
const cuts: readonly Cut[] = [
  {
    what: "an INSERT",
    write: (db) => db.execute(INSERT, [7]),
    ask: "Ask the primary whether what it writes is there",
  },
  {
    what: "a COMMIT",
    write: (db) => db.transaction(async (tx) => void await tx.execute(INSERT, [7])),
    ask: "as a whole. Ask the primary whether one of its rows is there",
  },
];

test.skipIf(missing).each(cuts)(
  "killing the primary during $what gives an ambiguous write error with advice",
  { timeout: 60_000 },
  async ({ write, ask }) => {
    await using cluster = await startCluster({ synchronous: true });
    await using db = openOn(cluster, { recovery: { failover: "manual" } });
    await db.execute("create table t (id int primary key)");
    await cluster.waitCaughtUp();
    // A commit waits for one of them: it is held in the middle for as long as it takes.
    for (const replica of cluster.replicas) replica.freeze();
    const failed = write(db).then(() => "it was acknowledged", (error: unknown) => error);
    await until(async () => {
      const held = await cluster.primary.query(
        "select 1 from pg_stat_activity where wait_event = 'SyncRep'",
      );
      return held.length > 0;
    }, { what: "the commit to wait" });
    await cluster.primary.kill();
    const error = await failed as AmbiguousWriteError;
    console.log(error.message);
    expect(error).toMatchObject({
      code: "AMBIGUOUS_WRITE",
      executed: "unknown",
      endpoint: "primary",
    });
    expect(error.message).toContain(ask);
    expect(error.message).toMatch(/exactlyOnce: true.*idempotencyKey.*docs\/exactly-once\.md/);
  },
);
