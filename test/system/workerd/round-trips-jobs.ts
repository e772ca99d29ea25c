/** What a request does in the tests that count its round trips. */

import type { Holdfast } from "../../../mod.ts";

const READ = "select n from counter where id = $1";
const WRITE = "update counter set n = n + 1 where id = $1";

export const COUNTERS = "create table counter as select generate_series(1, 6) as id, 0 as n";

export type Job = "read" | "write" | "three reads" | "transaction" | "batch";

/** Each resolves to the number of rows that it has read or written. */
export const JOBS: Record<Job, (db: Holdfast) => Promise<number>> = {
  read: async (db) => (await db.query(READ, [1])).rows.length,
  write: async (db) => (await db.query(WRITE, [2])).rowsAffected,
  "three reads": async (db) =>
    (await Promise.all([1, 2, 3].map((id) => db.query(READ, [id])))).flatMap(({ rows }) => rows)
      .length,
  transaction: (db) =>
    db.transaction(async (tx) =>
      (await tx.query(READ, [3])).rows.length + (await tx.query(WRITE, [3])).rowsAffected
    ),
  batch: async (db) =>
    (await db.batch([4, 5, 6].map((id) => ({ text: WRITE, params: [id] }))))
      .reduce((sum, { rowsAffected }) => sum + rowsAffected, 0),
};
