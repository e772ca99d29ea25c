/** The figures above which CI fails. Lower them after a gain; never raise them. */

/** Lines and bytes may exceed their figures by this share. */
export const SIZE_ROOM_RATIO = 0.01;
/** The counts of work differ from run to run by less than this share. */
export const NOISE_RATIO = 0.01;

/** In `src/` and `adapters/`, without comments, types and imports. */
export const CODE_LINES = 59_997;
/** The README's Worker on the packed package, minified. */
export const WORKER_BYTES = 807_995;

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
