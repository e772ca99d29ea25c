import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast, type Session } from "../../../mod.ts";
import { startPooler, until } from "../../support/cluster/mod.ts";
import { countRoundTrips } from "../workerd/round-trips.ts";
import { as, missing, NOBODY, tenants, WAYS, WHO } from "./tenants.ts";
import { WORDING } from "../../support/wording.ts";

const OWN = [{ role: "member", tenant: "t1" }];
const ADD = "insert into entry (note) values ($1)";

describe.skipIf(missing)("a session's role and settings", () => {
  const place = tenants(1);
  const entries = () =>
    place.cluster.primary.query("select note, tenant, who from entry order by note");
  const ownEntries = (...notes: string[]) =>
    notes.map((note) => ({ note, tenant: "t1", who: "member" }));
  beforeEach(() => place.cluster.primary.query("truncate entry"));

  describe.each(WAYS)("%s", (way) => {
    let db: Holdfast;
    let session: Session;
    beforeEach(() => {
      db = place.open(way, { pool: { max: 1 }, readPreference: "nearest" });
      session = db.session(as("t1"));
    });
    afterEach(async () => {
      await using closing = db;
      const { rows } = await closing.execute(WHO);
      if (JSON.stringify(rows) !== JSON.stringify(NOBODY)) {
        throw new Error("The next caller has settings");
      }
    });

    test("each tenant reads its own rows, also from a prepared statement and beside a cache", async () => {
      const text = "select tenant from doc where n = $1";
      for (let i = 0; i < 12; i++) {
        expect((await db.query(text, [1])).rows).toHaveLength(50);
        expect((await db.session(as(`t${i}`)).query(text, [1])).rows).toEqual([{
          tenant: `t${i}`,
        }]);
      }
    });

    test("values with special characters reach the server unchanged", async () => {
      for (const tenant of [`'"; reset role; --`, "\\", "a\tb\r\nc", "\\.", "$1", "?", "ü😀"]) {
        expect((await db.session(as(tenant)).query(WHO)).rows).toEqual([{
          role: "member",
          tenant,
        }]);
      }
      const named = db.session({ settings: { "a.b', 'c', false); --": "x" } });
      await expect(named.query(WHO)).rejects.toMatchObject({ sqlState: "42602" });
    });

    test("one statement works on tenant schemas with different columns and types", async () => {
      const read = async (schema: string) =>
        (await db.session({ settings: { search_path: [schema] } }).query(
          "select * from item where code = $1",
          ["007"],
        )).rows;
      for (let i = 0; i < 4; i++) {
        expect(await read("north")).toEqual([{ code: 7 }]);
        expect(await read('so,"uth')).toEqual([{ code: "007", more: true }]);
      }
    });

    test("a write runs once, even if its parameter types must be looked up", async () => {
      for (const [i, data] of [7, { a: 1 }, "1", true].entries()) {
        await session.query(`insert into entry (note, data) values ('${i}', $1)`, [
          data === true ? null : data,
        ]);
      }
      expect(await entries()).toEqual(ownEntries("0", "1", "2", "3"));
    });

    test("apply to a batch and to a procedure", async () => {
      expect((await session.batch([{ text: ADD, params: ["a"] }, WHO]))[1]?.rows).toEqual(OWN);
      await session.query("call add('c', false)");
      await session.query("call add($1, false)", ["d"]);
      expect(await entries()).toEqual(ownEntries("a", "c", "d"));
    });

    test("survive a savepoint rollback, and can be overridden by SET LOCAL", async () => {
      await session.transaction(async (tx) => {
        await tx.savepoint((inner) => inner.query("select 1 / 0")).catch(() => {});
        expect((await tx.query(WHO)).rows).toEqual(OWN);
        await tx.query("set local app.tenant = 't2'");
        expect((await tx.query(WHO)).rows).toEqual([{ role: "member", tenant: "t2" }]);
      }, { isolation: "serializable" });
    });

    test("apply to each transaction of a reserved connection, even after a failed commit", async () => {
      await using connection = await session.reserve();
      expect((await connection.query(WHO)).rows).toEqual(OWN);
      for (let i = 0; i < 2; i++) {
        await connection.query("begin");
        await connection.query("set transaction isolation level repeatable read");
        expect((await connection.query(WHO)).rows).toEqual(OWN);
        await connection.query("insert into entry values ('a'), ('a')");
        await expect(connection.query("commit and chain")).rejects.toMatchObject({ code: "USAGE" });
        await expect(connection.query("commit")).rejects.toMatchObject({ sqlState: "23505" });
        expect((await connection.query(WHO)).rows).toEqual(OWN);
      }
    });

    test("are rejected by a holdfast/pg client whose transaction began without settings", async () => {
      const pool = new Pool(db);
      const client = await pool.connect();
      await client.query("begin");
      await client.query("savepoint early");
      const seen = await db.withSession(() => client.query(WHO), as("t1")).catch(String);
      await client.query("rollback");
      client.release();
      await pool.end();
      expect(seen).toMatch(WORDING.otherSessionSettings);
    });

    test("a statement that would outlive the settings' transaction is rejected", async () => {
      for (
        const [text, error] of [
          ["call add('a', true)", { sqlState: "2D000" }],
          ["do $$ begin commit; insert into entry values ('a'); end $$", { sqlState: "2D000" }],
          ["select 1; commit; insert into entry values ('a'); select 2", { code: "USAGE" }],
          ["vacuum entry", { sqlState: "25001" }],
        ] as const
      ) await expect(session.query(text)).rejects.toMatchObject({ ...error, executed: "no" });
      expect(await entries()).toEqual([]);
    });

    test("nothing runs if the server refuses the role", async () => {
      const other = db.session({ role: "stranger" });
      const refused = { code: "QUERY", sqlState: "42501", executed: "no" };
      for (let i = 0; i < 3; i++) {
        await expect(other.query(ADD, ["a"])).rejects.toMatchObject(refused);
      }
      await expect(other.query("select 1; call add('a', false)")).rejects.toMatchObject(refused);
      await expect(other.batch([{ text: ADD, params: ["a"] }])).rejects.toMatchObject(refused);
      await expect(other.transaction(async (tx) => {
        await tx.savepoint((inner) => inner.query(ADD, ["a"])).catch(() => {});
        await tx.query(ADD, ["b"]);
      })).rejects.toMatchObject({ executed: "no" });
      expect(await entries()).toEqual([]);
    });

    test("statement_timeout and TimeZone apply to the statement", async () => {
      const zoned = db.session({ settings: { TimeZone: "Asia/Tokyo" } });
      const { rows } = await zoned.query(
        "select to_timestamp(0) as at, to_timestamp(0)::text as said",
      );
      expect(rows).toEqual([{ at: new Date(0), said: "1970-01-01 09:00:00+09" }]);
      const limited = db.session({ settings: { statement_timeout: 200 } });
      await expect(limited.query("select pg_sleep(20)")).rejects.toMatchObject({
        sqlState: "57014",
      });
    });

    test("an error does not show a setting's value", async () => {
      const failed = db.session(as("secret claims")).query(
        "select current_setting('app.tenant')::int",
      );
      await expect(failed).rejects.toThrow('type integer: "$1"');
    });
  });

  test.each(WAYS.filter((way) => way !== "Hyperdrive"))("apply to a script: %s", async (way) => {
    await using db = place.open(way);
    const session = db.session(as("t1"));
    expect((await session.query(`insert into entry values ('a'); ${WHO}`)).rows).toEqual(OWN);
    await session.transaction((tx) => tx.query("select 1; call add('b', false)"));
    expect(await entries()).toEqual(ownEntries("a", "b"));
  });

  test("bypass Hyperdrive's cache, even if it caches every read", async () => {
    const { cache } = place.hyperdrive;
    await using db = place.open("Hyperdrive", { readPreference: "nearest" });
    using stack = new DisposableStack();
    stack.defer(() => cache.keepsAll = false);
    cache.keepsAll = true;
    await db.query(WHO);
    for (const tenant of ["t1", "t2", "t1"]) {
      const session = db.session(as(tenant));
      const results = [await session.query(WHO), ...await session.batch([WHO, WHO])];
      expect(results.map(({ rows }) => rows)).toEqual(
        results.map(() => [{ role: "member", tenant }]),
      );
    }
    await expect(db.session(as("t1")).query(`${WHO}; ${WHO}`)).rejects.toThrow("use batch()");
    await expect(db.session(as("t1")).query("select $65535", Array(65_535).fill(true)))
      .rejects.toThrow("65535 parameters, cannot");
    const connector = postgresJs(Object.assign(place.hyperdrive.binding(), { connect() {} }), {
      cached: true,
    });
    await using other = createHoldfast({ endpoints: [{ id: "a", role: "primary", connector }] });
    await expect(other.session(as("t1")).query(WHO)).rejects.toThrow("holdfast/postgres-js cannot");
  });

  test("add no round trip", async () => {
    for (const url of [place.cluster.primary.url(), place.poolerUrl]) {
      await using trips = await countRoundTrips(Number(new URL(url).port));
      const lines = trips.record();
      await using db = connect(trips.via(url), { pool: { max: 1 }, requireTenant: [] });
      const pool = new Pool(db);
      await db.query("select 'mine'");
      await pool.query("select tenant from doc");
      await db.discover();
      const line = lines.find(({ sent }) => sent.includes("'mine'")) ?? { count: NaN };
      const counted = async (work: () => Promise<unknown>) => {
        const counts = [];
        // A health check may use the connection in between.
        for (let i = 0; i < 3; i++) {
          const before = line.count;
          await db.withSession(work, as(`t${i}`));
          counts.push(line.count - before);
        }
        return counts.sort((a, b) => a - b)[1];
      };
      expect({
        read: await counted(() => db.query("select * from doc where n = $1", [1])),
        pg: await counted(() => pool.query("select tenant from doc")),
        write: await counted(() => db.query(ADD, [null])),
        procedure: await counted(() => db.query("call add(null, false)")),
        batch: await counted(() => db.batch([WHO, WHO], { readOnly: true })),
        transaction: await counted(() => db.transaction((tx) => tx.query(WHO))),
      }).toEqual({ read: 1, pg: 1, write: 1, procedure: 1, batch: 1, transaction: 2 });
      await pool.end();
    }
  });

  test("need only one HTTP request to Neon per statement or batch", async () => {
    await using db = place.open("neon");
    const { bodies } = place.neon;
    const sockets = place.neon.sockets;
    await db.session(as("counted")).query("select 'counted'");
    await db.session(as("counted")).batch(["select 'counted'", WHO]);
    expect(bodies.filter((body) => JSON.stringify(body).includes("counted"))).toHaveLength(2);
    expect(place.neon.sockets).toBe(sockets);
  });

  test("many sessions share a pipeline, and a refused role fails only its own statement", async () => {
    await using trips = await countRoundTrips(place.cluster.primary.port);
    await using db = connect(trips.via(place.cluster.primary.url()), {
      pool: { max: 1 },
      requireTenant: [],
    });
    const callers = [
      db,
      db.session(as("t1")),
      db.session({ role: "stranger" }),
      db.session(as("t2")),
    ];
    const expected = [NOBODY, OWN, "42501", [{ role: "member", tenant: "t2" }]];
    await until(async () => {
      for (let i = 0; i < 20; i++) await db.query(WHO);
      trips.count = 0;
      const turns = Array.from({ length: 100 }, (_, i) => i === 50 ? 2 : [0, 1, 3][i % 3] ?? 0);
      const seen = turns.map((at) =>
        (callers[at] ?? db).query(WHO).then(
          ({ rows }) => rows,
          (error: { sqlState: string }) => error.sqlState,
        )
      );
      expect(await Promise.all(seen)).toEqual(turns.map((at) => expected[at]));
      return trips.count < 50;
    }, { what: "a pipeline" });
  });

  test.each(WAYS)("apply to the second attempt of a hedged read: %s", async (way) => {
    const [replica = place.cluster.primary] = place.cluster.replicas;
    await using db = createHoldfast({
      endpoints: [
        { id: "first", role: "replica", connector: postgres(replica.url()) },
        { id: "second", role: "primary", connector: place.connector(way) },
      ],
      readPreference: "secondaryPreferred",
    });
    const winners: unknown[] = [];
    db.on("hedge", ({ phase, winner }) => phase === "over" && winners.push(winner));
    const result = await db.session(as("t1")).query(
      `${WHO} from doc, pg_sleep(case when pg_is_in_recovery() then 60 else 0 end) where n = 1`,
      [],
      { intent: "read", hedge: { afterMs: 20 } },
    );
    expect(result).toMatchObject({ rows: OWN, servedBy: "second" });
    expect(winners).toEqual(["second"]);
  });

  test.each([["postgres", postgres], ["postgres-js", postgresJs]])(
    "apply together with the WAL position check on a replica behind a pooler: %s",
    async (_, connector) => {
      const { cluster } = place;
      await using pooler = await startPooler(cluster, {
        mode: "transaction",
        node: cluster.nodes[1] ?? cluster.primary,
      });
      await using db = createHoldfast({
        endpoints: [{ id: "a", connector: connector(cluster.primary.url()) }, {
          id: "b",
          connector: connector(pooler.url()),
        }],
        readPreference: "secondaryPreferred",
      });
      const session = db.session(as("t1"));
      await session.query(ADD, ["a"]);
      for (
        const read of [
          () => session.query(WHO),
          () => session.query(`select 1; ${WHO}`),
          () => session.transaction((tx) => tx.query(WHO), { readOnly: true }),
        ]
      ) {
        await until(async () => {
          const { rows, servedBy } = await read();
          expect(rows).toEqual(OWN);
          return servedBy === "b";
        }, { what: "the replica" });
      }
    },
  );

  test("an idempotency key never returns another tenant's result", async () => {
    await using db = place.open("direct");
    await db.tokens.prepare();
    await db.query("grant all on holdfast_token to member");
    const calls: ((session: Session, key: string) => Promise<unknown>)[] = [
      async (on, key) => (await on.query(ADD, [key], { idempotencyKey: key })).rowsAffected,
      async (on, key) =>
        (await on.query(`${ADD} returning *`, [key], { idempotencyKey: key })).rows,
      async (on, key) =>
        (await on.batch([{ text: ADD, params: [key] }, WHO], { idempotencyKey: key }))[1]?.rows,
      (on, key) =>
        on.transaction(async (tx) => (await tx.query(`${ADD} returning *`, [key])).rows, {
          idempotencyKey: key,
        }),
    ];
    for (const [i, call] of calls.entries()) {
      const first = await call(db.session(as("t1")), `${i}`);
      expect(await call(db.session(as("t1")), `${i}`)).toEqual(first);
      for (const other of [db.session(as("t2")), db.session()]) {
        await expect(call(other, `${i}`)).rejects.toMatchObject({ name: "KeyReusedError" });
      }
    }
    expect(await entries()).toEqual(ownEntries("0", "1", "2", "3"));
    // Stored: later releases have to compute the same.
    expect(
      (await db.query("select print from holdfast_token order by id", [], { raw: true })).rows
        .flat(),
    ).toMatchInlineSnapshot(`
      [
        "fc609522fefdd3160aadbbc302f46428",
        "6e07d9b818e2ff751d780304afd756fb",
        "batch:fc8093b0ebfe8c903c9d42f929575e86",
        "5d5a9e17dc82d297d2d667d3d93eb671",
      ]
    `);
  });
});
