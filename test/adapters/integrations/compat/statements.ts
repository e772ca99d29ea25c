/** The values and types of the differential tests, and what counts as the same outcome. */

import { inspect } from "node:util";
import { expect } from "vitest";

export const SCHEMA = `
  create type mood as enum ('sad', 'ok');
  create domain positive as int check (value > 0);
  create unlogged table users (id int primary key, user_name text unique, age positive, tags text[], details jsonb)`;

// deno-fmt-ignore
export const TYPES: readonly string[] = [
  "text", "varchar(20)", "bool", "int4", "int8", "numeric", "float8", "uuid", "bytea", "json", "jsonb", "date", "timestamp",
  "timestamptz", "time", "interval", "point", "mood", "text[]", "int4[]", "bool[]", "numeric[]", "jsonb[]", "date[]",
  "timestamptz[]", "name[]", "mood[]",
];

class Money {
  readonly cents = 150;

  toString(): string {
    return "1.50";
  }
}

const AT = new Date("2026-03-01T20:30:00.123Z");

// deno-fmt-ignore
export const VALUES: readonly unknown[] = [
  null, undefined, true, false, 0, 1, -7, 1.5, NaN, 2n ** 53n + 1n, "", "ok", "1", "7", "true", "false", "yes", "null", 'a"b\\c',
  '{"a":1}', "{1,2}", "(1,2)", "10:00", "1 day", "\\x00ff", "6ba7b810-9dad-11d1-80b4-00c04fd430c8", "2026-03-01", "2026-03-01 10:00",
  "2026-03-01T10:00:00", "2026-03-01T23:30:00-05:00", "2026-03-01 10:00:00.123456+00", AT.toISOString(), "March 1, 2026", AT,
  AT.getTime(), Buffer.from("7"), new Uint8Array([0, 255]), {}, { a: [1, { b_c: null }], at: AT }, new Money(), [], [1, 2], ["ok", "sad"],
  ["2026-03-01 10:00"], ["true"], [[1], [2]], [{ a: 1 }],
];

/** The text of a template, for types, which cannot be parameters. */
export function template(...parts: string[]): TemplateStringsArray {
  return Object.assign(parts, { raw: parts });
}

/** Shows classes and `undefined`, which `toEqual` ignores. */
export function shown(value: unknown): string {
  return inspect(value, { depth: 9, breakLength: Infinity, sorted: true });
}

/** An error of the server with all its fields, but for where the server has noticed it, and a name of postgres.js 4. */
export function serverError(error: Error): object {
  const { routine: _r, file: _f, line: _l, where: _w, data_type_name: _d, ...fields } = Object
    .fromEntries(
      Object.entries(error),
    );
  return { ...fields, message: error.message };
}

// oxlint-disable-next-line typescript/no-explicit-any -- tests read any field
export function failureOf(work: PromiseLike<unknown>): PromiseLike<any> {
  return work.then(() => expect.unreachable(), (error: unknown) => error);
}

/** An error and the chain of its causes. */
export function causesOf(error: unknown): (Error & { readonly code?: unknown })[] {
  return error instanceof Error ? [error, ...causesOf(error.cause)] : [];
}

export function codesOf(error: unknown): unknown[] {
  return causesOf(error).map(({ code }) => code);
}
