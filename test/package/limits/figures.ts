/** The figures above which CI fails. Lower them after a gain; never raise them. */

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
    "select": [392, 5, 1],
    "insert": [349, 6, 1],
    "transaction": [1276, 80, 4],
    "new text": [782, 5, 1],
    "new texts in a transaction": [2158, 80, 5],
  },
  "connect() with a replica": {
    "select": [400, 5, 1],
    "insert": [351, 6, 1],
    "transaction": [1288, 80, 4],
    "new text": [791, 5, 1],
    "new texts in a transaction": [2165, 80, 5],
  },
  // It starts a microtask later than `db.query`, so that it can be nested.
  "db.sql": {
    "select": [414, 8, 1],
  },
  "sessionPerRequest": {
    "select": [514, 16, 1],
    "insert": [481, 17, 1],
    "transaction": [1408, 91, 4],
    "new text": [908, 16, 1],
    "new texts in a transaction": [2290, 91, 5],
  },
  "holdfast/pg": {
    "checkout and select": [681, 17, 1],
    "checkout and insert": [642, 17, 1],
    "select": [703, 11, 1],
    "insert": [666, 11, 1],
    "transaction": [2018, 88, 4],
    "new text": [1078, 11, 1],
    "new texts in a transaction": [2794, 88, 4],
  },
  "holdfast/kysely": {
    "select": [668, 29, 1],
    "insert": [567, 30, 1],
    "transaction": [1992, 152, 4],
  },
  "Kysely on holdfast/pg": {
    "select": [914, 37, 1],
    "insert": [810, 37, 1],
    "transaction": [2564, 166, 4],
  },
  "Drizzle on holdfast/pg": {
    "select": [913, 20, 1],
    "insert": [812, 19, 1],
    "transaction": [2517, 113, 4],
  },
};
