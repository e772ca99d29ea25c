/** Sends each kind of value for one type, directly or through a Hyperdrive binding, and reports what became of it. */

import { connect, type HyperdriveBinding } from "../../../adapters/connectors/postgres/mod.ts";
import type { Holdfast } from "../../../src/holdfast.ts";

const VALUES: readonly unknown[] = [
  [null, true, 7, 1.5, 20240101, 1_700_000_000_000, 2n ** 60n],
  [
    "calm",
    "123",
    '{"a":1}',
    "\\x41",
    "2024-01-02",
    new Date(1e12),
    Uint8Array.of(49, 50, 51, 52),
  ],
  [{}, { a: [1] }, [], [1, 2], ["calm"], [{ a: 1 }]],
].flat();

type Call = (db: Holdfast, type: string, params: unknown[], alias: string) => Promise<unknown>;

const select = (type: string, alias: string) =>
  `select $1::${type}::text as v from (select) ${alias}`;
const insert = (type: string, alias: string) =>
  `insert into "of ${type}" as ${alias} (v) values ($1) returning v::text`;
const rowsOf = ({ rows }: { rows: unknown }) => rows;

const CALLS: Readonly<Record<string, Call>> = {
  read: (db, type, params, alias) => db.query(select(type, alias), params).then(rowsOf),
  write: (db, type, params, alias) => db.query(insert(type, alias), params).then(rowsOf),
  settings: (db, type, params, alias) =>
    db.session({ settings: { "app.a": "b" } }).query(insert(type, alias), params).then(rowsOf),
  transaction: (db, type, params, alias) =>
    db.transaction(async (tx) => {
      await tx.query(`delete from "of ${type}"`);
      await tx.query(insert(type, alias), params);
      return rowsOf(await tx.query(`select v::text from "of ${type}"`));
    }),
  batch: async (db, type, params, alias) =>
    (await db.batch([insert, select].map((text) => ({ text: text(type, alias), params })))).map(
      rowsOf,
    ),
  async stream(db, type, params, alias) {
    const rows = [];
    for await (const row of db.stream(select(type, alias), params)) rows.push(row);
    return rows;
  },
};

export default {
  async fetch(request: Request, env: { DB: HyperdriveBinding; URL: string }): Promise<Response> {
    const { type, isDirect } = await request.json() as { type: string; isDirect: boolean };
    const outcomes: Record<string, unknown> = {};
    for (const [name, call] of Object.entries(CALLS)) {
      const db = isDirect ? connect(env.URL) : connect({ hyperdrive: env.DB, cached: false });
      for (const [i, value] of VALUES.entries()) {
        for (const run of ["new", "known"]) {
          outcomes[`${name} of value ${i}, ${run}`] = await call(db, type, [value], `${name}${i}`)
            .catch((error: Error & { sqlState?: string }) => error.sqlState ?? error.name);
        }
      }
      await db.close();
    }
    return Response.json(outcomes);
  },
};
