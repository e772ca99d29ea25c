/**
 * A statement is parsed and described in the same message in which it runs.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Parsers } from "../../types/array-types.ts";
import type { StatementColumn } from "./prepared-statement.ts";

/** Parse, and Describe of the statement: what goes before its Bind. */
export function encodeParse(name: string, text: string, declared: readonly number[]): Buffer {
  const types = Buffer.alloc(2 + 4 * declared.length);
  types.writeUInt16BE(declared.length, 0);
  declared.forEach((type, i) => types.writeUInt32BE(type, 2 + 4 * i));
  const parse = Buffer.concat([Buffer.from(`${name}\0${text}\0`), types]);
  return Buffer.concat([
    head("P", parse.length),
    parse,
    head("D", name.length + 2),
    Buffer.from(`S${name}\0`),
  ]);
}

/** Tells the server to forget a prepared statement. */
export function encodeClose(name: string): Buffer {
  return Buffer.concat([head("C", name.length + 2), Buffer.from(`S${name}\0`)]);
}

function head(type: "P" | "D" | "C", bodyLength: number): Buffer {
  const bytes = Buffer.alloc(5);
  bytes.write(type, 0, "latin1");
  bytes.writeUInt32BE(4 + bodyLength, 1);
  return bytes;
}

/** The columns in the RowDescription at `at`. */
export function readColumns(bytes: Buffer, at: number, parsers: Parsers): StatementColumn[] {
  const count = bytes.readUInt16BE(at + 5);
  const columns: StatementColumn[] = [];
  let from = at + 7;
  for (let i = 0; i < count; i++) {
    const end = bytes.indexOf(0, from);
    const name = bytes.toString("utf8", from, end);
    const table = bytes.readUInt32BE(end + 1);
    const number = bytes.readUInt16BE(end + 5);
    const type = bytes.readUInt32BE(end + 7);
    // What follows is the format.
    const size = bytes.readInt16BE(end + 11);
    const modifier = bytes.readInt32BE(end + 13);
    columns.push({ name, type, parser: parsers[type], table, number, size, modifier });
    from = end + 19;
  }
  return columns;
}
