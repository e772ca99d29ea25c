/**
 * Reads a JSON response under a `ResultLimit`. It is parsed as a whole, so one that is too large is refused unparsed.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import type { Row } from "../../../src/model/result.ts";
import type { Executed } from "../../../src/model/outcome.ts";
import {
  type ResultLimit,
  TOO_MANY_BYTES,
  TOO_MANY_ROWS,
} from "../../../src/model/result-limit.ts";

const QUOTE = 34, COMMA = 44, BRACKET = 91, BACKSLASH = 92;
/** Each row has one array. These are for the others, such as the rows and fields of the HTTP API's 1,000 statements. */
const SPARE_ARRAYS = 10_000;
/** What each value counts beside its text: its place in an array. */
const BYTES_PER_VALUE = 8;

/** `response.text()`, or the limit's `Failure`. `executed` is what a successful response says of its statement. */
export async function limitedText(
  response: Pick<Response, "ok" | "text"> & Partial<Pick<Response, "body">>,
  limit: ResultLimit | undefined,
  executed: Executed,
): Promise<string> {
  // The response of an application's own `fetch` may have no web stream.
  const reader = limit && (response.body as ReadableStream<Uint8Array> | null)?.getReader?.();
  if (limit === undefined || reader === undefined) return await response.text();
  const chunks: Uint8Array[] = [];
  let length = 0, values = 0, arrays = -SPARE_ARRAYS, isQuoted = false, isEscaped = false;
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    for (const byte of next.value) {
      if (byte === QUOTE && !isEscaped) isQuoted = !isQuoted;
      else if (byte === COMMA && !isQuoted) values++;
      else if (byte === BRACKET && !isQuoted) arrays++;
      isEscaped = byte === BACKSLASH && !isEscaped;
    }
    chunks.push(next.value);
    length += next.value.length;
    if (arrays > limit.maxRows || length + values * BYTES_PER_VALUE > limit.maxRowBytes) {
      reader.cancel().catch(() => {});
      throw limit.refuse(
        response.ok ? executed : "unknown",
        arrays > limit.maxRows ? TOO_MANY_ROWS : undefined,
      );
    }
  }
  const whole = new Uint8Array(length);
  let offset = 0;
  for (const chunk of chunks) {
    whole.set(chunk, offset);
    offset += chunk.length;
  }
  return new TextDecoder().decode(whole);
}

/** Reads the rows of a complete response, with a function that may apply a `RowFilter`. */
export function keptRows<T>(given: readonly T[], read: (row: T) => Row | undefined): Row[] {
  const rows: Row[] = [];
  try {
    for (const one of given) {
      const row = read(one);
      if (row !== undefined) rows.push(row);
    }
  } catch (error) {
    if ((error as Partial<Failure> | undefined)?.passOn === undefined) throw error;
    // It is too late to cancel the statement, as the limit asks.
    rows.push(TOO_MANY_BYTES);
  }
  return rows;
}
