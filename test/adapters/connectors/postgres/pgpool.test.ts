/** Behind pgpool-II, which sends the statements before one Sync to different servers. */

import { Readable } from "node:stream";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { hashToken, holdfastApp, newToken } from "../../../../adapters/apps/http/mod.ts";
import { connect, postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import {
  type Cluster,
  type Pooler,
  startCluster,
  startPgpool,
  until,
  whyNoCluster,
  whyNoPgpool,
} from "../../../support/cluster/mod.ts";

const missing = whyNoCluster() ?? whyNoPgpool();
if (missing) console.error(missing);

const TENANT = "O'Hara \\'; ⚓";

describe.skipIf(missing)(`behind pgpool-II ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query(`create role member role ${cluster.user};
      alter default privileges grant all on tables to public;
      create table account (id int, balance int);
      create table once (id int unique deferrable initially deferred);
      create table notes as select unnest(array[$$${TENANT}$$, 'Bob']) as tenant;
      alter table notes enable row level security;
      create policy own on notes to member using (tenant = current_setting('app.tenant', true));
      create schema "A,""b"; grant usage on schema "A,""b" to public`);
    await until(
      async () =>
        (await cluster.nodes[1]!.query("select from pg_roles where rolname = 'member'")).length ===
          1,
      { what: "the replica" },
    );
  });
  afterAll(() => cluster?.stop());

  describe.each([
    ["with its default load balancing", {}],
    ["that balances each statement, also after a write", {
      backend_weight0: "1",
      statement_level_load_balance: "on",
      disable_load_balance_on_write: "off",
    }],
    ["that takes set_config for a read, and caches results", {
      write_function_list: "nextval,random,ts_stat,pg_.*advisory.*",
      memory_cache_enabled: "on",
    }],
  ])("%s", (_, settings) => {
    const balancesAfterWrites = "disable_load_balance_on_write" in settings;
    let pgpool: Pooler;
    beforeAll(async () => void (pgpool = await startPgpool(cluster, { settings })));
    afterAll(() => pgpool?.[Symbol.asyncDispose]());
    const reset = () =>
      cluster.primary.query("delete from account; insert into account values (1, 100)");
    const balance = async () =>
      (await cluster.primary.query("select balance from account"))[0]?.["balance"];

    test("the first write of a client runs once", async () => {
      await reset();
      for (let client = 0; client < 6; client++) {
        await using db = connect(pgpool.url());
        await db.query("update account set balance = balance - $1 where id = $2", [10, 1]);
      }
      expect(await balance()).toBe(40);
    });

    test("a batch whose read fails commits nothing", async () => {
      await reset();
      await using db = connect(pgpool.url());
      const batch = db.batch([{ text: "select 1 / (id - id) from generate_series(1, 1) as id" }, {
        text: "update account set balance = 0",
      }], { idempotent: true, timeoutMs: 20_000 });
      await expect(batch).rejects.toMatchObject({ sqlState: "22012" });
      expect(await balance()).toBe(100);
    });

    test("a commit that fails does not fail the next transaction", async () => {
      await using db = connect(pgpool.url(), { pool: { max: 1 } });
      await db.query("insert into once values ($1)", [null]);
      await expect(db.query("insert into once values ($1), ($1)", [1]))
        .rejects.toMatchObject({ sqlState: "23505" });
      expect(
        (await db.transaction((tx) =>
          tx.savepoint(async (inner) => {
            await inner.query("insert into once values ($1)", [null]);
            throw new Error("undone");
          }).catch(({ message }: Error) => tx.query("select $1::text as n", [message]))
        )).rows,
      ).toEqual([{
        n: "undone",
      }]);
    });

    test.each(["", "/** a */ "])(
      "a connection goes on after its %scommit has failed",
      async (comment) => {
        await using db = connect(pgpool.url());
        await db.reserve(async (connection) => {
          await connection.query("begin");
          await connection.query("insert into once values ($1), ($1)", [1]);
          await expect(connection.query(`${comment}commit`)).rejects.toMatchObject({
            sqlState: "23505",
          });
          await connection.query("begin");
          await connection.query("insert into once values ($1)", [null]);
          await connection.query("savepoint a");
          expect((await connection.query("select $1::int as n", [1])).rows).toEqual([{ n: 1 }]);
          await connection.query("rollback");
        });
      },
    );

    test("a savepoint that is rolled back does not move the transaction to a replica", async () => {
      await reset();
      await using db = connect(pgpool.url());
      const { rows } = await db.transaction(async (tx) => {
        await tx.query("update account set balance = 7");
        await tx.savepoint(() => Promise.reject(new Error("undone"))).catch(() => {});
        return await tx.query(
          `select balance from account${balancesAfterWrites ? " for update" : ""}`,
        );
      });
      expect(rows).toEqual([{ balance: 7 }]);
    });

    test("a write that a deferred constraint refuses is no success", async () => {
      await using db = connect(pgpool.url());
      await expect(db.query("insert into once values ($1), ($1)", [1])).rejects.toMatchObject({
        sqlState: "23505",
      });
    });

    test("each kind of call has its session's role and settings", async () => {
      await using db = connect(pgpool.url(), { requireTenant: [] });
      const text = "select tenant from notes";
      for (const tenant of [TENANT, "Bob", TENANT, "Bob"]) {
        const options = { role: "member", settings: { "app.tenant": tenant } };
        const session = db.session(options);
        expect([
          (await session.query(text)).rows,
          (await session.query(`${text} where tenant <> $1`, ["x"])).rows,
          (await session.query("update notes set tenant = tenant returning tenant")).rows,
          (await session.transaction((tx) => tx.query(text))).rows,
          (await session.batch([{ text }]))[0]?.rows,
          await Readable.from(session.stream(text)).toArray(),
          (await db.withSession(() => new Pool(db).query(text), options)).rows,
        ]).toEqual(Array.from({ length: 7 }, () => [{ tenant }]));
      }
      expect((await db.query(text)).rows).toEqual([]);
    });

    test.each(balancesAfterWrites ? [postgres] : [postgres, postgresJs])(
      "a session keeps its role for a write, and after a savepoint: connector %#",
      async (connector) => {
        await using db = connect(connector(pgpool.url()));
        await db.session({ role: "member", settings: { "app.tenant": "Bob" } }).transaction(
          async (tx) => {
            expect((await tx.query("update notes set tenant = tenant")).rowsAffected).toBe(1);
            await tx.savepoint(() => Promise.reject(new Error("undone"))).catch(() => {});
            expect((await tx.query("select tenant from notes")).rows).toEqual([{ tenant: "Bob" }]);
          },
        );
      },
    );

    test("a search_path keeps its names, and a refused role runs nothing", async () => {
      await reset();
      await using db = connect(pgpool.url());
      for (const search_path of [['A,"b', "public"], '"A,""b" , PUBLIC']) {
        const { rows } = await db.session({ settings: { search_path } }).query(
          "select current_schemas(false)::text[] as names",
        );
        expect(rows).toEqual([{ names: ['A,"b', "public"] }]);
      }
      await expect(
        db.session({ role: "nobody" }).query("update account set balance = 0", [], {
          timeoutMs: 20_000,
        }),
      ).rejects.toMatchObject({ sqlState: "22023" });
      expect(await balance()).toBe(100);
    });

    test("a read-only statement that fails leaves no transaction on any server", async () => {
      await using db = connect(pgpool.url(), { pool: { max: 1 } });
      const token = newToken();
      const app = holdfastApp(db, {
        tokens: [{ name: "reader", hash: await hashToken(token), scopes: ["read"] }],
      });
      const ask = (statement: string) =>
        app.request("/query", {
          method: "POST",
          headers: { authorization: `Bearer ${token}` },
          body: JSON.stringify({ statement }),
        });
      expect(await (await ask("select 1 / 0")).text()).toContain("22012");
      expect(await (await ask("select 1 as one")).json()).toMatchObject({
        rows: [{ one: 1 }],
        attempts: 1,
      });
    });

    test.each([postgres, postgresJs])(
      "the setting of a reserved connection ends with it: connector %#",
      async (connector) => {
        await using db = connect(connector(pgpool.url()), { pool: { max: 1 } });
        const { rows } = await db.reserve(async (connection) => {
          await connection.query("set work_mem = '7MB'");
          return await connection.query("show work_mem");
        });
        expect(rows).toEqual([{ work_mem: "7MB" }]);
        expect((await db.query("select current_setting('work_mem') as v")).rows).toEqual([{
          v: "4MB",
        }]);
      },
    );
  });
});
