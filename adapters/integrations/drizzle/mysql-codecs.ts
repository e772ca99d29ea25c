/**
 * MySQL codecs for Drizzle 1.x. A codec converts a driver's value to the JavaScript type of a Drizzle column. These
 * codecs produce the same values as `drizzle-orm/planetscale-serverless`.
 *
 * @module
 */

import { exportOf } from "./release.ts";

type MySqlConverter = (value: never) => unknown;

/** Parses a DATETIME as UTC, the time zone of PlanetScale's servers. */
const parseUtcDateTime = (text: string): Date => new Date(`${text.replace(" ", "T")}Z`);

/** Drizzle represents `binary` and `varbinary` values as strings of the digits 0 and 1. */
const digitsOf = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte === 0x31 ? "1" : "0").join("");

const textOf = (bytes: Uint8Array): string =>
  new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);

/** Converts the bytes to a `Buffer` if the runtime has that class. */
function bufferOf(bytes: Uint8Array): Uint8Array {
  const runtime: { readonly Buffer?: { from(bytes: Uint8Array): Uint8Array } } = globalThis;
  return runtime.Buffer?.from(bytes) ?? bytes;
}

/** Builds the codec table. `core` must be the module `drizzle-orm/mysql-core` of Drizzle 1.x. */
export function mysqlCodecs(core: object): unknown {
  const converters: Record<string, MySqlConverter> = {
    "bigint": BigInt,
    "bigint:number": Number,
    "serial": Number,
    "decimal:bigint": BigInt,
    "decimal:number": Number,
    "boolean": (value: number) => value === 1,
    "date": (text: string) => new Date(text),
    "datetime": parseUtcDateTime,
    "timestamp": (text: string) => new Date(`${text}+0000`),
    "binary": digitsOf,
    "varbinary": digitsOf,
  };
  for (const size of ["tiny", "", "medium", "long"]) {
    converters[`${size}blob`] = textOf;
    converters[`${size}blob:buffer`] = bufferOf;
  }
  const refine = exportOf(core, "refineGenericMySqlCodecs") as (codecs: object) => unknown;
  return refine(
    Object.fromEntries(
      Object.entries(converters).map(([type, normalize]) => [type, { normalize }]),
    ),
  );
}
