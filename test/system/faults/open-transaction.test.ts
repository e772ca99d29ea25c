/** On real servers, as an ordinary role: the WAL of an open transaction ends inside a record, which no replica can replay. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import type { ReservedConnection } from "../../../mod.ts";
import type { Cluster, ClusterNode } from "../../support/cluster/mod.ts";
import { startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { examined } from "../../adapters/apps/command/doctor/run-doctor.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const MAX_LAG_MS = 1_000;
const ROW = "insert into t values ('a row')";
const BATCH = "insert into t select repeat('x', 99) from generate_series(1, 500)";

describe.skipIf(missing)("beside an open transaction", { timeout: 120_000 }, () => {
  let cluster: Cluster, primary: ClusterNode, replica: ClusterNode;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, settings: { autovacuum: "off" } });
    [primary, replica] = cluster.nodes as [ClusterNode, ClusterNode];
    await primary.migrate("create table t (note text)");
    await cluster.waitCaughtUp();
  });
  afterAll(() => cluster?.stop());

  /** Connections to the primary, each in a transaction that has written. */
  async function transactions(count: number) {
    const db = connect(primary.url());
    const open: ReservedConnection[] = [];
    while (open.length < count) {
      const connection = await db.reserve();
      open.push(connection);
      for (const text of ["begin", ROW, "savepoint inner_part", ROW]) await connection.query(text);
    }
    return {
      open: open as [ReservedConnection, ReservedConnection],
      async [Symbol.asyncDispose]() {
        for (const connection of open) {
          await connection.query("rollback");
          await connection.release();
        }
        await db.close();
      },
    };
  }

  /** Whether the replica has received all that the primary has sent, and that ends with a page. */
  async function isCut(): Promise<boolean> {
    const [sent] = await primary.query("select pg_current_wal_flush_lsn()::text as lsn");
    const [row] = await replica.query<{ is: boolean }>(
      `select pg_last_wal_receive_lsn() = $1::pg_lsn and ($1::pg_lsn - '0/0') % 8192 = 0
        and pg_last_wal_replay_lsn() < $1::pg_lsn as is`,
      [sent?.["lsn"]],
    );
    return row?.is === true;
  }

  /** Observes while the WAL is cut, and the last commit is old. Every 15 s the background writer completes the record. */
  async function whileCut<T>(job: ReservedConnection, observe: () => Promise<T>) {
    const age =
      `select from pg_last_xact_replay_timestamp() as at where now() - at > interval '${MAX_LAG_MS} ms'`;
    await until(async () => (await replica.query(age)).length > 0, { what: "an old last commit" });
    const { seen } = await until(async () => {
      if (!await isCut()) {
        await job.query(BATCH);
        await until(isCut, { what: "a cut record", timeoutMs: 3_000 }).catch(() => {});
      }
      const found = await isCut() && { seen: await observe() };
      return await isCut() && found;
    }, { what: "an observation at a cut record", timeoutMs: 60_000 });
    return seen;
  }

  /** The lag that a new client measures for its first read. */
  async function lagMs(scalesToZero = false): Promise<number> {
    await using db = connect(cluster.nodes.map((node) => ({ url: node.url(), scalesToZero })), {
      readPreference: { mode: "secondaryPreferred", maxLagMs: MAX_LAG_MS },
    });
    const { figure } = await until(async () => {
      await db.query("select 1");
      const figure = db.stats().endpoints[1]?.lagMs;
      return figure !== undefined && { figure };
    }, { what: "a figure" });
    return figure;
  }

  /** On a busy machine the primary may answer too late for a comparison, which leaves the replica's own figure. */
  async function leastLagMs(job: ReservedConnection, scalesToZero?: boolean): Promise<number> {
    let least = Infinity;
    for (let left = 3; left > 0 && least > MAX_LAG_MS; left--) {
      least = Math.min(least, await whileCut(job, () => lagMs(scalesToZero)));
    }
    return least;
  }

  test.each([false, true])(
    "a replica with every commit has no lag (scalesToZero: %s)",
    async (sleeps) => {
      await primary.query(ROW);
      await using jobs = await transactions(1);
      expect(await leastLagMs(jobs.open[0], sleeps)).toBeLessThanOrEqual(MAX_LAG_MS);
    },
  );

  test("it has none if others have committed since the transaction began", async () => {
    await using jobs = await transactions(2);
    await primary.query(ROW);
    expect(await leastLagMs(jobs.open[0])).toBeLessThanOrEqual(MAX_LAG_MS);
  });

  test("the doctor does not call it late", async () => {
    await primary.query(ROW);
    await using jobs = await transactions(1);
    const urls = cluster.nodes.map((node) => node.url());
    const { open } = await whileCut(jobs.open[0], () => examined(urls));
    expect(open).not.toContain("late");
  });

  describe.each(
    [
      ["paused", "select pg_wal_replay_pause()", "select pg_wal_replay_resume()"],
      [
        "delayed",
        "alter system set recovery_min_apply_delay = '1h'",
        "alter system reset recovery_min_apply_delay",
      ],
    ] as const,
  )("a replica whose replay is %s", (_, block, unblock) => {
    async function run(text: string): Promise<void> {
      await replica.query(text);
      await replica.query("select pg_reload_conf()");
    }

    test.each(["a new transaction", "an older transaction"])(
      "lags by the commit of %s",
      async (of) => {
        await using jobs = await transactions(2);
        await primary.query(ROW);
        await cluster.waitCaughtUp();
        await run(block);
        try {
          const isBlocked = `select where pg_get_wal_replay_pause_state() = 'paused'
          or current_setting('recovery_min_apply_delay') <> '0'`;
          await until(async () => (await replica.query(isBlocked)).length > 0, {
            what: "the block",
          });
          // The commit of the older one changes neither the snapshot's xmin nor its xmax.
          await (of === "a new transaction" ? primary.query(ROW) : jobs.open[1].query("commit"));
          for (const scalesToZero of [false, true]) {
            expect(
              await whileCut(jobs.open[0], () => lagMs(scalesToZero)),
              `scalesToZero: ${scalesToZero}`,
            )
              .toBeGreaterThan(MAX_LAG_MS);
          }
        } finally {
          await run(unblock);
        }
      },
    );
  });
});
