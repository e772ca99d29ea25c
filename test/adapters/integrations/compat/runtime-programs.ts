/** The programs that every runtime runs. Each takes the tag of holdfast or of the real driver. */

import type { NeonQueryFunction } from "../../../../adapters/integrations/compat/neon/mod.ts";
import type { Sql } from "../../../../adapters/integrations/compat/postgres/mod.ts";

export const SCHEMA = "create table items (id text primary key, n int)";

function describeError(error: Error & { readonly code?: string }): object {
  return { name: error.name, code: error.code };
}

/** Reads values, commits a transaction, and has one rolled back by an error. */
export async function postgresProgram(sql: Sql): Promise<object> {
  const id = crypto.randomUUID();
  const [row] = await sql`select ${1}::int as n, ${"é"}::text as word, array[1, 2] as list,
    ${new Date(0)}::timestamptz as at, ${sql.json({ a: [1] })} as doc`;
  const committed = await sql.begin(async (tx) => {
    await tx`insert into items ${tx({ id, n: 1 })}`;
    return await tx`update items set n = n + 1 where id = ${id} returning n`;
  });
  const error = await sql.begin((tx) => [
    tx`update items set n = 0 where id = ${id}`,
    tx`insert into items values (${id}, 0)`,
  ]).catch(describeError);
  const stored = await sql`select n from items where id = ${id}`;
  const { types, columns } = await sql`select n from items where id = ${id}`.describe();
  const described = [types, columns.map(({ name }) => name)];
  const copy = await sql.unsafe(`copy (select n from items where id = '${id}') to stdout`).readable();
  let copied = "";
  for await (const line of copy) copied += line;
  const at = row?.["at"].getTime();
  return { row: { ...row, at }, committed, error, stored, described, copied };
}

/** The same with Neon's tag. */
export async function neonProgram(sql: NeonQueryFunction<false, false>): Promise<object> {
  const id = crypto.randomUUID();
  const [row] = await sql`select ${1}::int as n, ${"é"}::text as word, array[1, 2] as list,
    ${new Date(0)}::timestamptz as at, ${{ a: [1] }}::jsonb as doc`;
  const [, committed] = await sql.transaction([
    sql`insert into items values (${id}, 1)`,
    sql`update items set n = n + 1 where id = ${id} returning n`,
  ]);
  const error = await sql.transaction([
    sql`update items set n = 0 where id = ${id}`,
    sql`insert into items values (${id}, 0)`,
  ]).catch(describeError);
  const stored = await sql.query("select n from items where id = $1", [id]);
  return { row: { ...row, at: row?.["at"].getTime() }, committed, error, stored };
}

/** The shortest program. */
export async function oneQuery(sql: Sql | NeonQueryFunction<false, false>): Promise<object> {
  return await (sql as Sql)`select n from items where n = ${-1}`;
}

export interface PostgresOrder {
  readonly url: string;
  readonly options?: object;
  /** Whether it calls `sql.end()`. */
  readonly ends?: boolean;
  /** Whether it uses postgres.js itself. */
  readonly isReal?: boolean;
  readonly isOneQuery?: boolean;
}

export interface NeonOrder extends Omit<PostgresOrder, "ends"> {
  readonly sqlUrl: string;
  /** Whether it runs the program of `runtime-drizzle.ts`. */
  readonly isDrizzle?: boolean;
}
