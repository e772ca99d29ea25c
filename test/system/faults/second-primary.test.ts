/**
 * A replica is promoted by hand beside the living primary, as every restored backup is: who gets the writes?
 */

import { expect, test } from "vitest";
import { createHoldfast, type Holdfast, type HoldfastEvent } from "../../../mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const LOOK_MS = 500;

function open(cluster: Cluster, events: HoldfastEvent[]): Holdfast {
  return createHoldfast({
    endpoints: cluster.nodes.map((node) => ({
      id: node.name,
      role: node === cluster.primary ? "primary" : "replica",
      connector: postgres(node.url()),
    })),
    probe: { intervalMs: LOOK_MS },
    alerts: { intervalMs: LOOK_MS },
    observer: (event) => events.push(event),
  });
}

test.skipIf(missing).each([2, 1])(
  "a restored second primary gets no writes, even after restarts (%d replicas)",
  { timeout: 90_000 },
  async (replicas) => {
    await using cluster = await startCluster({ replicas });
    const { primary } = cluster;
    const restored = cluster.replicas.at(-1);
    if (restored === undefined) throw new Error("There are no replicas");
    // A base backup, unlike the first copy, has none of the primary's counts of changed rows.
    await cluster.rejoin(restored, primary);
    await primary.query("create table t (id int)");
    await cluster.waitCaughtUp();
    const events: HoldfastEvent[] = [];
    await using db = open(cluster, events);
    let written = 0;
    const write = async (by: Holdfast): Promise<void> => {
      const { servedBy } = await by.execute("insert into t values ($1)", [written]);
      written++;
      expect(servedBy).toBe(primary.name);
    };
    await db.discover();
    await write(db);
    await restored.promote();
    const alert = () =>
      events.find((event) => event.type === "alert" && event.rule === "secondPrimary");
    await until(async () => {
      await write(db);
      return alert() !== undefined;
    }, { what: "an alert", timeoutMs: 30_000, detail: () => JSON.stringify(events.slice(-10)) });
    expect(alert()).toMatchObject({
      phase: "firing",
      says: expect.stringMatching(
        new RegExp(
          `"${restored.name}".*timeline 2.*"${primary.name}", of 1.*lacks (1 transaction|\\d+ transactions) `,
        ),
      ),
    });

    await primary.stop("fast");
    // A write on a connection whose end has not been read yet would be ambiguous.
    await until(() => db.stats().endpoints.find(({ id }) => id === primary.name)?.pool.size === 0, {
      what: "the primary's connections to end",
    });
    // Nothing that comes meanwhile may go to the other one: it lacks what was acknowledged.
    await expect(db.execute("insert into t values (-1)", [], { timeoutMs: 2 * LOOK_MS })).rejects
      .toMatchObject({ executed: "no" });
    await primary.start();
    await until(() => db.execute("insert into t values (-2)").then(() => true, () => false), {
      what: "the primary to be back",
      timeoutMs: 30_000,
    });
    await write(db);

    // The restart has ended the replication connection.
    for (const follower of cluster.replicas.slice(0, -1)) await follower.waitStreamingFrom(primary);
    await using fresh = open(cluster, []);
    await fresh.discover();
    // Without a replica that follows the primary, a new client cannot tell this from a failover.
    if (replicas > 1) await write(fresh);
    else await expect(write(fresh)).rejects.toThrow(/each run as a primary/);
    const count = "select count(*)::int as rows from t where id >= 0";
    expect(await primary.query(count)).toEqual([{ rows: written }]);
    expect(await restored.query("select 1 from t where id < 0")).toEqual([]);
  },
);
