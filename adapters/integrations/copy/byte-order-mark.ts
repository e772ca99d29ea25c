/**
 * The byte order mark with which Excel and other programs begin a file. PostgreSQL would store it in the first value.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import type { DataFormat } from "./statement.ts";

/** How many bytes of the data `withoutMark` needs, unless it has fewer. */
export const HEAD_BYTES = 4;

/** The names of encodings whose bytes PostgreSQL does not convert from UTF-8 (`encnames.c`). */
const UNCONVERTED = ["utf8", "unicode", "sqlascii"];

/** The first bytes of the data without a mark of UTF-8. Throws a `UsageError` if a mark contradicts the statement. */
export function withoutMark(head: Uint8Array, { isBinary, encoding }: DataFormat): Uint8Array {
  if (isBinary) return head;
  const beginsWith = (...mark: number[]): boolean => mark.every((byte, at) => head[at] === byte);
  const isUtf8 = UNCONVERTED.includes(encoding);
  if (beginsWith(0xef, 0xbb, 0xbf)) {
    if (isUtf8) return head.subarray(3);
    throw new UsageError(
      "The data of the COPY begins with the byte order mark of UTF-8, but the statement names another encoding; " +
        "nothing was committed. Leave out the option ENCODING",
    );
  }
  // In another encoding these bytes may be letters, but no text has a zero byte.
  const mayBeMark = isUtf8 || head.subarray(0, HEAD_BYTES).includes(0);
  if (mayBeMark && (beginsWith(0xff, 0xfe) || beginsWith(0xfe, 0xff))) {
    throw new UsageError(
      "The data of the COPY begins with the byte order mark of UTF-16, which PostgreSQL cannot read; nothing was " +
        `committed. Save it as UTF-8, or decode it with new TextDecoderStream("utf-16${
          head[0] === 0xff ? "le" : "be"
        }")`,
    );
  }
  return head;
}

/** Marks the stream of `copyTo`, in which a first U+FEFF is a part of a value. Two copies of the package share it. */
export const IS_FROM_SERVER: unique symbol = Symbol.for("holdfast.copyTo");
