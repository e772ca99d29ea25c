/**
 * Typical application workloads. Each operation checks its result.
 *
 * @module
 */

import type { Statements, WorkloadDriver } from "./drivers.ts";
import {
  ARTICLES,
  BODY_CHARS,
  checkCount,
  checkRows,
  firstKey,
  hasKey,
  hasName,
  hasNumbers,
  IMAGE_BYTES,
  isProduct,
  type IsRight,
  PRODUCT_COLUMNS,
  PRODUCTS,
} from "./tables.ts";

/** A closed loop: each caller begins an operation when its last one has ended. */
export interface Workload {
  readonly callers: number;
  /** Whether the workload has small writes outside a transaction. If so, `pipelineWrites` is measured too. */
  readonly hasSingleWrites?: boolean;
  /** How many operations each driver runs before the rounds. V8 optimises a function by its calls, not by the time. */
  readonly warmUp: number;
  /** Whether it gets new processes, because its rate depends on the heap that earlier workloads have left. */
  readonly isAlone?: boolean;
  readonly run: (db: WorkloadDriver) => Promise<unknown>;
}

interface Article {
  readonly body: string;
  readonly comments: readonly { readonly author: number }[];
  readonly readers: ArrayLike<number>;
  readonly words: readonly string[];
}

type Operation = (db: Statements) => Promise<void>;

/** Reads `count` consecutive rows. */
function range<R>(table: string, columns: string, count: number, isRight: IsRight<R>): Operation {
  const text = `select ${columns} from ${table} where id >= $1 order by id limit ${count}`;
  return async (db) => {
    const first = firstKey(count, table === "products" ? PRODUCTS : ARTICLES);
    checkRows(await db.read(text, [first]), first, count, isRight);
  };
}

async function lookUp(db: Statements, text: string, isOneOff?: boolean): Promise<void> {
  const id = firstKey();
  checkRows(await db.read(text, [id], isOneOff), id, 1, hasName);
}

function numberedText(number: number): string {
  return `select id, name, ${number} as variant from products where id = $1`;
}

async function insert(db: Statements): Promise<void> {
  checkCount(await db.write("insert into visits values ($1, $2)", [firstKey(), "search"]), 1);
}

async function update(db: Statements, id: number = firstKey()): Promise<void> {
  checkCount(await db.write("update stock set units = units + 1 where id = $1", [id]), 1);
}

const ALL_COLUMNS = PRODUCT_COLUMNS.join(", ");
const TUPLES = Array.from({ length: 500 }, (_, n) => `($${2 * n + 1}, $${2 * n + 2})`);
const BULK_INSERT = `insert into visits values ${TUPLES.join(", ")}`;

const byKey: Operation = (db) => lookUp(db, "select id, name from products where id = $1");
const readPage: Operation = range("products", ALL_COLUMNS, 50, isProduct);
const shortPage = range("products", ALL_COLUMNS, 10, isProduct);
const comments = (count: number): Operation =>
  range<Article>("articles", "comments", count, (row, id) => row.comments[9]?.author === id + 9);
const oneArticle = comments(1);
const longTexts = (count: number): Operation =>
  range<Article>(
    "articles",
    "body",
    count,
    ({ body }, id) => body.length === BODY_CHARS && body.startsWith(`${id} `),
  );
let lastVariant = 2_000;
const lookUpOnce: Operation = (db) => lookUp(db, numberedText(++lastVariant), true);

/**
 * The workloads in running order. Those with many distinct SQL texts are last, because they fill the statement caches.
 */
export const WORKLOADS: Readonly<Record<string, Workload>> = {
  "select by key": { callers: 32, warmUp: 30_000, run: byKey },
  "page of 50 rows": { callers: 32, warmUp: 3_000, run: readPage },
  "numbers and times": {
    callers: 1,
    warmUp: 40,
    run: range("products", "id, sold, weight, added", PRODUCTS, hasNumbers),
  },
  bytea: {
    callers: 4,
    warmUp: 3_000,
    isAlone: true,
    run: range<{ image: Uint8Array }>(
      "products",
      "image",
      100,
      ({ image }, id) => image.length === IMAGE_BYTES && image.at(-1) === id % 256,
    ),
  },
  "long texts": { callers: 4, warmUp: 500, run: longTexts(20) },
  JSON: { callers: 8, warmUp: 1_000, run: comments(50) },
  arrays: {
    callers: 8,
    warmUp: 1_000,
    run: range<Article>(
      "articles",
      "readers, words",
      50,
      (row, id) => row.readers[49] === id + 49 && row.words[9] === `word ${id + 9}`,
    ),
  },
  insert: { callers: 32, warmUp: 30_000, hasSingleWrites: true, run: insert },
  update: { callers: 200, warmUp: 20_000, hasSingleWrites: true, run: update },
  "insert of 500 rows": {
    callers: 4,
    warmUp: 1_000,
    run: async (db) => {
      const values: (number | string)[] = [];
      for (let n = 0; n < TUPLES.length; n++) values.push(n, "import");
      checkCount(await db.write(BULK_INSERT, values), TUPLES.length);
    },
  },
  transaction: {
    callers: 32,
    warmUp: 15_000,
    run: (db) =>
      db.transaction(async (tx) => {
        const id = firstKey();
        checkRows(await tx.read("select id, units from stock where id = $1", [id]), id, 1, hasKey);
        await update(tx, id);
      }),
  },
  "mixed request": {
    callers: 32,
    warmUp: 5_000,
    hasSingleWrites: true,
    run: async (db) => {
      await byKey(db);
      await Promise.all([shortPage(db), oneArticle(db), byKey(db)]);
      await insert(db);
    },
  },
  "texts that never repeat": {
    callers: 32,
    warmUp: 15_000,
    run: lookUpOnce,
  },
  "transaction of new texts": {
    callers: 32,
    warmUp: 8_000,
    run: (db) =>
      db.transaction(async (tx) => {
        await lookUpOnce(tx);
        await lookUpOnce(tx);
      }),
  },
  // The long warm-up lets every connection prepare every statement, and run it until it has a generic plan.
  "2,000 texts": {
    callers: 32,
    warmUp: 200_000,
    isAlone: true,
    run: (db) => lookUp(db, numberedText(firstKey(1, 2_000))),
  },
};

function repeated(times: number, operation: Operation): Operation {
  return async (db) => {
    for (let n = 0; n < times; n++) await operation(db);
  };
}

/** The workloads of a Worker. One operation is a request. */
export const REQUESTS: Readonly<Record<string, Workload>> = {
  "a page of 50 rows": { callers: 1, warmUp: 200, run: readPage },
  "20 pages of 50 rows": { callers: 1, warmUp: 50, run: repeated(20, readPage) },
  "10 selects with pauses": {
    callers: 1,
    warmUp: 50,
    run: repeated(10, (db) => byKey(db).then(() => new Promise((wake) => setTimeout(wake, 2)))),
  },
  "10 MB in 500 rows": { callers: 1, warmUp: 5, run: longTexts(500) },
  "100,000 rows": {
    callers: 1,
    warmUp: 3,
    run: async (db) => {
      const text = "select id, name, sold, added from products, generate_series(1, $1::int)";
      checkCount((await db.read(text, [10])).length, 10 * PRODUCTS);
    },
  },
};

/** Looks up an entry by the name that the parent process sent. Throws if the name is unknown. */
export function entryOf<T>(entries: Readonly<Record<string, T>>, name: string): T {
  const entry = entries[name];
  if (entry === undefined) throw new Error(`Nothing is called ${JSON.stringify(name)}`);
  return entry;
}
