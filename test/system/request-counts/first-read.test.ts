/** The round trips of a new isolate's first read and of the requests after it, in front of servers and proxies. */

import pg from "pg";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { webRuntime } from "../../../adapters/shared/runtimes/web.ts";
import type { Session } from "../../../mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import {
  type Cluster,
  startCluster,
  startPgpool,
  startPooler,
  until,
  whyNoCluster,
  whyNoPgpool,
  whyNoPooler,
} from "../../support/cluster/mod.ts";
import { startPinningProxy } from "../../support/cluster/pinning-proxy.ts";
import { COUNTERS } from "../workerd/round-trips-jobs.ts";
import { type CountedLine, countRoundTrips } from "../workerd/round-trips.ts";

const READ = "select n from counter where id = $1";

type Work = (session: Session) => Promise<unknown>;

const read: Work = async (session) => expect((await session.query(READ, [1])).rows).toHaveLength(1);
const write: Work = (session) => session.query("update counter set n = n + 1 where id = 2");

/** A client as a new isolate has it. `request` resolves to the round trips of each connection up to its response. */
async function isolate(url: string, options: object = {}) {
  const trips = await countRoundTrips(Number(new URL(url).port));
  const db = createHoldfastOn({ ...webRuntime, persistentIO: false, background: false }, {
    endpoints: [{ id: "db", connector: postgres(trips.via(url)).renew() }],
    // A liveness check on a busy machine would be counted.
    probe: { doubtAfterMs: 10_000 },
    warnings: false,
    ...options,
  });
  onTestFinished(async () => {
    await db.close();
    await trips[Symbol.asyncDispose]();
  });
  const lines: CountedLine[] = [];
  const request = async (work: Work, settings?: Record<string, string>): Promise<number[]> => {
    const kept: Promise<unknown>[] = [];
    await using session = db.session({
      waitUntil: (promise) => void kept.push(promise),
      ...settings && { settings },
    });
    const own = trips.record();
    try {
      await work(session);
      return own.map(({ count }) => count);
    } finally {
      await Promise.all(kept);
      lines.push(...own);
    }
  };
  return { request, lines, trips, role: () => db.stats().endpoints[0]?.role };
}

async function tripsOfPg(url: string): Promise<number> {
  await using trips = await countRoundTrips(Number(new URL(url).port));
  const client = new pg.Client(trips.via(url));
  await client.connect();
  await client.query(READ, [1]);
  const { count } = trips;
  await client.end();
  return count;
}

/** The round trips of a read, a second read and a write, each in a request of its own. */
async function countsAt(url: string) {
  const { request, role } = await isolate(url);
  const counts = [...await request(read), ...await request(read), ...await request(write)];
  return { counts, role: role() };
}

describe.skipIf(whyNoCluster()).each([["scram-sha-256", 3], ["trust", 1]] as const)(
  "a first read with %s",
  (auth, login) => {
    /** Without a password to go with, the login's queries take a round trip. */
    const early = Math.max(login, 2);
    let cluster: Cluster;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 1, auth });
      await cluster.primary.query(COUNTERS);
      await cluster.waitCaughtUp();
    });
    afterAll(() => cluster?.stop());

    test("goes with the login's queries, and takes no more round trips than with pg", async () => {
      const url = cluster.primary.url();
      expect(await countsAt(url)).toEqual({ counts: [early, early, early + 1], role: "primary" });
      expect(await tripsOfPg(url)).toBe(login + 1);
    });

    test("is served by a lone replica", async () => {
      const { request, role } = await isolate(cluster.replicas[0]?.url() ?? "");
      expect([await request(read), role()]).toEqual([[early], "replica"]);
    });

    describe.skipIf(whyNoPooler()).each(["transaction", "statement"] as const)(
      "behind PgBouncer in %s mode",
      (mode) => {
        test("costs later requests nothing", async () => {
          await using pooler = await startPooler(cluster, { mode });
          const counts = [early, early, early + 1];
          expect(await countsAt(pooler.url())).toEqual({ counts, role: "primary" });
        });

        test("waits for a busy pool on its one login", async () => {
          await using pooler = await startPooler(cluster, { mode, size: 1 });
          const other = new pg.Client(pooler.url());
          await other.connect();
          // Longer than the wait for a proxy that may have dropped the login's queries.
          const busy = other.query("select pg_sleep(1.5)").finally(() => void other.end());
          const sleeping = "select from pg_stat_activity where wait_event = 'PgSleep'";
          await until(async () => (await cluster.primary.query(sleeping)).length > 0, {
            what: "the other client's statement",
          });
          const { request } = await isolate(pooler.url());
          expect(await request(read)).toHaveLength(1);
          await busy;
        });

        test("shares one Sync with the login's queries", async () => {
          await using pooler = await startPooler(cluster, { mode });
          const { request, lines } = await isolate(pooler.url());
          await request(read);
          expect(lines.map(({ sent }) => sent.split("S\0\0\0\x04").length - 1)).toEqual([1]);
        });
      },
    );

    test.skipIf(whyNoPgpool())("behind pgpool-II needs one login, every time", async () => {
      await using pgpool = await startPgpool(cluster);
      for (let run = 0; run < 40; run++) {
        const { request, role } = await isolate(pgpool.url());
        expect([await request(read), role()]).toEqual([[early], "primary"]);
      }
    }, 60_000);

    test("may take longer than a connect may", async () => {
      await cluster.primary.query("create view slow as select pg_sleep(1.5)::text");
      const { request } = await isolate(cluster.primary.url(), {
        execution: { timeout: { connectionMs: 1_000 } },
      });
      expect(await request((session) => session.query("select * from slow"))).toEqual([early]);
    });

    test("fails with its own error, and the role is known", async () => {
      const { request, role } = await isolate(cluster.primary.url());
      await expect(request((session) => session.query("select 1 / 0"))).rejects.toMatchObject({
        sqlState: "22012",
        attempts: 1,
      });
      expect(role()).toBe("primary");
    });

    test.each(["plain", "naïve"])("returns %j from a LATIN1 database", async (text) => {
      const name = `latin_${text.length}_${text.charCodeAt(0)}`;
      await cluster.primary.query(
        `create database ${name} encoding 'LATIN1' locale 'C' template template0`,
      );
      const { request } = await isolate(cluster.primary.url(name));
      const [count] = await request(async (session) => {
        const { rows } = await session.query("select $1::text as text", [text]);
        expect(rows).toEqual([{ text }]);
      });
      expect(count).toBeLessThanOrEqual(early + 1);
    });

    test.each<[string, Work, Record<string, string>?]>([
      ["a write", write],
      ["a transaction", (session) => session.transaction((tx) => tx.query(READ, [1]))],
      ["a read that locks", (session) => session.query(`${READ} for update`, [1])],
      ["a tenant's read", read, { "app.tenant": "a" }],
      [
        "a read for the primary",
        (session) => session.query(READ, [1], { readPreference: "primary" }),
      ],
    ])("%s waits for the login", async (_, work, settings) => {
      const { request, lines } = await isolate(cluster.primary.url());
      await request(work, settings);
      // Only the read that goes with the login follows a Flush.
      expect(lines.map(({ sent }) => sent.includes("H\0\0\0\x04"))).toEqual([false]);
    });

    test("waits through a restart, if the client has a buffer", async () => {
      const { request, trips, role } = await isolate(cluster.primary.url(), { buffer: {} });
      await cluster.primary.stop();
      const reading = request(read);
      await until(() => trips.connections > 3, { what: "more logins than a call has attempts" });
      await cluster.primary.start();
      await reading;
      expect(role()).toBe("primary");
    });
  },
);

test.skipIf(whyNoCluster())(
  "a first read waits for the login behind a proxy of unknown kind",
  async () => {
    await using cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(COUNTERS);
    using proxy = await startPinningProxy(cluster.primary.url(), 4);
    const { request, lines } = await isolate(proxy.url);
    await request(read);
    expect(lines.map(({ sent }) => sent.includes("begin"))).toEqual([false]);
  },
);

test.skipIf(whyNoCluster())("a first read tries a refused password once", async () => {
  await using cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
  const url = Object.assign(new URL(cluster.primary.url()), { password: "wrong" }).href;
  const { request, lines } = await isolate(url);
  await expect(request(read)).rejects.toMatchObject({
    code: "UNAVAILABLE",
    sqlState: "28P01",
    executed: "no",
  });
  expect(lines.map(({ count }) => count)).toEqual([3]);
});
