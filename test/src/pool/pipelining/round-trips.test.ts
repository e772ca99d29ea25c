/** How often a transaction waits for a real server on a warm connection, counted by a proxy. */

import { sql as drizzleSql } from "drizzle-orm";
import { integer, pgTable, text } from "drizzle-orm/pg-core";
import { Kysely } from "kysely";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { drizzle } from "../../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { type BatchOptions, createHoldfast, type Holdfast } from "../../../../mod.ts";
import {
  type Cluster,
  poolerFollows,
  startCluster,
  startPooler,
  whyNoCluster,
  whyNoPooler,
} from "../../../support/cluster/mod.ts";
import { countRoundTrips, type RoundTrips } from "../../../system/workerd/round-trips.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const INSERT = "insert into notes (n, body) values ($1, $2)";
const SELECT = "select body from notes where n = $1";
const FIVE = [1, 2, 3, 4, 5];
const WRITES = FIVE.map((n) => ({ text: INSERT, params: [n, "a"] }));
const READS = FIVE.map((n) => ({ text: SELECT, params: [n] }));
const notes = pgTable("notes", { n: integer(), body: text() });

const WAYS = [
  { name: "directly", prepared: undefined, isMissing: false },
  { name: "through PgBouncer", prepared: 0, isMissing: whyNoPooler() !== undefined },
  ...poolerFollows()
    ? [{ name: "through PgBouncer that prepares", prepared: 100, isMissing: false }]
    : [],
];

describe.skipIf(missing)(`round trips ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table notes (n int, body text)");
  });
  afterAll(() => cluster?.stop());

  for (const { name, prepared, isMissing } of WAYS) {
    describe.skipIf(isMissing)(`sent ${name}`, () => {
      const undo = new AsyncDisposableStack();
      let trips: RoundTrips;
      let db: Holdfast;
      beforeAll(async () => {
        const server = prepared === undefined
          ? cluster.primary
          : undo.use(await startPooler(cluster, { mode: "transaction", prepared }));
        trips = undo.use(await countRoundTrips(server.port));
        db = undo.use(createHoldfast({
          endpoints: [{ id: "a", role: "primary", connector: postgres(trips.via(server.url())) }],
          pool: { max: 1 },
          alerts: false,
        }));
        await db.tokens.prepare();
      });
      afterAll(() => undo.disposeAsync());

      /** The fewest of several runs: the first prepares, and a health check may overlap several in a row. */
      async function counted(work: (run: number) => Promise<unknown>): Promise<number> {
        const counts: number[] = [];
        for (let run = 0; run < 20; run++) {
          trips.count = 0;
          await work(run);
          counts.push(trips.count);
        }
        return Math.min(...counts);
      }

      test("a statement's first run: 1", async () => {
        expect(await counted((run) => db.query(`select $1::int as n${run}`, [run]))).toBe(1);
        const insert = (run: number) => `insert into notes (body) values ($1), ($2) -- ${run}`;
        expect(await counted((run) => db.query(insert(run), ["Ann", "Bob"]))).toBe(1);
      });

      test("two awaited statements: 3", async () => {
        const work = () =>
          db.transaction(async (tx) => {
            await tx.query(SELECT, [1]);
            await tx.query(INSERT, [1, "a"]);
          });
        expect(await counted(work)).toBe(3);
      });

      test("five statements started together: 2", async () => {
        const work = () =>
          db.transaction((tx) =>
            Promise.all(FIVE.map((n) => n % 2 ? tx.query(INSERT, [n, "a"]) : tx.query(SELECT, [n])))
          );
        expect(await counted(work)).toBe(2);
      });

      test("a transaction without statements: 0", async () => {
        expect(await counted(() => db.transaction(() => Promise.resolve()))).toBe(0);
      });

      const setting = { text: "select set_config('app.who', $1, true)", params: ["Ann"] };
      test.each<[string, number, typeof WRITES | typeof READS, BatchOptions]>([
        ["that only reads", 1, READS, {}],
        ["that is read-only", 1, READS, { readOnly: true }],
        ["that is idempotent", 1, WRITES, { idempotent: true }],
        ["that writes", 2, WRITES, {}],
        ["that begins with a local setting", 2, [setting, ...WRITES], {}],
        ["that is exactlyOnce", 1, WRITES, { exactlyOnce: true }],
        ["that is exactlyOnce and returns rows", 2, [...WRITES, ...READS], { exactlyOnce: true }],
        ["of writes with onResult", 2, WRITES, { onResult: () => {} }],
        ["of five reads with onResult", 6, READS, { onResult: () => {} }],
      ])("a batch %s: %i", async (_, expected, statements, options) => {
        expect(await counted(() => db.batch(statements, options))).toBe(expected);
      });

      test("a batch with an idempotency key: 2", async () => {
        const work = (run: number) => db.batch(WRITES, { idempotencyKey: `${prepared}-${run}` });
        expect(await counted(work)).toBe(2);
      });

      test("holdfast/drizzle: 2 or 3 per transaction, 1 or 2 per batch", async () => {
        const orm = drizzle(db);
        const row = { n: 1, body: "a" };
        const read = (on: Pick<typeof orm, "select">) => on.select().from(notes).limit(1);
        expect({
          awaited: await counted(() =>
            orm.transaction(async (tx) => {
              await read(tx);
              await tx.insert(notes).values(row);
            })
          ),
          together: await counted(() =>
            orm.transaction((tx) =>
              Promise.all([
                tx.execute(drizzleSql`select 1`),
                tx.insert(notes).values(row),
                read(tx),
                tx.update(notes).set(row).where(drizzleSql`false`),
                tx.delete(notes).where(drizzleSql`false`),
              ])
            )
          ),
          reads: await counted(() => orm.batch([read(orm), read(orm)])),
          writes: await counted(() => orm.batch([orm.insert(notes).values(row), read(orm)])),
        }).toEqual({ awaited: 3, together: 2, reads: 1, writes: 2 });
      });

      test("holdfast/kysely: one per statement of a transaction, plus 1", async () => {
        const kysely = new Kysely<{ notes: { n: number } }>({ dialect: new HoldfastDialect(db) });
        const insert = (on: typeof kysely, n: number) => on.insertInto("notes").values({ n });
        expect({
          awaited: await counted(() =>
            kysely.transaction().execute(async (tx) => {
              await tx.selectFrom("notes").select("n").limit(1).execute();
              await insert(tx, 1).execute();
            })
          ),
          together: await counted(() =>
            kysely.transaction().execute((tx) =>
              Promise.all(FIVE.map((n) => insert(tx, n).execute()))
            )
          ),
        }).toEqual({ awaited: 3, together: 6 });
      });

      test("holdfast/pg: one per statement of a transaction, plus 1 or 2", async () => {
        const pool = new Pool(db);
        const client = await pool.connect();
        const inside = (work: () => Promise<unknown>): Promise<number> =>
          counted(async () => {
            await client.query("BEGIN");
            await work();
            await client.query("COMMIT");
          });
        const counts = {
          awaited: await inside(async () => {
            await client.query(SELECT, [1]);
            await client.query(INSERT, [1, "a"]);
          }),
          together: await inside(() =>
            Promise.all(FIVE.map((n) => client.query(INSERT, [n, "a"])))
          ),
          simpleFirst: await inside(async () => {
            await client.query("select 1");
            await client.query(INSERT, [1, "a"]);
          }),
        };
        client.release();
        await pool.end();
        expect(counts).toEqual({ awaited: 3, together: 6, simpleFirst: 4 });
      });
    });
  }
});
