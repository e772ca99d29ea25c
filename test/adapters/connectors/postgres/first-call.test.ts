/** The first call of a client, whose login also asks who the server is. */

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { connect, postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { webRuntime } from "../../../../adapters/shared/runtimes/web.ts";
import { createHoldfastOn } from "../../../../src/entries/create-holdfast.ts";
import {
  type Cluster,
  startCluster,
  startPooler,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { COUNTERS, type Job, JOBS } from "../../../system/workerd/round-trips-jobs.ts";
import { countRoundTrips } from "../../../system/workerd/round-trips.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`the first call ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
    await cluster.primary.query(COUNTERS);
    await cluster.waitCaughtUp();
  });
  afterAll(() => cluster?.stop());

  /** A request of a new client, whose one endpoint has no declared role. */
  async function request(server: { readonly port: number; url(): string }) {
    const trips = await countRoundTrips(server.port);
    const db = createHoldfastOn({ ...webRuntime, persistentIO: false, background: false }, {
      endpoints: [{ id: "db", connector: postgres(trips.via(server.url())) }],
      // A liveness check on a busy machine would be counted.
      probe: { doubtAfterMs: 10_000 },
    });
    const session = db.session({ waitUntil: () => {} });
    onTestFinished(async () => {
      await session[Symbol.asyncDispose]();
      await db.close();
      await trips[Symbol.asyncDispose]();
    });
    return { session, trips, role: () => db.stats().endpoints[0]?.role };
  }

  test.each<[Job, number]>([["read", 4], ["write", 4], ["transaction", 6], ["batch", 5]])(
    "a %s in a new process takes %i round trips",
    async (job, expected) => {
      await using trips = await countRoundTrips(cluster.primary.port);
      // The health monitor's own questions would be counted.
      await using db = connect(trips.via(cluster.primary.url()), {
        probe: { intervalMs: 0, doubtAfterMs: 10_000 },
      });
      await JOBS[job](db);
      expect([trips.count, trips.connections]).toEqual([expected, 1]);
      expect(db.stats().endpoints[0]?.role).toBe("primary");
    },
  );

  test("a read for the primary rejects with NO_ENDPOINT if the server is a replica", async () => {
    const { session, role } = await request(cluster.replicas[0] ?? cluster.primary);
    await expect(session.query("select 1", [], { readPreference: "primary" }))
      .rejects.toMatchObject({ code: "NO_ENDPOINT" });
    expect((await session.query("select 1 as n")).rows).toEqual([{ n: 1 }]);
    expect(role()).toBe("replica");
  });

  test("a write is not sent if the server is a replica", async () => {
    const replica = cluster.replicas[0] ?? cluster.primary;
    const { session, role } = await request(replica);
    await expect(session.query("update counter set n = 7")).rejects.toThrow(/primary/);
    expect(role()).toBe("replica");
    expect(replica.tail(100)).not.toContain("set n = 7");
  });

  test("behind PgBouncer the server's role is detected without a second connection", async () => {
    await using pooler = await startPooler(cluster, { mode: "transaction" });
    const { session, trips, role } = await request(pooler);
    expect((await session.query("select 1 as n")).rows).toEqual([{ n: 1 }]);
    // One more finds out whether the pooler keeps prepared statements.
    expect([trips.count, trips.connections, role()]).toEqual([5, 1, "primary"]);
  });

  test.each(["pg_control_system()", "ts_stat(text)", "pg_postmaster_start_time()"])(
    "a user who may not call %s detects the primary with one connection",
    async (name) => {
      await cluster.primary.query(`revoke execute on function ${name} from public`);
      onTestFinished(async () => {
        await cluster.primary.query(`grant execute on function ${name} to public`);
      });
      const { session, trips, role } = await request(cluster.primary);
      expect((await session.query("select 1 as n")).rows).toEqual([{ n: 1 }]);
      expect([trips.connections, role()]).toEqual([1, "primary"]);
      const refusals = cluster.primary.tail(1_000).split(
        `denied for function ${name.split("(")[0]}`,
      );
      expect(refusals.length - 1).toBeLessThanOrEqual(1);
    },
  );
});
