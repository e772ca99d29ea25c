/** A new isolate's first read and the requests after it, in front of servers and poolers. */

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
  const request = async (work: Work): Promise<number[]> => {
    const kept: Promise<unknown>[] = [];
    await using session = db.session({
      waitUntil: (promise) => void kept.push(promise),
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

/** The round trips of a read, a second read and a write, each in a request of its own. */
async function countsAt(url: string) {
  const { request, role } = await isolate(url);
  const counts = [...await request(read), ...await request(read), ...await request(write)];
  return { counts, role: role() };
}

describe.skipIf(whyNoCluster()).each([["scram-sha-256", 3], ["trust", 1]] as const)(
  "a first read with %s",
  (auth, login) => {
    /** The login with its queries. Without a password to go with, those take a round trip. */
    const identified = Math.max(login, 2);
    let cluster: Cluster;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 1, auth });
      await cluster.primary.query(COUNTERS);
      await cluster.waitCaughtUp();
    });
    afterAll(() => cluster?.stop());

    test("waits for the login, and only a later request's read goes with it", async () => {
      const counts = [identified + 1, identified, identified + 1];
      expect(await countsAt(cluster.primary.url())).toEqual({ counts, role: "primary" });
    });

    test("is served by a lone replica", async () => {
      const { request, role } = await isolate(cluster.replicas[0]?.url() ?? "");
      expect([await request(read), role()]).toEqual([[identified + 1], "replica"]);
    });

    describe.skipIf(whyNoPooler())("behind PgBouncer", () => {
      test.each(["transaction", "statement"] as const)(
        "in %s mode waits for the login, as later reads do",
        async (mode) => {
          await using pooler = await startPooler(cluster, { mode });
          // The first login also finds out whether the pooler keeps prepared statements.
          const counts = [identified + 2, identified + 1, identified + 1];
          expect(await countsAt(pooler.url())).toEqual({ counts, role: "primary" });
        },
      );

      test("runs once, although its first login is given up at a busy pool of one", async () => {
        await cluster.primary.query(
          "create function total() returns int language plpgsql as $$ begin raise log 'counted'; return 1; end $$",
        );
        // A read that calls the function itself would not be sent early in any case.
        await cluster.primary.query("create view report as select total()");
        await using pooler = await startPooler(cluster, { mode: "transaction", size: 1 });
        const other = new pg.Client(pooler.url());
        await other.connect();
        await other.query("begin");
        const options = { buffer: {}, execution: { timeout: { connectionMs: 2_000 } } };
        const isolates = await Promise.all([1, 2, 3].map(() => isolate(pooler.url(), options)));
        const reads = isolates.map(({ request }) =>
          request((session) => session.query("select * from report"))
        );
        const freePool = async (): Promise<void> => {
          await until(() => isolates.every(({ trips }) => trips.connections > 1), {
            what: "a second login of each isolate",
          });
          await other.query("commit");
          await other.end();
        };
        await Promise.all([...reads, freePool()]);
        expect(cluster.primary.tail(1_000).match(/LOG: +counted/g)).toHaveLength(isolates.length);
      });
    });

    describe.skipIf(whyNoPgpool())("behind pgpool-II", () => {
      test("needs one login, every time", async () => {
        await using pgpool = await startPgpool(cluster);
        for (let run = 0; run < 40; run++) {
          const { request, role } = await isolate(pgpool.url());
          expect([await request(read), role()]).toEqual([[identified + 1], "primary"]);
        }
      }, 60_000);

      test("fails without failing the request's next calls", async () => {
        await using pgpool = await startPgpool(cluster);
        const { request } = await isolate(pgpool.url());
        await request(async (session) => {
          await expect(session.query(READ, ["nonsense"])).rejects.toMatchObject({
            sqlState: "22P02",
          });
          await write(session);
          await read(session);
        });
      });
    });

    test("fails with its own error, and the role is known", async () => {
      const { request, role } = await isolate(cluster.primary.url());
      await expect(request((session) => session.query("select 1 / 0"))).rejects.toMatchObject({
        sqlState: "22012",
        attempts: 1,
      });
      expect(role()).toBe("primary");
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

// The encoding is unknown before the login has ended, so only the type of an ASCII string is guessed.
test.skipIf(whyNoCluster()).each([["plain", 3], ["naïve", 4]])(
  "a later request's read returns %j from a LATIN1 database, in %i round trips",
  async (text, count) => {
    await using cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
    await cluster.primary.query(
      "create database latin encoding 'LATIN1' locale 'C' template template0",
    );
    const { request } = await isolate(cluster.primary.url("latin"));
    await request((session) => session.query("select 1"));
    const counts = await request(async (session) => {
      const { rows } = await session.query("select $1::text as text", [text]);
      expect(rows).toEqual([{ text }]);
    });
    expect(counts).toEqual([count]);
  },
);

test.skipIf(whyNoCluster()).each([{}, { buffer: { windowMs: 2_000 } }])(
  "a first read tries a refused password once, with the options %j",
  async (options) => {
    await using cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
    const url = Object.assign(new URL(cluster.primary.url()), { password: "wrong" }).href;
    const { request, lines } = await isolate(url, options);
    await expect(request(read)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      sqlState: "28P01",
      executed: "no",
    });
    expect(lines.map(({ count }) => count)).toEqual([3]);
  },
);
