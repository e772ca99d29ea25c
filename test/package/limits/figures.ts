/** The figures of commit 6af7372, above which CI fails. Lower them after a gain; never raise them. */

/** Lines and bytes may exceed their figures by this share. */
export const SIZE_ROOM_RATIO = 0.01;
/** The counts of work differ from run to run by less than this share. */
export const NOISE_RATIO = 0.01;

/** In `src/` and `adapters/`, without comments, types and imports. */
export const CODE_LINES = 60_006;
/** The README's Worker on the packed package, minified. */
export const WORKER_BYTES = 815_984;

type Work = readonly [calls: number, promises: number, statements: number];

/** For one operation of one caller. */
export const WORK: Readonly<Record<string, Readonly<Record<string, Work>>>> = {
  "connect()": {
    "select": [425, 5, 1],
    "insert": [385, 6, 1],
    "transaction": [1429, 85, 4],
    "new text": [898, 5, 1],
    "new texts in a transaction": [2637, 85, 7],
  },
  "connect() with a replica": {
    "select": [434, 5, 1],
    "insert": [387, 6, 1],
    "transaction": [1441, 85, 4],
    "new text": [907, 5, 1],
    "new texts in a transaction": [2644, 85, 7],
  },
  // The exception: 6af7372 has 442 calls and 5 promises, but ran a nested `db.sql` alone. Now it starts a microtask later.
  "db.sql": {
    "select": [446, 8, 1],
  },
  "sessionPerRequest": {
    "select": [555, 16, 1],
    "insert": [526, 17, 1],
    "transaction": [1570, 96, 4],
    "new text": [1032, 16, 1],
    "new texts in a transaction": [2778, 96, 7],
  },
  "holdfast/pg": {
    "checkout and select": [815, 17, 1],
    "checkout and insert": [923, 24, 1],
    "select": [833, 11, 1],
    "insert": [941, 18, 1],
    "transaction": [2600, 118, 4],
    "new text": [1276, 11, 1],
    "new texts in a transaction": [3470, 118, 4],
  },
  "holdfast/kysely": {
    "select": [703, 29, 1],
    "insert": [607, 30, 1],
    "transaction": [2177, 167, 4],
  },
  "Kysely on holdfast/pg": {
    "select": [1048, 37, 1],
    "insert": [1091, 44, 1],
    "transaction": [3146, 196, 4],
  },
  "Drizzle on holdfast/pg": {
    "select": [1041, 20, 1],
    "insert": [1087, 26, 1],
    "transaction": [3099, 143, 4],
  },
};
