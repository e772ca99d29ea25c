/**
 * Parses the server's messages (PostgreSQL manual, "Message Formats"). A message is `bytes[at .. end]`: one byte for
 * the type, four for the length, then the body. The readers throw a `Failure` for a malformed body.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Failure } from "../../../../src/model/failure.ts";
import type { Notification, TransactionState } from "../../../../src/ports/connector.ts";
import type { BackendKey } from "./cancel-request.ts";
import { connectionFailure } from "./failure.ts";
import { MAX_TAGS } from "./limits.ts";

/** One column of a RowDescription. `table` is its table's OID, or 0; `number` is its attribute number in that table. */
export interface FieldDescription {
  readonly name: string;
  readonly table: number;
  readonly number: number;
  readonly type: number;
  readonly size: number;
  readonly modifier: number;
}

export function malformed(): Failure {
  return connectionFailure("PROTOCOL", "answering");
}

/** `readInt32BE` without the bounds check, which costs more than the read. Bytes beyond the end count as 0. */
export function int32At(bytes: Buffer, at: number): number {
  return (bytes[at] as number) << 24 | (bytes[at + 1] as number) << 16 |
    (bytes[at + 2] as number) << 8 |
    (bytes[at + 3] as number);
}

/** The count with which the body of a DataRow, RowDescription or ParameterDescription begins. */
export function countIn(bytes: Buffer, at: number, end: number): number {
  if (at + 7 > end) throw malformed();
  return int32At(bytes, at + 3) & 0xffff;
}

/** The length of the value at `at` in a DataRow; -1 for NULL. */
export function valueLengthAt(bytes: Buffer, at: number, end: number): number {
  const length = int32At(bytes, at);
  if (length < -1 || at + 4 + (length < 0 ? 0 : length) > end) throw malformed();
  return length;
}

export function readReadyForQuery(bytes: Buffer, at: number, end: number): TransactionState {
  const status = end === at + 6 ? bytes[at + 5] : undefined;
  if (status === 73) return "idle"; // I
  if (status === 84) return "open"; // T
  if (status === 69) return "failed"; // E
  throw malformed();
}

const tags: string[] = /* @__PURE__ */ Array.from({ length: MAX_TAGS }, () => "");

/** The tag of a CommandComplete. */
export function readCommandTag(bytes: Buffer, at: number, end: number): string {
  const from = at + 5, length = end - 1 - from;
  const slot = (7 * (bytes[from] ?? 0) + 3 * length + (bytes[end - 2] ?? 0)) & (MAX_TAGS - 1);
  const tag = tags[slot] ?? "";
  let isSame = tag.length === length;
  for (let i = 0; isSame && i < length; i++) isSame = bytes[from + i] === tag.charCodeAt(i);
  return isSame ? tag : tags[slot] = bytes.toString("latin1", from, end - 1);
}

export function readRowDescription(bytes: Buffer, at: number, end: number): FieldDescription[] {
  const fields: FieldDescription[] = [];
  for (let left = countIn(bytes, at, end), from = at + 7; left > 0; left--) {
    const to = bytes.indexOf(0, from);
    // The last two bytes are the format, which is text unless a binary cursor is read.
    if (to < 0 || to + 19 > end) throw malformed();
    fields.push({
      name: bytes.toString("utf8", from, to),
      table: bytes.readUInt32BE(to + 1),
      number: bytes.readUInt16BE(to + 5),
      type: bytes.readUInt32BE(to + 7),
      size: bytes.readInt16BE(to + 11),
      modifier: bytes.readInt32BE(to + 13),
    });
    from = to + 19;
  }
  return fields;
}

export function readParameterDescription(bytes: Buffer, at: number, end: number): number[] {
  const types = new Array<number>(countIn(bytes, at, end));
  if (at + 7 + 4 * types.length !== end) throw malformed();
  for (let i = 0; i < types.length; i++) types[i] = int32At(bytes, at + 7 + 4 * i) >>> 0;
  return types;
}

/** Returns `[name, value]`. */
export function readParameterStatus(bytes: Buffer, at: number, end: number): readonly string[] {
  return bytes.toString("utf8", at + 5, end).split("\0", 2);
}

export function readBackendKeyData(bytes: Buffer, at: number, end: number): BackendKey {
  if (at + 13 > end) throw malformed();
  return { pid: bytes.readUInt32BE(at + 5), secret: bytes.readUInt32BE(at + 9) };
}

export function readNotification(bytes: Buffer, at: number, end: number): Notification {
  if (at + 9 > end) throw malformed();
  const [channel = "", payload = ""] = bytes.toString("utf8", at + 9, end).split("\0", 2);
  return { channel, payload, processId: bytes.readUInt32BE(at + 5) };
}
