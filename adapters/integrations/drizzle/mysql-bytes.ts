/**
 * Reads MySQL's byte strings as Drizzle does over mysql2. Drizzle declares `binary` and `varbinary` as strings, and over
 * PlanetScale's driver it turns every byte into the digit 0 or 1.
 *
 * @module
 */

import { quietly } from "../../../src/model/quietly.ts";
import { textOfBytes } from "../../shared/postgres/types/value-text.ts";
import { bufferOf } from "../../shared/web/buffer.ts";
import { type Selected, withMember } from "./columns-v0.ts";

/** How MySQL writes bytes in JSON, in which related rows arrive. The number is that of the column's type. */
const IN_JSON = /^base64:type\d+:/;

/** Returns UTF-8 as a string. Other bytes stay bytes, because no string would be saved back as them. */
export function textOrBytes(value: unknown): unknown {
  const bytes = typeof value === "string" ? quietly(() => bytesInJson(value)) : value;
  if (!(bytes instanceof Uint8Array)) return value;
  return quietly(() => textOfBytes(bytes)) ?? bufferOf(bytes);
}

function bytesInJson(text: string): Uint8Array | undefined {
  if (!IN_JSON.test(text)) return undefined;
  return Uint8Array.from(atob(text.replace(IN_JSON, "")), (byte) => byte.charCodeAt(0));
}

/** Gives that decoder to a column of Drizzle 0.x, and to an expression that has the decoder of such a column. */
export function withBytesDecoder(field: Selected): Selected {
  const { columnType, decoder, sql } = field;
  if (columnType === "MySqlBinary" || columnType === "MySqlVarBinary") {
    return withMember(field, "mapFromDriverValue", textOrBytes);
  }
  if (decoder) return withMember(field, "decoder", withBytesDecoder(decoder));
  return sql ? withMember(field, "sql", withBytesDecoder(sql)) : field;
}

/** The `fromDriver` of a custom type is usually written for mysql2, and calls a method such as `toString("hex")`. */
export function withBuffers(row: readonly unknown[]): readonly unknown[] {
  if (!row.some((value) => value instanceof Uint8Array)) return row;
  return row.map((value) => value instanceof Uint8Array ? bufferOf(value) : value);
}
