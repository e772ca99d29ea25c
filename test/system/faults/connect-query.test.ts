/** Whatever resets a session behind PgBouncer leaves it with the role and the settings of `connect_query`. */

import { Kysely, sql } from "kysely";
import pg from "pg";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { copyTo } from "../../../adapters/integrations/copy/mod.ts";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import { PoolProxy } from "../../../src/pool/pool-proxy.ts";
import { FIRST_READINGS } from "../../../src/pool/session-reset/session-readings.ts";
import { LIMITS } from "../../src/pool/pool-bench.ts";
import { VirtualClock } from "../../support/virtual.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { startPooler, whyNoPooler } from "../../support/cluster/pooler.ts";
import { until } from "../../support/cluster/wait.ts";

const SCHEMA = `
create function tax() returns int language sql as 'select 1';
create function leave() returns int language plpgsql as $$ begin
  reset all; reset role; set work_mem = 77; set app.tenant = ann;
  return 1;
end $$;
create function enter() returns int language plpgsql as $$ begin
  set search_path = ann; set role none;
  return 1;
end $$;
create table notes (n int);
grant all on notes to public`;
const CONNECT_QUERY = "set search_path = shop, public; set statement_timeout = 54321; set role web";
const STATE = `select current_user, current_setting('search_path') as path,
  current_setting('statement_timeout') as timeout, current_setting('work_mem') as memory,
  coalesce(current_setting('app.tenant', true), '') as tenant`;
const PID = "select pg_backend_pid() as pid";

function inKysely(db: Holdfast, ...texts: string[]): Promise<void> {
  return new Kysely({ dialect: new HoldfastDialect(db) }).transaction().execute(async (tx) => {
    for (const text of texts) await sql.raw(text).execute(tx);
  });
}

async function inPgClient(db: Holdfast, ...texts: string[]): Promise<void> {
  const pool = new Pool(db);
  const client = await pool.connect();
  for (const text of texts) await client.query(text);
  client.release();
  await pool.end();
}

/** Kysely does not wait for the release of its connection. */
async function released(db: Holdfast): Promise<void> {
  await until(() => db.stats().endpoints.every(({ pool }) => pool.inUse === 0), {
    what: "the release",
  });
}

/** A test of the mode inside a transaction would wait for a second session, and PgBouncer may close the one that it gets. */
async function learnMode(db: Holdfast): Promise<void> {
  await db.reserve((one) => one.query("set work_mem = 66")).catch(() => {});
}

async function drain(source: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of source);
}

type Use = (db: Holdfast, text: string) => Promise<unknown>;
const USES: Readonly<Record<string, Use>> = {
  "a Kysely transaction": (db, text) => inKysely(db, text),
  "a later statement of a Kysely transaction": (db, text) =>
    inKysely(db, "set local work_mem = 88", "insert into notes values (1)", text),
  "a tenant's Kysely transaction": (db, text) =>
    db.withSession(() => inKysely(db, text), { settings: { work_mem: "99" } }),
  "a stream": (db, text) => drain(db.stream(text)),
  "a COPY": (db, text) => drain(copyTo(db, `copy (${text}) to stdout`)),
  "reserve()": (db, text) => db.reserve((one) => one.query(text)),
  "a transaction by hand": (db, text) =>
    db.reserve(async (one) => {
      for (const each of ["begin", text, "commit"]) await one.query(each);
    }),
};

describe.skipIf(whyNoCluster() ?? whyNoPooler())("behind a connect_query", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`${SCHEMA}; create role web role "${cluster.user}"`);
  });
  afterAll(() => cluster?.stop());

  async function start(
    { mode = "transaction", connector = postgres, size = 1, max = 1, connectQuery = CONNECT_QUERY }:
      {
        mode?: "session" | "transaction";
        connector?: typeof postgres | typeof postgresJs;
        size?: number;
        max?: number;
        connectQuery?: string;
      } = {},
  ) {
    // DISCARD ALL would remove the settings when a client leaves.
    const settings = { server_reset_query: "" };
    const pooler = await startPooler(cluster, { mode, size, connectQuery, settings });
    onTestFinished(() => pooler[Symbol.asyncDispose]());
    const db = createHoldfast({
      endpoints: [{
        id: "main",
        role: "primary",
        connector: connector(pooler.url()),
        ...mode === "session" && { pooler: mode },
      }],
      pool: { min: 0, max },
    });
    onTestFinished(() => db.close());
    const other = await new pg.Client(pooler.url()).connect();
    onTestFinished(() => other.end());
    return { db, other, url: pooler.url(), found: (await other.query(STATE)).rows };
  }

  describe.each([postgres, postgresJs])("with %o", (connector) => {
    describe.each(["transaction", "session"] as const)("in %s mode", (mode) => {
      const size = mode === "session" ? 4 : 1;
      const uses = Object.entries(USES)
        .filter(([name]) => connector === postgres || name !== "a COPY");

      test.each(uses)("%s leaves the server session as it was found", async (_, use) => {
        const { db, other, found } = await start({ mode, connector, size });
        expect(found).toMatchObject([{ current_user: "web", timeout: "54321ms" }]);
        await learnMode(db);
        const { rows: session } = await db.query(PID);
        for (const text of ["select tax()", "select leave()"]) {
          await use(db, text);
          await released(db);
          expect((await db.query(STATE)).rows).toEqual(found);
          expect((await other.query(STATE)).rows).toEqual(found);
        }
        expect((await db.query(PID)).rows).toEqual(session);
      });

      test("a caller's RESET or DISCARD ALL is undone too", async () => {
        const { db, other, found } = await start({ mode, connector, size });
        for (
          const use of [
            () => inKysely(db, "set local role none", "reset role"),
            () => inKysely(db, "select 1", "set search_path to default"),
            () => db.reserve((one) => one.query("discard all")),
          ]
        ) {
          await use();
          await released(db);
          expect((await db.query(STATE)).rows).toEqual(found);
          expect((await other.query(STATE)).rows).toEqual(found);
        }
      });

      test("a client of holdfast/pg keeps the role and the settings", async () => {
        const { db, found } = await start({ mode, connector, size });
        await inPgClient(db, "begin", "do 'begin end'", "commit", "select tax()");
        expect((await db.query(STATE)).rows).toEqual(found);
      });
    });

    test("in session mode, a caller's own SET lasts until the release", async () => {
      const { db, found } = await start({ mode: "session", connector, size: 4 });
      const sets = ["set role none", "set search_path = public", "set app.tenant = bob"];
      await db.reserve(async (one) => {
        for (const text of sets) await one.query(text);
        expect((await one.query(STATE)).rows).toMatchObject([{ path: "public", tenant: "bob" }]);
      });
      expect((await db.query(STATE)).rows).toEqual(found);
      await inPgClient(db, "select leave()", ...sets);
      expect((await db.query(STATE)).rows).toEqual(found);
    });
  });

  test("where the mode cannot be found out, no statement runs without a function's SET", async () => {
    const { url, found } = await start({ mode: "session", size: 4 });
    await using db = createHoldfast({
      endpoints: [{ id: "main", role: "primary", connector: postgres(url) }],
      pool: { min: 0, max: 1 },
    });
    await db.reserve(async (one) => {
      for (const text of ["begin", "select leave()", "commit"]) await one.query(text);
      await expect(one.query(STATE)).rejects.toThrow('pooler: "session"');
    });
    expect((await db.query(STATE)).rows).toEqual(found);
  });

  test("a pool proxy leaves the server session as it was found", async () => {
    const { url, other, found } = await start();
    const proxy = new PoolProxy(postgres(url), {
      clock: new VirtualClock(),
      offset: 0.5,
      limits: { ...LIMITS, max: 1 },
      acquireTimeoutMs: 10_000,
      idleTransactionMs: 10_000,
      own: { writingFunctions: [], readingFunctions: [] },
    });
    const client = proxy.createClient();
    for (const texts of [["select leave()"], ["begin", "select leave()", "commit"]]) {
      // The last statement waits for the connection, and so for its reset.
      for (const text of [...texts, "select 1"]) await client.run(text, [], { prepare: true });
      expect((await other.query(STATE)).rows).toEqual(found);
    }
  });

  test("what another client has set before the first reading stays", async () => {
    const { db, other } = await start();
    await other.query(`set search_path = "it's $$ \\ %s ü", public`);
    const { rows } = await other.query(STATE);
    await inKysely(db, "select leave()");
    await released(db);
    expect((await other.query(STATE)).rows).toEqual(rows);
  });

  describe.each([postgres, postgresJs])("with %o in several processes", (connector) => {
    function another(url: string): Holdfast {
      const db = createHoldfast({
        endpoints: [{ id: "main", role: "primary", connector: connector(url) }],
        pool: { min: 0, max: 1 },
      });
      onTestFinished(() => db.close());
      return db;
    }

    /** PgBouncer ends the session of a client that leaves in a transaction. */
    async function replaceSession({ host, port, user, password, database }: pg.Client) {
      const client = await new pg.Client({ host, port, user, password, database }).connect();
      await client.query("begin");
      await client.end();
    }

    const orders = ["enter", "leave"].flatMap((change) =>
      [false, true].flatMap((isWarm) =>
        ["first", "second"].map((earlier) => ({ change, isWarm, earlier }))
      )
    );
    test.each(orders)(
      "none keeps what $change() has left for another's reset (warm: $isWarm, $earlier resets first)",
      async ({ change, isWarm, earlier }) => {
        const { db, url, other, found } = await start({ connector });
        const two = another(url);
        if (isWarm) await two.reserve((one) => one.query("select tax()"));
        const first = await db.reserve(), second = await two.reserve();
        await first.query(`select ${change}()`);
        await second.query("select public.tax()");
        for (const one of earlier === "first" ? [first, second] : [second, first]) {
          await one.release();
        }
        expect((await other.query(STATE)).rows).toEqual(found);
        await two.reserve((one) => one.query("select tax()"));
        expect((await other.query(STATE)).rows).toEqual(found);
      },
    );

    test.each([false, true])(
      "a reset removes what a client has left without one (warm: %s)",
      async (isWarm) => {
        const { db, url, other, found } = await start({ connector });
        await learnMode(db);
        await db.reserve((one) => one.query("select tax()"));
        const { rows: session } = await other.query(PID);
        await other.query("select enter()");
        await (isWarm ? db : another(url)).reserve((one) => one.query("select public.tax()"));
        expect((await other.query(STATE)).rows).toEqual(found);
        // Only a client that has never seen the baseline needs a new session for that.
        if (isWarm) expect((await other.query(PID)).rows).toEqual(session);
      },
    );

    test("a client that knows the baseline does not believe a new session that was changed at once", async () => {
      const { db, other, found } = await start({ connector });
      await db.reserve((one) => one.query("select tax()"));
      await replaceSession(other);
      await other.query("select enter()");
      await db.reserve((one) => one.query("select public.tax()"));
      expect((await other.query(STATE)).rows).toEqual(found);
    });

    test("a client follows a connect_query that gives each session other settings", async () => {
      const connectQuery = "select set_config($$work_mem$$, (pg_backend_pid() + 100)::text, false)";
      const { db, other } = await start({ connector, connectQuery });
      const use = () => db.reserve((one) => one.query("select enter()"));
      await use();
      await replaceSession(other);
      for (let round = 0; round < 10; round++) await use();
      const { rows } = await other.query(`${STATE}, pg_backend_pid()`);
      await use();
      expect((await other.query(`${STATE}, pg_backend_pid()`)).rows).toEqual(rows);
    });

    test("clients with other names and time zones keep theirs, and the session", async () => {
      const { db, url, other } = await start({ connector });
      const { rows: session } = await other.query(PID);
      const two = another(
        `${url}${url.includes("?") ? "&" : "?"}application_name=two&TimeZone=Asia/Tokyo`,
      );
      const own = "select current_setting('application_name') a, current_setting('TimeZone') z";
      const before = [(await db.query(own)).rows, (await two.query(own)).rows];
      expect(before[1]).toEqual([{ a: "two", z: "Asia/Tokyo" }]);
      for (const client of [db, two, db, two]) {
        await client.reserve((one) => one.query("select enter()"));
      }
      expect([(await db.query(own)).rows, (await two.query(own)).rows]).toEqual(before);
      expect((await other.query(PID)).rows).toEqual(session);
    });

    test("a busy pooler's session has its settings in the end", async () => {
      const { url, other, found } = await start();
      const clients = Array.from({ length: 4 }, () => another(url));
      for (const db of clients) await db.reserve((one) => one.query("select tax()"));
      await Promise.all(clients.map(async (db, place) => {
        const name = place % 2 === 0 ? "enter" : "tax";
        for (let round = 0; round < 10; round++) await inKysely(db, `select public.${name}()`);
        await released(db);
      }));
      expect((await other.query(STATE)).rows).toEqual(found);
    });
  });

  test("a transaction does not keep what it finds of another one that awaits its reset", async () => {
    const { db, other, found } = await start({ max: 2 });
    await db.reserve((one) => one.query("select tax()"));
    const first = await db.reserve(), second = await db.reserve();
    await first.query("select leave()");
    await second.query("select tax()");
    await first.release();
    await second.release();
    expect((await other.query(STATE)).rows).toEqual(found);
  });

  test("a reset that reaches another session copies nothing, and a later reset makes up for it", async () => {
    const own = "(pg_backend_pid() + 100)::text";
    const connectQuery = `select set_config($$work_mem$$, ${own}, false); set role web`;
    const { db, other } = await start({ size: 2, max: 2, connectQuery });
    const isOwn = `select current_user, setting = ${own} as own from pg_settings
      where name = 'work_mem'`;
    const untouched = [{ current_user: "web", own: true }];
    const reserved = await db.reserve();
    await reserved["~begin"]("begin");
    await reserved.query("select leave()");
    // The reset after a script that commits follows at the release.
    await reserved.query("select 1; commit");
    await other.query("begin");
    const { rows: session } = await db.query(PID);
    expect((await other.query(isOwn)).rows).toMatchObject([{ own: false }]);
    await reserved.release();
    expect((await db.query(isOwn)).rows).toEqual(untouched);
    expect((await db.query(PID)).rows).toEqual(session);
    // PgBouncer lends the session that was used last.
    await other.query("commit");
    await db.reserve((one) => one.query("select 1"));
    expect((await other.query(isOwn)).rows).toEqual(untouched);
  });

  test("a busy pooler's sessions get their settings back", async () => {
    const { db, url, found } = await start({ size: 3, max: 8 });
    await Promise.all(Array.from({ length: 8 }, async () => {
      for (let round = 0; round < 15; round++) await inKysely(db, "select leave()");
    }));
    await released(db);
    for (let session = 0; session < 3; session++) {
      // A reset may end its session, after which the pooler lends one that no reset has reached yet.
      for (let left = 3 - session; left > 0; left--) {
        await inKysely(db, "select tax()");
        await released(db);
      }
      // Its open transaction leaves the other sessions to the next round.
      const holder = await new pg.Client(url).connect();
      onTestFinished(() => holder.end());
      await holder.query("begin");
      expect((await holder.query(STATE)).rows).toEqual(found);
    }
  });

  test("a statement that ran on a session which was not read leaves nothing there", async () => {
    const { db, other, found } = await start({ size: 2 });
    await db.reserve(async (one) => {
      await one.query("select 1");
      await other.query("begin");
      await one.query("select leave()");
    });
    expect((await db.query(STATE)).rows).toEqual(found);
  });

  test("a transaction that needs a reset unexpectedly ends its session, and the next like it does not", async () => {
    const { db, other, found } = await start();
    for (let n = 0; n < FIRST_READINGS; n++) await inKysely(db, "select 2", "select tax()");
    await released(db);
    const { rows: session } = await other.query(PID);
    await inKysely(db, "select 1", "select leave()");
    await released(db);
    expect((await other.query(STATE)).rows).toEqual(found);
    const { rows: next } = await other.query(PID);
    expect(next).not.toEqual(session);
    await inKysely(db, "select 1", "select leave()");
    await released(db);
    expect((await other.query(`${STATE}, pg_backend_pid() as pid`)).rows)
      .toEqual([{ ...found[0], ...next[0] }]);
  });

  test("the reading leaves a transaction free to choose its isolation level", async () => {
    const { db } = await start();
    const serializable = "set transaction isolation level serializable";
    await expect(inKysely(db, serializable, "select tax()")).resolves.toBeUndefined();
    await expect(inKysely(db, "lock notes", serializable)).resolves.toBeUndefined();
  });

  test("without PL/pgSQL the session is still cleared", async () => {
    await cluster.primary.query("revoke usage on language plpgsql from public");
    onTestFinished(async () => {
      await cluster.primary.query("grant usage on language plpgsql to public");
    });
    const { db, other } = await start();
    await inKysely(db, "select leave()");
    await released(db);
    expect((await other.query(STATE)).rows).toMatchObject([{ tenant: "" }]);
  });
});
