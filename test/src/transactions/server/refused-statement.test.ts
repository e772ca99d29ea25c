/** A statement whose values holdfast refuses fails its transaction or savepoint, as one that the server refuses. */

import { sql as drizzleSql } from "drizzle-orm";
import { drizzle as drizzleOnPg } from "drizzle-orm/node-postgres";
import { CompiledQuery, type Dialect, Kysely, PostgresDialect } from "kysely";
import pg from "pg";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { drizzle } from "../../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import {
  createHoldfast,
  lazySql,
  type ReservedConnection,
  sql,
  type Transaction,
} from "../../../../mod.ts";
import { missing, tenants, WAYS } from "../../../system/tenants/tenants.ts";

type Handle = Transaction | ReservedConnection;

const ADD = "insert into entry (note) values ($1)";
const NOT_COMMITTED = { code: "USAGE", executed: "no", cause: { executed: "no" } };
const circular: Record<string, unknown> = {};
circular.self = circular;

const REFUSED = Object.entries<(on: Handle) => Promise<unknown>>({
  undefined: (on) => on.sql`select ${undefined}`,
  "a missing parameter": (on) => on.query(ADD, []),
  "parameters that are no list": async (on) => await on.query(ADD, {} as never),
  "a promise": (on) => on.query(ADD, [Promise.resolve("a")]),
  "a lone surrogate": (on) => on.query(ADD, ["\ud800"]),
  "a Set as JSON": (on) => on.query("select $1::jsonb", [{ ids: new Set([1]) }]),
  "circular JSON": (on) => on.query("select $1::jsonb", [circular]),
  "a key that is too long": (on) =>
    on.sql`insert into entry ${sql.insert({ ["k".repeat(64)]: 1 })}`,
  "an update of undefined": async (on) => {
    const tag = lazySql(on);
    await tag`update entry set ${tag.update(undefined as never)}`;
  },
  "a stream's undefined": (on) => on.stream("select $1::int", [undefined]).next(),
});

describe.skipIf(missing)("a refused statement", () => {
  const place = tenants();
  const take = async () =>
    (await place.cluster.primary.query("delete from entry returning note")).map(({ note }) => note);
  beforeEach(() => take());

  describe.each(WAYS)("%s", (way) => {
    test.each(REFUSED)("with %s fails its transaction, awaited or not", async (_, refuse) => {
      await using db = place.open(way);
      await expect(db.transaction(async (tx) => {
        await refuse(tx).catch(String);
        await expect(tx.query(ADD, ["a"])).rejects.toMatchObject({ sqlState: "25P02" });
        await expect(tx.query("rollback")).rejects.toMatchObject({ code: "USAGE" });
      })).rejects.toMatchObject(NOT_COMMITTED);
      await expect(db.transaction(async (tx) => {
        void tx.sql`insert into entry values ('b')`;
        void refuse(tx).catch(String);
      })).rejects.toMatchObject(NOT_COMMITTED);
      await db.transaction((tx) => tx.query(ADD, ["c"]));
      expect(await take()).toEqual(["c"]);
    });

    test.each(REFUSED)("with %s fails only its savepoint", async (_, refuse) => {
      await using db = place.open(way);
      await db.transaction(async (tx) => {
        await tx.query(ADD, ["a"]);
        await tx.savepoint(refuse).catch(String);
        await expect(tx.savepoint(async (inner) => {
          await inner.query(ADD, ["b"]);
          await refuse(inner).catch(String);
        })).rejects.toMatchObject({ sqlState: "25P02" });
        await tx.query("savepoint own");
        await refuse(tx).catch(() => tx.query("/* by hand */ ROLLBACK TO own"));
        await tx.query(ADD, ["c"]);
      });
      expect(await take()).toEqual(["a", "c"]);
    });
  });

  test.each(REFUSED)(
    "with %s fails a reserved connection's transaction, and nothing outside one",
    async (_, refuse) => {
      await using db = place.open("direct");
      await using connection = await db.reserve();
      await refuse(connection).catch(String);
      await connection.query(ADD, ["a"]);
      for (const end of ["commit", "end and chain", "commit; select 1", "abort"]) {
        await connection.query("begin");
        await connection.query(ADD, ["b"]);
        await refuse(connection).catch(String);
        await expect(connection.query("select 1")).rejects.toMatchObject({ sqlState: "25P02" });
        expect(connection.transactionState).toBe("failed");
        expect(await connection.script(end).catch((error) => error))
          .toMatchObject(end === "abort" ? [{ command: "ROLLBACK" }] : NOT_COMMITTED);
        expect(connection.transactionState).toBe("idle");
      }
      expect(await take()).toEqual(["a"]);
    },
  );

  test("is not made of an empty patch or list, so its transaction commits", async () => {
    await using db = place.open("direct");
    await db.transaction(async (tx) => {
      const tag = lazySql(tx);
      await tx.query(ADD, ["a"]);
      for (
        const empty of [
          () => tag.update({}),
          () => tag.update({ note: undefined }),
          () => tag.insert([]),
        ]
      ) {
        expect(empty).toThrow(expect.objectContaining({ name: "UsageError", code: "USAGE" }));
      }
      await tx.query(ADD, ["b"]);
    });
    expect(await take()).toEqual(["a", "b"]);
  });

  test("of the client, beside a transaction, leaves that alone", async () => {
    await using db = place.open("direct");
    await db.transaction(async (tx) => {
      await db.sql`select ${undefined}`.catch(String);
      await tx.query(ADD, ["a"]);
    });
    expect(await take()).toEqual(["a"]);
  });

  test("with a value that only holdfast refuses, the ORMs commit nothing", async () => {
    await using db = place.open("direct");
    const map = new Map([[1, 2]]), refused = { executed: "no" };
    await expect(
      new Kysely({ dialect: new HoldfastDialect(db) }).transaction().execute(async (tx) => {
        await tx.executeQuery(CompiledQuery.raw(ADD, ["a"]));
        await tx.executeQuery(CompiledQuery.raw(ADD, [map])).catch(String);
      }),
    ).rejects.toMatchObject(refused);
    await expect(
      drizzle(db).transaction(async (tx) => {
        await tx.execute(drizzleSql`insert into entry values ('a')`);
        await tx.execute(drizzleSql`select ${drizzleSql.param({ map })}::jsonb`).catch(() => {});
      }),
    ).rejects.toMatchObject(refused);
    expect(await take()).toEqual([]);
  });

  test.each(Object.entries<unknown[]>({
    undefined: [undefined],
    "circular JSON": [circular],
    "too many values": Array.from({ length: 65_540 }, () => "x"),
  }))("with %s, holdfast/pg and the ORMs commit what they commit over pg", async (_, values) => {
    await using db = place.open("direct");
    const bare = new pg.Pool({ connectionString: place.cluster.primary.url() });
    onTestFinished(() => bare.end());
    const text = `select 'x' in (${values.map((_value, at) => `$${at + 1}`).join()})`;
    const byHand = async (pool: pg.Pool) => {
      const client = await pool.connect();
      await client.query("begin");
      await client.query(ADD, ["a"]);
      await client.query(text, values).catch(String);
      const next = await client.query("select 1").then(() => "ran", ({ code }) => code);
      const { command } = await client.query("commit");
      client.release();
      return [next, command, await take()];
    };
    const byKysely = (dialect: Dialect) =>
      new Kysely({ dialect }).transaction().execute(async (tx) => {
        await tx.executeQuery(CompiledQuery.raw(ADD, ["a"]));
        await tx.executeQuery(CompiledQuery.raw(text, values)).catch(String);
      }).then(take, take);
    const byDrizzle = (orm: ReturnType<typeof drizzle>) =>
      orm.transaction(async (tx) => {
        await tx.execute(drizzleSql`insert into entry values ('a')`);
        await tx.execute(drizzleSql`select 'x' in ${values.map((one) => drizzleSql.param(one))}`)
          .catch(() => {});
      }).then(take, take);
    expect(await byHand(new Pool(db))).toEqual(await byHand(bare));
    expect(await byKysely(new HoldfastDialect(db))).toEqual(
      await byKysely(new PostgresDialect({ pool: bare })),
    );
    expect(await byDrizzle(drizzle(db))).toEqual(await byDrizzle(drizzleOnPg(bare) as never));
  });
});

test("MySQL continues after a refused statement, as after any other", async () => {
  const connector = scripted({ dialect: "mysql" });
  await using db = createHoldfast({ endpoints: [{ id: "a", role: "primary", connector }] });
  expect(await db.transaction((tx) => tx.sql`select ${undefined}`.catch(({ code }) => code))).toBe(
    "PARAMETER",
  );
});
