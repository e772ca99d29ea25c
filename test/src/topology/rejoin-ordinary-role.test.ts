/** Which replicas serve after a failover, on real servers and for a role without `pg_read_all_stats`. */

import { describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

async function prepared(replicas: number): Promise<Cluster> {
  const cluster = await startCluster({
    replicas,
    names: ["a", "b", "c", "d"].slice(0, replicas + 1),
  });
  await cluster.primary.query(
    "create role app login; create table t (n int); grant all on t to app",
  );
  await cluster.waitCaughtUp();
  return cluster;
}

function clientOf({ nodes }: Cluster): Holdfast {
  const endpoints = nodes.map(({ name, port }) => ({
    id: name,
    connector: postgres(`postgres://app@127.0.0.1:${port}/postgres`),
  }));
  return createHoldfast({ endpoints, alerts: false });
}

/** Probes all endpoints until they have these roles. */
async function reaches(db: Holdfast, roles: string, each?: () => Promise<unknown>): Promise<void> {
  const present = (): string => db.stats().endpoints.map(({ role }) => role).join(" ");
  await until(async () => {
    await each?.();
    await db.discover();
    return present() === roles;
  }, { what: roles, detail: present });
}

function rolesTaken(db: Holdfast): Record<string, string[]> {
  const taken: Record<string, string[]> = {};
  db.on("role", ({ endpoint, to }) => (taken[endpoint] ??= []).push(to));
  return taken;
}

describe.skipIf(missing)(`after a failover, an ordinary role ${missing ?? ""}`, () => {
  test("reads from the old primary and the other replica of an idle cluster, also in a new process", async () => {
    await using cluster = await prepared(2);
    const [a, b, c] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
    await using db = clientOf(cluster);
    await reaches(db, "primary replica replica");
    const taken = rolesTaken(db);
    await a.stop();
    await b.promote();
    await reaches(db, "outdated primary outdated");
    await a.start({ as: "standby", follow: b });
    await cluster.follow(c, b);
    await reaches(db, "replica primary replica");
    await using later = clientOf(cluster);
    const takenLater = rolesTaken(later);
    await later.discover();
    await reaches(later, "replica primary replica");
    expect(takenLater).toEqual({ a: ["replica"], b: ["primary"], c: ["replica"] });
    await db.discover();
    expect(taken).toMatchObject({ a: ["outdated", "replica"], c: ["outdated", "replica"] });
  });

  test("does not read from servers on the abandoned timeline, whatever their upstream", async () => {
    await using cluster = await prepared(3);
    const [a, b, c, d] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode, ClusterNode];
    await using db = clientOf(cluster);
    await reaches(db, "primary replica replica replica");
    await d.stop();
    await b.promote();
    await a.query("insert into t select generate_series(1, 100)");
    await until(async () => (await c.query("select from t")).length > 0, { what: "the lost rows" });
    await a.kill();
    await d.start({ as: "standby", follow: b });
    await reaches(
      db,
      "outdated primary outdated replica",
      () => b.query("insert into t values (0)"),
    );

    // Whatever takes the healthy one back in a new process would have taken back the others.
    await c.repoint(b);
    await a.start({ as: "standby", follow: b });
    await using later = clientOf(cluster);
    const taken = [rolesTaken(db), rolesTaken(later)];
    await reaches(
      later,
      "outdated primary outdated replica",
      () => b.query("insert into t values (0)"),
    );
    await reaches(db, "outdated primary outdated replica");
    for (const { a = [], c = [] } of taken) {
      expect(`${a.join()} ${c.join()}`).not.toContain("outdated,");
    }
  });
});
