/**
 * Every type of a server that can be selected, with expressions for its values.
 */

import { SAMPLES, WITHOUT_VALUES } from "./samples.ts";

/** One type, by the name that `pg_type` has for it. */
export type TypeRow = {
  readonly name: string;
  /** As it is written in SQL. */
  readonly sql: string;
  /** It was made in the database. */
  readonly isOwn: boolean;
};

/** Left out: pseudo-types, arrays (they are made below), and the types that belong to tables. */
export const EVERY_TYPE = `
  select t.typname as name, format_type(t.oid, null) as sql, t.oid >= 16384 as "isOwn"
  from pg_type t
  where t.typtype <> 'p' and t.typnamespace <> 'information_schema'::regnamespace
    and not exists (select from pg_type e where e.typarray = t.oid)
    and not exists (select from pg_class c where c.oid = t.typrelid and c.relkind <> 'c')
  order by t.oid`;

/** What is wrong with the samples, as sentences. */
export function complaintsAbout(types: readonly TypeRow[]): readonly string[] {
  const names = new Set(types.map(({ name }) => name));
  return [
    ...types.filter(({ name }) => !(name in SAMPLES) && !WITHOUT_VALUES.has(name))
      .map(({ name }) => `samples.ts has no value of the type ${name}`),
    ...Object.keys(SAMPLES).filter((name) => !names.has(name))
      .map((name) => `The server has no type ${name}`),
  ];
}

/** What can be selected of a type. */
export interface Expressions {
  readonly scalars: readonly string[];
  readonly arrays: readonly string[];
  /** A pair each: the first holds NULL behind what the second holds. */
  readonly withNull: readonly (readonly [string, string])[];
}

/** Expressions for the values of a type, alone and in arrays. */
export function expressionsOf({ name, sql }: TypeRow): Expressions {
  const values = (SAMPLES[name] ?? []).map((text) =>
    text.startsWith("=") ? text.slice(1) : `'${text.replaceAll("'", "''")}'::${sql}`
  );
  const [first, last] = [values[0], values.at(-1)];
  const scalars = [...values, `null::${sql}`];
  return {
    scalars,
    arrays: [
      `array[${values.join(", ")}]::${sql}[]`,
      `'{}'::${sql}[]`,
      `array[[${first}], [${last}]]::${sql}[]`,
      `(array[${first}, ${last}]::${sql}[])[2:2]`,
      `null::${sql}[]`,
    ],
    withNull: [[`array[${first}, null]::${sql}[]`, `array[${first}]::${sql}[]`]],
  };
}
