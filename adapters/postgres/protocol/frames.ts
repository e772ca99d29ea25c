/**
 * Cuts the server's byte stream into protocol messages ("frames": one type byte, four bytes of
 * length, the rest), as PostgreSQL's manual describes them in "Frontend/Backend Protocol".
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Notification, TransactionState } from "../../../src/ports.ts";

/** The types of the server's messages we look at. */
export const FRAME = {
  authentication: 82, // R
  backendKey: 75, // K
  parameterStatus: 83, // S
  readyForQuery: 90, // Z
  errorResponse: 69, // E
  noticeResponse: 78, // N
  notification: 65, // A
  rowDescription: 84, // T
  dataRow: 68, // D
  commandComplete: 67, // C
  emptyQuery: 73, // I
  parseComplete: 49, // 1
  bindComplete: 50, // 2
  closeComplete: 51, // 3
  parameterDescription: 116, // t
  noData: 110, // n
  copyIn: 71, // G
  copyOut: 72, // H
  copyBoth: 87, // W
} as const;

/** The status in a `readyForQuery` outside a transaction (I). */
export const IDLE = 73;
/** The status in a `readyForQuery` in a transaction that an error has undone (E). */
const FAILED = 69;

/** Messages of ours that need no filling in (PostgreSQL manual, "Terminate", "Sync", "Flush"). */
export const TERMINATE: Buffer = Buffer.from([88, 0, 0, 0, 4]);
export const SYNC: Buffer = Buffer.from([83, 0, 0, 0, 4]);
export const FLUSH: Buffer = Buffer.from([72, 0, 0, 0, 4]);

/** The body of a `notification`: the process, the channel's name, the payload. */
export function readNotification(bytes: Buffer, at: number, end: number): Notification {
  const [channel = "", payload = ""] = bytes.toString("utf8", at + 9, end).split("\0");
  return { channel, payload, processId: bytes.readUInt32BE(at + 5) };
}

/** What a `readyForQuery` says of a transaction. */
export function stateIn(bytes: Buffer, at: number): TransactionState {
  const status = bytes[at + 5];
  return status === IDLE ? "idle" : status === FAILED ? "failed" : "open";
}

/** As `readInt32BE`, whose check of its argument costs more than the read. Throws beyond the end of `bytes`. */
export function int32At(bytes: Buffer, at: number): number {
  const last = bytes[at + 3];
  if (last === undefined) return bytes.readInt32BE(at);
  return (bytes[at] ?? 0) << 24 | (bytes[at + 1] ?? 0) << 16 | (bytes[at + 2] ?? 0) << 8 | last;
}

let lastTag = "";

/** The tag of a `commandComplete`. It is mostly the same as the last one, and to compare costs less than to decode. */
export function readTag(bytes: Buffer, at: number, end: number): string {
  const from = at + 5;
  let isSame = lastTag.length === end - 1 - from;
  for (let i = 0; isSame && i < lastTag.length; i++) {
    isSame = bytes[from + i] === lastTag.charCodeAt(i);
  }
  return isSame ? lastTag : lastTag = bytes.toString("latin1", from, end - 1);
}

/** Whether the `commandComplete` is of a statement that has dropped all prepared statements of the session. */
export function hasDeallocated(bytes: Buffer, at: number, end: number): boolean {
  const tag = readTag(bytes, at, end);
  return tag === "DEALLOCATE ALL" || tag === "DISCARD ALL";
}

/** Hears the frames. */
export interface FrameSink {
  /** One whole frame: `bytes[at]` is its type, its body is `bytes[at + 5 .. end]`. */
  frame(bytes: Buffer, at: number, end: number): void;
  /** After them: all the whole frames that came together, as they came. */
  batch(bytes: Buffer): void;
  /** The stream makes no sense: a length no message can have. */
  garbled(): void;
}

/** PostgreSQL itself takes and sends no message above 1 GiB (`PQ_LARGE_MESSAGE_LIMIT`, `MaxAllocSize`). */
const MAX_FRAME_BYTES = 0x40000000;

/** Keeps what belongs to a frame that has not wholly arrived. */
export class Framer {
  readonly #sink: FrameSink;
  /** The pieces of the unfinished frame; joined once, so that a large row is not copied per chunk. */
  #pieces: Buffer[] = [];
  #have = 0;
  #need = 0;
  /** How many chunks have come. */
  received = 0;

  constructor(sink: FrameSink) {
    this.#sink = sink;
  }

  push(chunk: Buffer): void {
    this.received++;
    let bytes = chunk;
    if (this.#have > 0) {
      this.#pieces.push(chunk);
      this.#have += chunk.length;
      if (this.#have < this.#need) return;
      bytes = Buffer.concat(this.#pieces, this.#have);
      this.#pieces = [];
      this.#have = 0;
    }
    const size = bytes.length;
    let at = 0;
    let need = 5;
    while (at + 5 <= size) {
      const length = int32At(bytes, at + 1);
      if (length < 4 || length > MAX_FRAME_BYTES) return this.#sink.garbled();
      const end = at + 1 + length;
      if (end > size) {
        need = end - at;
        break;
      }
      this.#sink.frame(bytes, at, end);
      at = end;
    }
    if (at > 0) this.#sink.batch(at === size ? bytes : bytes.subarray(0, at));
    if (at < size) {
      this.#pieces.push(bytes.subarray(at));
      this.#have = size - at;
      this.#need = need;
    }
  }
}
