/**
 * `sql.options.parsers` and `sql.options.serializers`, into which Drizzle puts functions of its own. They apply to each
 * statement of one tag, and not to its client. So tags still share connections, although Drizzle makes new functions for
 * each, and the application's own client stays as it is.
 *
 * @module
 */

import { UsageError } from "../../../../../mod.ts";
import { lazy } from "../../../../../src/model/lazy.ts";
import type { Field, ValueFormat } from "../../../../../src/model/result.ts";
import { kindOf } from "../../../../../src/model/values/parameter-rule.ts";
import { readArray } from "../../../../shared/postgres/types/arrays.ts";
import { BUILT_IN } from "../../../../shared/postgres/types/codecs.ts";
import type { Transform } from "../../../../shared/postgres/types/transform.ts";
import { isJson } from "../../../../shared/postgres/types/type-oids.ts";
import type { Column, PostgresType } from "../types.ts";

type Parser = (text: string) => unknown;
type Serializer = (value: unknown) => unknown;

/** Functions by type OID. Those that a program has set are own properties; it may wrap an inherited one. */
export interface Converters {
  readonly parsers: Record<number, Parser | undefined>;
  readonly serializers: Record<number, Serializer | undefined>;
}

/** What decides how a tag reads a column. */
interface Reading extends Converters {
  readonly options: { readonly fetch_types?: boolean | undefined };
  readonly customTypes: ReadonlyMap<number, PostgresType>;
  readonly column?: ((name: string) => string) | undefined;
  readonly ownParsers?: OwnParsers | undefined;
}

/** The argument of `.parsers()`: parsers by type OID, or a function that picks one for a column. `null`: the text. */
export type OwnParsers =
  | Readonly<Record<number, Parser | null | undefined>>
  | ((column: Column & { readonly parser: Parser }, at: number) => Parser | null | undefined);

/** For `.parsers()` of postgres.js 4. They do not apply to raw rows, nor to the elements of an array. */
export function withParsers<Config extends Reading>(
  config: Config,
  parsers: OwnParsers | null | undefined,
): Config {
  return { ...config, ownParsers: parsers || undefined };
}

/** For `.transform(false)` of postgres.js 4. Names and values that are sent are still converted. */
export function withoutTransform<Config extends Transform>(config: Config): Config {
  return { ...config, column: undefined, value: undefined, row: undefined };
}

const builtIn = /* @__PURE__ */ lazy((): Converters => ({
  parsers: Object.fromEntries([...BUILT_IN].map(([type, one]) => [type, one.decodeText])),
  serializers: Object.fromEntries([...BUILT_IN].map(([type, one]) => [type, one.encode])),
}));

/** `given` has converters if it is a copy of another tag's `options`. */
export function convertersOf(given: object, customTypes: Reading["customTypes"]): Converters {
  const over = <Kind extends keyof Converters>(
    kind: Kind,
    name: "parse" | "serialize",
  ): Converters[Kind] => {
    const custom = [...customTypes].filter(([, one]) => one[name] !== undefined).map((
      [type, one],
    ) => [type, one[name]]);
    const usual = builtIn()[kind];
    const inherited = custom.length > 0
      ? { ...usual, ...Object.fromEntries(custom) as object }
      : usual;
    return Object.assign(
      Object.create(inherited) as Converters[Kind],
      Reflect.get(given, kind) as object,
    );
  };
  return { parsers: over("parsers", "parse"), serializers: over("serializers", "serialize") };
}

/** The function that the program has set for a type, if any. */
export function ownFor<Convert>(all: Record<number, Convert>, type: number): Convert | undefined {
  return Object.hasOwn(all, type) ? all[type] : undefined;
}

/** Calls a serializer that the program has set. postgres.js fails for all but a string. */
export function serialized(serialize: Serializer, value: unknown, type: number): string {
  const text = serialize(value);
  if (typeof text === "string") return text;
  if (typeof text === "number") return String(text);
  throw new UsageError(
    `sql.options.serializers[${type}] has returned no string for a parameter (${
      kindOf(text)
    }). Drizzle sets one that ` +
      "converts nothing: in its sql`…` pass date.toISOString() or JSON.stringify(value)",
  );
}

/** The parser of a column, as `columns[i].parser` of postgres.js. `undefined`: the value is the text. */
export function parserOf(field: Field, reading: Reading): Parser | undefined {
  return replacedParser(field, reading) ?? field.decoding?.().parse;
}

/** `undefined`: holdfast's driver reads the column as postgres.js would. */
function replacedParser(
  field: Field,
  { parsers, options, customTypes }: Reading,
): Parser | undefined {
  const own = ownFor(parsers, field.type);
  if (own || customTypes.has(field.type) || isJson(field.type)) return own;
  const { element, delimiter } = field.decoding?.() ?? {};
  if (element === undefined) return undefined;
  // Without `fetch_types`, postgres.js knows no array types, and returns their texts.
  if (!options.fetch_types) return String;
  const ofElement = ownFor(parsers, element);
  return ofElement && ((text) => readArray(text, ofElement, delimiter));
}

/** As `replacedParser`, with the statement's own parsers. */
function pickedParser(field: Field, at: number, reading: Reading): Parser | undefined {
  const { ownParsers: own, column } = reading, { name, type, origin } = field;
  const usual = replacedParser(field, reading);
  if (typeof own !== "function") return own && type in own ? own[type] || String : usual;
  const parser = parserOf(field, reading) ?? String;
  const picked = own({
    name: column ? column(name) : name,
    type,
    table: origin?.table ?? 0,
    number: origin?.column ?? 0,
    parser,
  }, at);
  return picked === parser ? usual : picked || String;
}

/** Whether a column may need another parser than the driver's. */
export function replacesParsers({ parsers, options, ownParsers }: Reading): boolean {
  return ownParsers !== undefined || !options.fetch_types || Object.keys(parsers).length > 0;
}

/** Reads those columns again from their texts. The rows have to be lists. */
export function rowCorrection(reading: Reading): NonNullable<ValueFormat["correct"]> {
  let described: readonly Field[] | undefined, replaced: [number, Parser][] = [];
  return (row, fields, textAt) => {
    if (fields !== described) {
      described = fields;
      replaced = fields.flatMap((field, at) => {
        const parse = pickedParser(field, at, reading);
        return parse ? [[at, parse]] : [];
      });
    }
    for (const [at, parse] of replaced) {
      const text = textAt(at);
      if (typeof text === "string") row[at] = parse(text);
    }
    return row;
  };
}
