/**
 * PostgreSQL codecs for Drizzle 1.x. A codec converts between a driver's value and the JavaScript type of a Drizzle
 * column. These codecs produce the same values as those of `drizzle-orm/node-postgres`, which cannot be imported
 * because their module does not exist in Drizzle 0.x.
 *
 * @module
 */

import { exportOf } from "./release.ts";

type PgConverter = (value: never) => unknown;

/**
 * Converters for types whose scalars and arrays both arrive as unparsed text. Each converter is a function, or the name
 * of a function that `drizzle-orm/pg-core` exports.
 */
const FROM_TEXT: Readonly<Record<string, string | PgConverter>> = {
  "date": "textToDate",
  "timestamp": "textToDateWithTz",
  "timestamptz": "textToDate",
  "numeric:number": Number,
  "numeric:bigint": BigInt,
  "line": "parseLineABC",
  "line:tuple": "parseLineTuple",
  "vector": "parsePgVector",
  "halfvec": "parsePgVector",
};

/** Converters for types whose arrays arrive already split into elements. */
const FROM_ELEMENTS: Readonly<Record<string, PgConverter>> = {
  "bigint": BigInt,
  "bigint:number": Number,
  "bigint:string": String,
  "bigserial": BigInt,
  "bigserial:number": Number,
  "point:tuple": ({ x, y }: { readonly x: number; readonly y: number }) => [x, y],
};

/** Types whose scalars remain strings, and whose arrays arrive as an array literal that must be split. */
const STRING_TYPES: readonly string[] = [
  "bit",
  "date:string",
  "enum",
  "interval",
  "macaddr8",
  "numeric",
  "sparsevec",
  "timestamp:string",
  "timestamptz:string",
];

/** The names of Drizzle's parsers for PostGIS types. Arrays of these types are delimited by colons, not commas. */
const GEOMETRIES: Readonly<Record<string, string>> = {
  "geometry(point)": "parseGeometryXY",
  "geometry(point):tuple": "parseGeometryTuple",
};

/** Builds the codec table. `core` must be the module `drizzle-orm/pg-core` of Drizzle 1.x. */
export function pgCodecs(core: object): unknown {
  const coreFunction = (name: string) => exportOf(core, name) as (...args: unknown[]) => unknown;
  const codecs: Record<string, Record<string, unknown>> = {};
  for (const [type, convert] of Object.entries(FROM_TEXT)) {
    const normalize = typeof convert === "string" ? coreFunction(convert) : convert;
    codecs[type] = {
      normalize,
      normalizeArray: coreFunction("parsePgArrayAndNormalize")(normalize),
    };
  }
  for (const [type, normalize] of Object.entries(FROM_ELEMENTS)) {
    codecs[type] = { normalize, normalizeArray: coreFunction("arrayCompatNormalize")(normalize) };
  }
  for (const type of STRING_TYPES) {
    codecs[type] = { normalizeArray: coreFunction("parsePgArrayOfStrings") };
  }
  for (const [type, name] of Object.entries(GEOMETRIES)) {
    codecs[type] = {
      normalize: coreFunction(name),
      normalizeArray: coreFunction("parseGeometryArrayAndNormalize")(coreFunction(name)),
      normalizeParamArray: coreFunction("makeGeometryArray"),
    };
  }
  const toJson = (value: unknown): string => JSON.stringify(value);
  const jsonCodec = {
    normalizeParam: toJson,
    normalizeParamArray: coreFunction("arrayCompatNormalizeInput")(toJson, true),
  };
  const toArray = coreFunction("makePgArray");
  return coreFunction("refineGenericPgCodecs")({
    ...codecs,
    json: jsonCodec,
    jsonb: jsonCodec,
    enum: { ...codecs.enum, normalizeParamArray: (values: unknown) => toArray(values) },
    macaddr8: { ...codecs.macaddr8, castArrayInJson: coreFunction("castToTextArr") },
  });
}
