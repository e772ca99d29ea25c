/**
 * An insert of more values than PostgreSQL takes parameters, as one `insert … select`.
 *
 * Each column is sent as one parameter (`model/values/packed-column.ts`). `json_populate_record` gives each text to the input
 * function of its column's type, as the server does with a parameter. `unnest` cannot replace it: there are no arrays of
 * arrays.
 *
 * @module
 */

import { UsageError } from "../../errors.ts";
import { packColumn } from "../../model/values/packed-column.ts";
import { hasMethod } from "../../model/values/parameter-rule.ts";
import { tokenize } from "../lexer.ts";
import { isWord } from "../span.ts";
import { EMPTY, identifier, join, raw } from "./compose.ts";
import {
  isSqlFragment,
  MAX_PARAMS,
  render,
  type SqlFragment,
  template as sql,
} from "./fragment.ts";

interface Column {
  readonly name: SqlFragment;
  /** A NULL of the column's type. It needs no privilege on the table. */
  readonly typedNull: SqlFragment;
  readonly values: readonly unknown[];
}

/**
 * What follows `insert into table`, for values that are listed row by row. `undefined`: they cannot be packed, but may fit
 * as they are. Throws a `UsageError` if they do not.
 */
export function bulkInsert(
  textBefore: string,
  names: readonly string[],
  values: readonly unknown[],
): SqlFragment | undefined {
  const refuse = (need: string): undefined => {
    if (values.filter((value) => !isSqlFragment(value)).length <= MAX_PARAMS) return undefined;
    throw new UsageError(
      `With more than ${MAX_PARAMS} values, sql.insert needs ${need}. Nothing was sent: change that, or split the rows over the statements of a db.batch`,
    );
  };
  const table = tableOf(textBefore);
  if (table === undefined) return refuse('to follow "insert into" and the name of the table');
  const length = values.length / names.length;
  const packed: Column[] = [];
  const incomplete: SqlFragment[] = [];
  const targets: SqlFragment[] = [];
  const selected: SqlFragment[] = [];
  for (const [at, key] of names.entries()) {
    const name = identifier(key);
    const own = Array.from({ length }, (_, row) => values[row * names.length + at]);
    if (own.every(isDefault)) continue;
    if (own.some(isDefault)) incomplete.push(name);
    const filled = own.map((value) => isDefault(value) ? null : value);
    const column = { name, typedNull: sql`(null::${table}).${name}`, values: filled };
    const expression = filled.find(isSqlFragment);
    if (expression === undefined) packed.push(column);
    else if (!own.every(isSameAs(expression))) {
      return refuse(
        `the same fragment for ${JSON.stringify(key)} in every row, or in none`,
      );
    }
    targets.push(name);
    selected.push(expression ?? storedValue(column));
  }
  if (packed.length === 0) return undefined;
  // The empty column makes a connector forget the type of the parameter before it. With `null::table` in place of the row
  // of NULLs, a column that is left out would be checked against the NOT NULL of its domain.
  return sql`(${join(targets)}) select ${join(selected)}
from (select ${packColumn([])}::text) as holdfast_start,
(select ${join(packed.map(elements))}) as holdfast_sent,
lateral (select ${join(packed.map(inputJson))}) as holdfast_input,
json_populate_record(row((null::${table}).*)::${table}, to_json(holdfast_input.*)) as holdfast_row
${incomplete.length === 0 ? EMPTY : checkNoDefault(table, incomplete)}`;
}

function isDefault(value: unknown): boolean {
  return isSqlFragment(value) && value.kind === "text" && value.parts.length === 1 &&
    value.parts[0]?.trim().toLowerCase() === "default";
}

/**
 * A SELECT cannot say DEFAULT, so a missing value is sent as NULL. This fails the statement before its first row if a
 * column may have another default, as that of a view may.
 * Plain SQL has no RAISE, but an unknown setting's name is reported.
 */
function checkNoDefault(table: SqlFragment, names: readonly SqlFragment[]): SqlFragment {
  // As parameters, the names would be redacted from the error.
  const keys = join(names.map((name) => sql`0 as ${name}`));
  return sql`where (select current_setting('sql.insert of this many rows cannot use a default for only some: give every row or none a value for ' || min(attname::text))
from pg_class c join pg_attribute on attrelid = c.oid join pg_type t on t.oid = atttypid
where reltype = pg_typeof(null::${table})
and attname in (select json_object_keys(to_json(k.*)) from (select ${keys}) as k)
and (atthasdef or attidentity <> '' or typdefault is not null or relkind not in ('r', 'p'))) is null `;
}

/** The table of a text that ends in `insert into table` or `insert into table as alias`. */
function tableOf(text: string): SqlFragment | undefined {
  const { tokens } = tokenize(text, "postgres");
  const into = tokens.findLastIndex((token, at) =>
    isWord(token, "into") && isWord(tokens[at - 1], "insert")
  );
  const name = tokens.slice(into + 1, isWord(tokens.at(-2), "as") ? -2 : undefined)
    .map(({ start, end }) => text.slice(start, end));
  const isName = name.length % 2 === 1 && name.every((part, at) => at % 2 === 0 || part === ".");
  if (into < 0 || !isName) return undefined;
  // Quoted, because `position` and other keywords may name a table but not a type.
  const quoted = (part: string): string => /^\w+$/.test(part) ? `"${part.toLowerCase()}"` : part;
  return raw(name.map(quoted).join(""));
}

/** A test for whether a value is a fragment with the same text and the same parameters as this one. */
function isSameAs(expression: SqlFragment): (value: unknown) => boolean {
  const { text, params } = render(expression, "postgres");
  return (value) => {
    if (value === expression) return true;
    if (!isSqlFragment(value)) return false;
    const other = render(value, "postgres");
    return other.text === text && other.params.every((one, at) => Object.is(one, params[at]));
  };
}

/** A row for each value. The sample is never evaluated: its parameter tells the connector the column's type. */
function elements({ name, typedNull, values }: Column): SqlFragment {
  // A NUL is better refused in the sample: the error of JSON's parser would quote the values before it.
  const texts = values.filter((one) => typeof one === "string");
  const value = texts.find((text) => text.includes("\0")) ?? texts[0] ??
    values.find(takesColumnType);
  // `coalesce` gives a domain's base type, which allows NULL.
  const sample = value === undefined
    ? sql`coalesce(${typedNull}, ${null})`
    : typed(value, typedNull);
  const column = packColumn(values);
  return sql`json_array_elements(case when false then ${sample}::text else ${column}::text end::json) as ${name}`;
}

/** Booleans, bigints, dates and bytes are declared as types of their own, and postgres.js shows no codec a NULL. */
function takesColumnType(value: unknown): boolean {
  if (typeof value !== "object") return typeof value === "number";
  return value !== null && !(value instanceof Uint8Array) &&
    Object.prototype.toString.call(value) !== "[object Date]";
}

/** A parameter of exactly the column's type, also if that is a domain. For the only row, `lag` returns its default. */
function typed(value: unknown, typedNull: SqlFragment): SqlFragment {
  return sql`(select lag(${typedNull}, 1, ${value}) over ())`;
}

/**
 * A value for `json_populate_record`. A JSON column would store the text as a string, so it is parsed. An instant for a
 * column of another type is written in the session's time zone, as a cast from `timestamptz` does, except that midnight
 * in UTC is that day.
 */
function inputJson({ name, typedNull }: Column): SqlFragment {
  const type = sql`pg_typeof(coalesce(${typedNull}, null))`;
  const sent = sql`holdfast_sent.${name}`;
  return sql`case when ${type} in ('json'::regtype, 'jsonb'::regtype) then (${sent} #>> '{}')::json
when ascii(${sent}::text) <> ascii('[') then ${sent}
when ${type} = 'timestamptz'::regtype then ${sent} -> 0
when ${type} = 'date'::regtype and strpos(${sent} ->> 0, 'T00:00:00.000Z') > 0 then ${sent} -> 0
else to_json((${sent} ->> 0)::timestamptz::text) end as ${name}`;
}

/** `json_populate_record` turns JSON's null into NULL, so a value that may stand for it is also sent as a parameter. */
function storedValue({ name, typedNull, values }: Column): SqlFragment {
  const jsonNull = values.find(stringifiesAsNull) ??
    values.find((value) => typeof value === "string" && value.trim() === "null");
  if (jsonNull === undefined) return sql`holdfast_row.${name}`;
  const parameter = typed(jsonNull, typedNull);
  return sql`coalesce(holdfast_row.${name}, case when holdfast_sent.${name}::text <> 'null' then ${parameter} end)`;
}

function stringifiesAsNull(value: unknown): boolean {
  if (typeof value === "number" || value instanceof Number) return !Number.isFinite(Number(value));
  if (hasMethod(value, "toJSON")) return takesColumnType(value) && value.toJSON() === null;
  return hasMethod(value, "toPostgres") && value.toPostgres(String) === "null";
}
