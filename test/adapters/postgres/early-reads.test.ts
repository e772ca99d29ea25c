/** Calls of a request whose statement may be sent with the login. */

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { postgres } from "../../../adapters/postgres/mod.ts";
import { webRuntime } from "../../../adapters/runtimes/web.ts";
import { createHoldfastOn } from "../../../src/create-holdfast.ts";
import type { Connector } from "../../../src/ports.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../cluster/mod.ts";
import { countRoundTrips } from "../../workerd/round-trips.ts";
import { openGate, passTo } from "./gate.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`early reads ${missing ?? ""}`, () => {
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

  /** A request of a process that has connected before. `sent` is called after each early read. */
  async function request(sent = (): void => {}) {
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
        }),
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

  test("each of many reads runs once and gets its own answer", async () => {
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
    "%s waits for the login, whatever the caller says",
    async (text) => {
      const { session, early } = await request();
      await session.query(text, [], { idempotent: true });
      expect(early.count).toBe(0);
    },
  );

  test("a read's error is its own, and the connection serves the next call", async () => {
    const { session, early } = await request();
    await expect(session.query("select 1 / 0")).rejects.toThrow("division by zero");
    expect((await session.query("select 1 as n")).rows).toEqual([{ n: 1 }]);
    expect(early.count).toBe(1);
  });

  test("a type that is new is asked for", async () => {
    const { session, early } = await request();
    expect((await session.query("select '{calm}'::mood[] as m")).rows).toEqual([{ m: ["calm"] }]);
    expect(early.count).toBe(1);
  });

  test("a read for the primary is not answered by a replica at its address", async () => {
    const { session, early, gate } = await request();
    gate.treatment = passTo(cluster.replicas[0]?.port ?? 0);
    const options = { readPreference: "primary" } as const;
    await expect(session.query("select 1", [], options)).rejects.toThrow(/primary|wrong place/i);
    expect(early.count).toBe(1);
  });

  test("a connection that is lost during the login does not lose the call", async () => {
    const { session, early, gate } = await request(() => gate.cut("rst"));
    expect((await session.query("select 1 as n")).rows).toEqual([{ n: 1 }]);
    expect(early.count).toBe(1);
  });

  test("a read that is aborted during the login is cancelled, and holds up no other", async () => {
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

  test("a statement is described once for all connectors with the same login", async () => {
    await using trips = await countRoundTrips(cluster.primary.port);
    const url = trips.via(cluster.primary.url());
    const cost = async (connector: Connector): Promise<number> => {
      const connection = await connector.connect({ timeoutMs: 10_000 });
      trips.count = 0;
      await connection.run("select $1::int", [1], { prepare: true });
      await connection.close();
      return trips.count;
    };
    expect([await cost(postgres(url)), await cost(postgres(url))]).toEqual([2, 1]);
    expect(await cost(postgres(`${url}?search_path=other`))).toBe(2);
    expect(await cost(postgres(url).renew())).toBe(2);
  });
});
