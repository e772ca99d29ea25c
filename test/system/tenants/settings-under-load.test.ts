import { sql as drizzleSql } from "drizzle-orm";
import { drizzle as drizzleOverPg } from "drizzle-orm/node-postgres";
import { pgTable, text } from "drizzle-orm/pg-core";
import { Kysely, PostgresDialect } from "kysely";
import { describe, expect, test } from "vitest";
import { drizzle } from "../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { ORDINARY } from "../../support/cluster/mod.ts";
import { as, missing, NOBODY, TENANTS, tenants, WHO } from "./tenants.ts";

const CALLERS = 200;
/** The run ends when every way to read has succeeded so often, and there were that many kills and timeouts. */
const ENOUGH = { reads: 300, kills: 20, timeouts: 20 };

const doc = pgTable("doc", { tenant: text() });
type Tables = { doc: { tenant: string } };

describe.skipIf(missing)(
  `${TENANTS} tenants and ${CALLERS} callers, with kills and timeouts`,
  () => {
    const place = tenants();

    test.each(["direct", "PgBouncer"] as const)(
      "%s: no caller gets another tenant's row",
      async (way) => {
        await using db = place.open(way);
        const pool = new Pool(db).on("error", () => {});
        const orms = [drizzle(db), drizzleOverPg(pool)] as const;
        const builders = [new HoldfastDialect(db), new PostgresDialect({ pool })].map((dialect) =>
          new Kysely<Tables>({ dialect })
        );
        const reads: (() => PromiseLike<unknown>)[] = [
          async () => (await db.query("select tenant from doc where n > $1", [0])).rows,
          async () => (await db.batch(["select 1", "select tenant from doc"]))[1]?.rows,
          () => orms[0].select().from(doc),
          () => orms[1].select().from(doc),
          () => orms[0].transaction((tx) => tx.select().from(doc)),
          ...builders.flatMap((kysely) => [
            () => kysely.selectFrom("doc").select("tenant").execute(),
            () =>
              kysely.transaction().execute((tx) => tx.selectFrom("doc").select("tenant").execute()),
          ]),
        ];
        const slow = [
          () => db.query("select tenant, pg_sleep(0.3) from doc"),
          () => db.transaction((tx) => tx.query("select pg_sleep(0.6)"), { timeoutMs: 200 }),
          () => orms[1].execute(drizzleSql`select pg_sleep(0.6)`),
        ];
        const seen = { reads: reads.map(() => 0), kills: 0, timeouts: 0 };
        const wrong: unknown[] = [];
        const check = (expected: unknown) => (rows: unknown) => {
          if (JSON.stringify(rows) !== JSON.stringify(expected)) wrong.push({ expected, rows });
        };
        const kill = async () => {
          const killed = await place.cluster.primary.query(
            `select pg_terminate_backend(pid) from (select pid from pg_stat_activity
           where usename = '${ORDINARY}' order by state = 'idle', backend_start limit 2) as oldest`,
          );
          seen.kills += killed.length;
        };
        const isOver = () =>
          Math.min(...seen.reads) >= ENOUGH.reads && seen.kills >= ENOUGH.kills &&
          seen.timeouts >= ENOUGH.timeouts;
        let answers = 0;
        await Promise.all(Array.from({ length: CALLERS }, async (_, caller) => {
          for (let turn = caller; !isOver(); turn++) {
            const tenant = `t${(caller + 7 * turn + Math.floor(caller / 2)) % TENANTS}`;
            const at = turn % reads.length;
            try {
              await db.withSession(() => reads[at]?.(), as(tenant)).then(
                check([{ tenant }, { tenant }]),
              );
              seen.reads[at] = (seen.reads[at] ?? 0) + 1;
              const count = ++answers;
              if (count % 200 === 0) await kill();
              if (count % 10 === 0) {
                check(NOBODY)((await (count % 20 === 0 ? db.query(WHO) : pool.query(WHO))).rows);
              }
              if (count % 100 !== 1) continue;
              await db.withSession<unknown>(() => slow[count % 3]?.(), {
                ...as(tenant),
                timeoutMs: 200,
              }).catch(() => seen.timeouts++);
            } catch {
              // A call may fail. One that is refused at once must not keep the event loop from the others.
              await new Promise(setImmediate);
            }
          }
        }));
        await pool.end();
        expect(wrong).toEqual([]);
      },
      180_000,
    );
  },
);
