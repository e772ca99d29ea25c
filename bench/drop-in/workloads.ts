/**
 * Programs for postgres.js, which run unchanged on `holdfast/compat/postgres`. Each operation checks its result.
 *
 * @module
 */

import type { Sql, TransactionSql } from "postgres";
import {
  checkCount,
  checkRows,
  firstKey,
  hasName,
  isProduct,
  PRODUCT_COLUMNS,
} from "../workloads/tables.ts";

/** The contestants' names. */
export const DROP_IN = "compat/postgres";
export const ORIGINAL = "postgres.js 3";

export const DISTANCE_MS = 5;

/** A closed loop: each caller begins an operation when its last one has ended. */
export interface DropInWorkload {
  readonly callers: number;
  /** How many operations each contestant runs before the rounds. */
  readonly warmUp: number;
  readonly isDistant?: boolean;
  /** The size of the pool, if it is not the default of ten. */
  readonly max?: number;
  /** `open` makes another client like `sql`. */
  readonly run: (sql: Sql, open: () => Sql) => Promise<unknown>;
}

async function select(sql: Sql | TransactionSql, id: number = firstKey()): Promise<void> {
  checkRows(await sql`select id, name from products where id = ${id}`, id, 1, hasName);
}

async function insert(sql: Sql | TransactionSql): Promise<void> {
  checkCount((await sql`insert into visits values (${firstKey()}, ${"search"})`).count, 1);
}

function atOnce(length: number, statement: () => Promise<void>): Promise<unknown> {
  return Promise.all(Array.from({ length }, () => statement()));
}

const DISTANT = { callers: 1, warmUp: 30, isDistant: true };
const AT = `at ${DISTANCE_MS} ms`;

export const DROP_IN_WORKLOADS: Readonly<Record<string, DropInWorkload>> = {
  "select by key": { callers: 32, warmUp: 30_000, run: (sql) => select(sql) },
  "page of 50 rows, with fragments": {
    callers: 32,
    warmUp: 3_000,
    run: async (sql) => {
      const first = firstKey(50);
      const rows = await sql`select ${sql(PRODUCT_COLUMNS)} from products
        where ${sql`id >= ${first}`} order by id limit 50`;
      checkRows(rows, first, 50, isProduct);
    },
  },
  insert: { callers: 32, warmUp: 30_000, run: insert },
  "insert of 100 objects": {
    callers: 4,
    warmUp: 2_000,
    run: async (sql) => {
      const visits = Array.from({ length: 100 }, (_, product) => ({ product, source: "import" }));
      checkCount((await sql`insert into visits ${sql(visits)}`).count, visits.length);
    },
  },
  transaction: {
    callers: 32,
    warmUp: 10_000,
    run: (sql) =>
      sql.begin(async (tx) => {
        const id = firstKey();
        await select(tx, id);
        checkCount((await tx`update stock set units = units + 1 where id = ${id}`).count, 1);
      }),
  },
  "`unsafe().values()`": {
    callers: 32,
    warmUp: 15_000,
    run: async (sql) => {
      const id = firstKey();
      const rows = await sql.unsafe("select id, name from products where id = $1", [id]).values();
      checkRows<readonly unknown[]>(rows, id, 1, ([key]) => key === id);
    },
  },
  "a client for each request": {
    callers: 4,
    warmUp: 300,
    run: async (_, open) => {
      const sql = open();
      await select(sql);
      await sql.end();
    },
  },
  [`${AT}: select by key`]: { ...DISTANT, run: (sql) => select(sql) },
  [`${AT}: 200 inserts at once`]: { ...DISTANT, run: (sql) => atOnce(200, () => insert(sql)) },
  [`${AT}, \`max: 1\`: 20 inserts at once`]: {
    ...DISTANT,
    max: 1,
    run: (sql) => atOnce(20, () => insert(sql)),
  },
  [`${AT}, \`max: 1\`: a transaction of 20 inserts`]: {
    ...DISTANT,
    max: 1,
    run: (sql) => sql.begin((tx) => atOnce(20, () => insert(tx))),
  },
  [`${AT}, \`max: 1\`: 5 reads at once`]: {
    ...DISTANT,
    max: 1,
    run: (sql) => atOnce(5, () => select(sql)),
  },
};
