/** The figures above which CI fails. They are never raised. */

/** The README's Worker on the packed package, minified. It guards against an accident: no code is written to save bytes. */
export const MAX_WORKER_BYTES = 1_000_000;

/** The share by which an operation may exceed each of its figures in `WORK`. */
export const ROOM_RATIOS = { calls: 0.05, promises: 0.05, statements: 0 };

type Work = readonly [calls: number, promises: number, statements: number];

/** For one operation of one caller. */
export const WORK: Readonly<Record<string, Readonly<Record<string, Work>>>> = {
  "connect()": {
    "select": [373, 5, 1],
    "insert": [333, 6, 1],
    "transaction": [1249, 80, 4],
    "new text": [764, 5, 1],
    "new texts in a transaction": [2131, 80, 5],
  },
  "connect() with a replica": {
    "select": [384, 5, 1],
    "insert": [333, 6, 1],
    "transaction": [1258, 80, 4],
    "new text": [776, 5, 1],
    "new texts in a transaction": [2130, 80, 5],
  },
  // It starts a microtask later than `db.query`, so that it can be nested.
  "db.sql": {
    "select": [395, 8, 1],
  },
  "sessionPerRequest": {
    "select": [495, 16, 1],
    "insert": [465, 17, 1],
    "transaction": [1381, 91, 4],
    "new text": [890, 16, 1],
    "new texts in a transaction": [2263, 91, 5],
  },
  "holdfast/pg": {
    "checkout and select": [663, 17, 1],
    "checkout and insert": [624, 17, 1],
    "select": [686, 11, 1],
    "insert": [648, 11, 1],
    "transaction": [1991, 88, 4],
    "new text": [1061, 11, 1],
    "new texts in a transaction": [2767, 88, 4],
  },
  "holdfast/kysely": {
    "select": [649, 29, 1],
    "insert": [551, 30, 1],
    "transaction": [1965, 152, 4],
  },
  "Kysely on holdfast/pg": {
    "select": [896, 37, 1],
    "insert": [792, 37, 1],
    "transaction": [2537, 166, 4],
  },
  "Drizzle on holdfast/pg": {
    "select": [895, 20, 1],
    "insert": [794, 19, 1],
    "transaction": [2490, 113, 4],
  },
};
