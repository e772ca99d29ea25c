/** Calls of a request whose statement may be sent with the login. */

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { webRuntime } from "../../../../adapters/shared/runtimes/web.ts";
import { createHoldfastOn } from "../../../../src/entries/create-holdfast.ts";
import type { Connection, Connector } from "../../../../src/ports/connector.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { countRoundTrips } from "../../../system/workerd/round-trips.ts";
import { openGate, passTo } from "./gate.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`statements pipelined with the login ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
    await cluster.primary.query(`do $$ begin
      create table note (n int);
      create sequence runs;
      create view counted as select nextval('runs')::int as run;
      create view endless as select pg_sleep(600)::text;
      create function mine() returns int return 1;
      create type mood as enum ('calm');
    end $$`);
  });
  afterAll(() => cluster?.stop());

  /**
   * A request of a process that has connected before. `sent` is called after each early read. The pool gets a connection
   * when `loggedIn` has settled.
   */
  async function request(
    sent = (): void => {},
    loggedIn = (connection: Connection) => Promise.resolve(connection),
  ) {
    const gate = await openGate(passTo(cluster.primary.port));
    const real = postgres({ url: cluster.primary.url(), port: gate.port }).renew();
    await (await real.connect({ timeoutMs: 10_000 })).close();
    const early = { count: 0 };
    const connector: Connector = {
      ...real,
      connect: (options) =>
        real.connect({
          ...options,
          sendEarly: (connection) => {
            if (options.sendEarly?.(connection) !== true) return false;
            early.count++;
            queueMicrotask(sent);
            return true;
          },
        }).then(loggedIn),
    };
    const db = createHoldfastOn({ ...webRuntime, persistentIO: false, background: false }, {
      endpoints: [{ id: "main", role: "primary", connector }],
      alerts: false,
    });
    const session = db.session({ waitUntil: () => {} });
    onTestFinished(async () => {
      await session[Symbol.asyncDispose]();
      await db.close();
      await gate[Symbol.asyncDispose]();
    });
    return { session, early, gate };
  }

  test("each of many concurrent reads runs once and gets its own result", async () => {
    const { session, early } = await request();
    const numbers = [1, 2, 3, 4, 5, 6, 7, 8];
    const answers = await Promise.all(
      numbers.map((n) => session.query("select $1::int as n, run from counted", [n])),
    );
    expect(answers.map(({ rows }) => rows[0]?.["n"])).toEqual(numbers);
    expect(await cluster.primary.query("select run from counted")).toEqual([{ run: 9 }]);
    expect(early.count).toBeGreaterThan(0);
  });

  test.each(["insert into note values (1)", "select mine()", "select * from note for update"])(
    "%s waits for the login, even with idempotent: true",
    async (text) => {
      const { session, early } = await request();
      await session.query(text, [], { idempotent: true });
      expect(early.count).toBe(0);
    },
  );

  test("a failing read rejects with its SQL error, and the next call succeeds", async () => {
    const { session, early } = await request();
    await expect(session.query("select 1 / 0")).rejects.toThrow("division by zero");
    expect((await session.query("select 1 as n")).rows).toEqual([{ n: 1 }]);
    expect(early.count).toBe(1);
  });

  test("an unknown result type is looked up and decoded", async () => {
    const { session, early } = await request();
    expect((await session.query("select '{calm}'::mood[] as m")).rows).toEqual([{ m: ["calm"] }]);
    expect(early.count).toBe(1);
  });

  test("a read for the primary rejects if a replica is at the primary's address", async () => {
    const { session, early, gate } = await request();
    gate.treatment = passTo(cluster.replicas[0]?.port ?? 0);
    const options = { readPreference: "primary" } as const;
    await expect(session.query("select 1", [], options)).rejects.toThrow(/primary|wrong place/i);
    expect(early.count).toBe(1);
  });

  test("a read succeeds although its connection is reset during the login", async () => {
    const { session, early, gate } = await request(() => gate.cut("rst"));
    expect((await session.query("select 1 as n")).rows).toEqual([{ n: 1 }]);
    expect(early.count).toBe(1);
  });

  test("a read aborted during the login is cancelled and does not block the next read", async () => {
    const controller = new AbortController();
    const { session } = await request(() => controller.abort());
    const { signal } = controller;
    await expect(session.query("select * from endless", [], { signal })).rejects.toMatchObject({
      name: "AbortedError",
      executed: "unknown",
    });
    expect((await session.query("select 1 as n")).rows).toEqual([{ n: 1 }]);
    const sleeping = "select 1 from pg_stat_activity where wait_event = 'PgSleep'";
    await until(async () => (await cluster.primary.query(sleeping)).length === 0, {
      what: "the cancel",
    });
  });

  describe("a transaction", () => {
    let last = 100;
    const insert = "insert into note values ($1)";
    const kept = async (n: number): Promise<number> =>
      (await cluster.primary.query(`select from note where n = ${n}`)).length;

    test("is pipelined with the login and commits once", async () => {
      const { session, early } = await request();
      const n = ++last;
      const endpoints = await session.transaction(async (tx) => {
        const before = tx.endpoint;
        await Promise.all([tx.query(insert, [n]), tx.query(insert, [n])]);
        return [before, tx.endpoint];
      });
      expect([endpoints, early.count, await kept(n)]).toEqual([["main", "main"], 1, 2]);
    });

    describe("whose results arrive together with the login response", () => {
      const answered = () =>
        request(undefined, async (connection) => {
          await until(() => connection.inTransaction === true, { what: "the answers" });
          return connection;
        });
      const texts = ["select 1", "select 2", "select 1 / 0", "select 4"];

      test("commits once", async () => {
        const { session } = await answered();
        const n = ++last;
        await session.transaction((tx) =>
          Promise.all([tx.query(insert, [n]), tx.query(insert, [n])])
        );
        expect(await kept(n)).toBe(2);
      });

      test("gives each statement its own result or error", async () => {
        const { session } = await answered();
        let told: unknown[] = [];
        const work = session.transaction(async (tx) => {
          told = await Promise.all(
            texts.map((text) => tx.query(text).catch((error: unknown) => error)),
          );
        });
        await expect(work).rejects.toThrow("rolled back");
        expect(told).toMatchObject([{ kind: "rows" }, { kind: "rows" }, { sqlState: "22012" }, {
          sqlState: "25P02",
        }]);
      });

      test("names the statement of a batch that failed", async () => {
        const { session } = await answered();
        await expect(session.batch([...texts, "insert into note values (0)"])).rejects
          .toMatchObject({ sqlState: "22012", statement: 2 });
      });
    });

    test("restarts after a connection reset during the login, and runs its callback once", async () => {
      const { session, gate } = await request(() => gate.cut("rst"));
      const n = ++last;
      let runs = 0;
      await session.transaction((tx) => (runs++, tx.query(insert, [n])));
      expect([runs, await kept(n)]).toEqual([1, 1]);
    });

    test("reads, and cannot write, if a replica is at the only address", async () => {
      const { session, early, gate } = await request();
      gate.treatment = passTo(cluster.replicas[0]?.port ?? 0);
      const seen: unknown[] = [];
      const work = session.transaction(async (tx) => {
        seen.push((await tx.query("select 1 as n")).rows);
        await tx.query(insert, [++last]);
      }, { timeoutMs: 2_000 });
      await expect(work).rejects.toMatchObject({ sqlState: "25006", executed: "no" });
      expect([seen, early.count]).toEqual([[[{ n: 1 }]], 1]);
    });

    test("that is aborted during the login is not committed by the next call", async () => {
      const controller = new AbortController();
      const { session } = await request();
      const [lost, next] = [++last, ++last];
      const work = session.transaction(async (tx) => {
        const sent = tx.query(insert, [lost]);
        for (let i = 0; i < 50; i++) await Promise.resolve();
        controller.abort();
        await sent;
      }, { signal: controller.signal });
      await expect(work).rejects.toMatchObject({ name: "AbortedError" });
      await session.query(insert, [next]);
      expect([await kept(lost), await kept(next)]).toEqual([0, 1]);
    });

    test("that ends before the login completes releases the connection", async () => {
      const { session, gate } = await request();
      const mine = new Error("mine");
      await expect(session.transaction(() => Promise.reject(mine))).rejects.toBe(mine);
      expect(await session.transaction(() => Promise.resolve(1))).toBe(1);
      await session.query("select 1");
      // The first is the one of the process's earlier request.
      expect(gate.clients).toHaveLength(2);
    });

    test("rejects with the login error even if its callback catches the error", async () => {
      const { session, early } = await request();
      await cluster.primary.query(`alter user ${cluster.user} nologin`);
      onTestFinished(async () =>
        void await cluster.primary.query(`alter user ${cluster.user} login`)
      );
      const work = session.transaction((tx) => tx.query("select 1").catch(() => "caught"));
      await expect(work).rejects.toThrow("not permitted to log in");
      expect(early.count).toBe(1);
    });

    test("that is sent as a batch with its COMMIT waits for the login", async () => {
      const { session, gate } = await request();
      const replica = cluster.replicas[0] ?? cluster.primary;
      gate.treatment = passTo(replica.port);
      const statements = [{ text: "insert into note values (-7)", params: [] }];
      await expect(session.batch(statements, { idempotent: true, timeoutMs: 1_000 })).rejects
        .toThrow(/primary|wrong place|within/i);
      expect(replica.tail(100)).not.toContain("(-7)");
    });
  });

  test("a statement is described once for all connectors with the same login", async () => {
    await using trips = await countRoundTrips(cluster.primary.port);
    const url = trips.via(cluster.primary.url());
    const cost = async (connector: Connector): Promise<number> => {
      const connection = await connector.connect({ timeoutMs: 10_000 });
      trips.count = 0;
      await connection.run("select $1::int[]", [[1]], { prepare: true });
      await connection.close();
      return trips.count;
    };
    expect([await cost(postgres(url)), await cost(postgres(url))]).toEqual([2, 1]);
    expect(await cost(postgres(`${url}?search_path=other`))).toBe(2);
    expect(await cost(postgres(url).renew())).toBe(2);
  });
});
