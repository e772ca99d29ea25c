/**
 * MySQL codecs for Drizzle 1.x. A codec converts a driver's value to the JavaScript type of a Drizzle column. These
 * codecs produce the same values as `drizzle-orm/planetscale-serverless`, except for byte strings (`mysql-bytes.ts`).
 *
 * @module
 */

import { type SQL, sql, type SQLWrapper } from "drizzle-orm";
import { textOrBytes } from "./mysql-bytes.ts";
import { exportOf } from "./release.ts";

type MySqlConverter = (value: never) => unknown;

/** Parses a DATETIME as UTC, the time zone of PlanetScale's servers. */
const parseUtcDateTime = (text: string): Date => new Date(`${text.replace(" ", "T")}Z`);

/** In a related row Drizzle would cast the bytes to text, which drops or changes those that are not ASCII. */
const BYTE_STRING = {
  normalize: textOrBytes,
  castInJson: (column: SQLWrapper): SQL => sql`concat('base64:type15:', to_base64(${column}))`,
  normalizeInJson: textOrBytes,
};

const BYTE_STRINGS = ["binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob"];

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
  };
  const refine = exportOf(core, "refineGenericMySqlCodecs") as (codecs: object) => unknown;
  return refine(Object.fromEntries([
    ...Object.entries(converters).map(([type, normalize]) => [type, { normalize }]),
    ...BYTE_STRINGS.map((type) => [type, BYTE_STRING]),
  ]) as object);
}
