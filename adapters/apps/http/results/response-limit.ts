/**
 * Keeps the results of one request within `maxRows` and `maxResultBytes`. Each row becomes JSON as it arrives, and rows
 * beyond the limits are discarded unread. Statements run as they would without a limit, in the same round trips.
 *
 * @module
 */

import { type Executed, type Field, type Result, type Row, UsageError } from "../../../../mod.ts";
import { Failure } from "../../../../src/model/failure.ts";
import {
  type ResultLimit,
  type RowFilter,
  TOO_MANY_BYTES,
  TOO_MANY_ROWS,
  UnreadValue,
} from "../../../../src/model/result-limit.ts";
import { type HttpApiLimits, LIMIT_TABLE } from "../limits/table.ts";
import { Refusal } from "../refusal.ts";
import { rowText } from "../json.ts";
import { BufferFull, CHUNK_BYTES, JsonBuffer } from "./json-buffer.ts";
import { writeRow } from "./large-values.ts";

/** The JSON of a route. `index` is that of the statement in its request. */
export interface ResultFormat {
  /** The result without its rows. */
  head(result: Result<unknown>, index: number): object;
  rowWriter(fields: readonly Field[], index: number): typeof writeRow;
}

/** How the statements of a request run. */
export interface LimitTerms extends Pick<ResultLimit, "values"> {
  readonly format?: ResultFormat | undefined;
  /** Their transaction is read-only, so the server need not run them to their end. */
  readonly isReadOnly?: boolean;
  /** The limits apply to each row by itself. */
  readonly isStream?: boolean;
  /** What to report of a statement that is cancelled or rolled back. `undefined`: it has to run to its end. */
  readonly ifCancelled: () => Executed | undefined;
}

const OWN_FORMAT: ResultFormat = {
  head: (result) => ({ ...result, rows: undefined }),
  rowWriter: () => writeRow,
};

/** Once so much of a refused result has been discarded, it is cheaper to cancel and reconnect (our choice). */
const MAX_DISCARDED_BYTES = 4_194_304;
/** Later rows of a result wait outside the heap, which concurrent requests share (our choice). */
const MAX_HEAP_LENGTH = 1_048_576;
/** The limit counts UTF-16 code units, each of which is up to three bytes of UTF-8. */
const BYTES_PER_UNIT = 3;
/** For what is on the wire but not in the rows' JSON: lengths, white space, descriptions of columns (our choice). */
const SPARE_BYTES = 1_048_576;

/** The limit of one request. */
export class ResponseLimit implements ResultLimit {
  readonly values: ResultLimit["values"];
  readonly maxRowBytes: number;
  readonly maxFetchRows: number;
  readonly maxRows: number;
  readonly #limits: Pick<HttpApiLimits, "maxRows" | "maxResultBytes">;
  readonly #terms: LimitTerms;
  readonly #format: ResultFormat;
  /** The most that an idempotency key stores, if there is one. */
  #maxStored: number | undefined;
  /** The results that were counted so far, and their total. */
  #counted: { readonly given: unknown; readonly rows: readonly JsonBuffer[] }[] = [];
  #rows = 0;
  #length = 0;

  constructor(limits: Pick<HttpApiLimits, "maxRows" | "maxResultBytes">, terms: LimitTerms) {
    this.#limits = limits;
    this.#terms = terms;
    this.values = terms.values;
    this.#format = terms.format ?? OWN_FORMAT;
    this.maxRowBytes = limits.maxResultBytes * (terms.isStream ? 1 : BYTES_PER_UNIT) + SPARE_BYTES;
    this.maxRows = limits.maxRows;
    // One more row shows that the limit is exceeded.
    this.maxFetchRows = terms.isReadOnly === true ? limits.maxRows + 1 : 0;
  }

  /** A call's options with this limit. */
  on<O extends object>(options: O, index = 0): O {
    return Object.defineProperty({ ...options }, "limit", { value: this.at(index) });
  }

  at(index: number): ResultLimit {
    if (index === 0 || this.#format === OWN_FORMAT) return this;
    const rowWriter: ResultFormat["rowWriter"] = (fields) => this.#format.rowWriter(fields, index);
    const limit = new ResponseLimit(this.#limits, {
      ...this.#terms,
      format: { ...this.#format, rowWriter },
    });
    limit.#maxStored = this.#maxStored;
    return limit;
  }

  open(fields: readonly Field[]): RowFilter {
    const { maxRows, maxResultBytes } = this.#limits;
    const write = this.#format.rowWriter(fields, 0);
    let rows = 0, length = 0, discarded = 0;
    let excess: Row | undefined;
    return (bytes, decode) => {
      if (this.#terms.isStream === true) rows = length = 0;
      const wasWithin = excess === undefined;
      if (++rows > maxRows) excess ??= TOO_MANY_ROWS;
      const json = excess === undefined && bytes <= this.maxRowBytes &&
        encode(decode(bytes > CHUNK_BYTES), write, maxResultBytes - length);
      if (json) {
        length += json.length;
        if (length > MAX_HEAP_LENGTH) json.flush();
        return length <= (this.#maxStored ?? -1) ? decode(false) : json as unknown as Row;
      }
      excess ??= TOO_MANY_BYTES;
      if (this.#terms.isStream === true) return excess;
      discarded += bytes;
      if (discarded > MAX_DISCARDED_BYTES) {
        const executed = this.#maxStored === undefined ? this.#terms.ifCancelled() : "no";
        if (executed !== undefined) throw this.refuse(executed, excess);
        discarded = -Infinity;
      }
      return wasWithin ? excess : undefined;
    };
  }

  refuse(executed: Executed, excess: Row = TOO_MANY_BYTES): Failure {
    const passOn = tooLarge(excess, executed);
    return new Failure({
      origin: "client",
      phase: "answering",
      code: "CONNECTION_DESTROYED",
      message: passOn.message,
      connection: "broken",
      judged: { kind: "statement", scope: "statement", executed },
      passOn,
    });
  }

  store(maxLength: number): (result: Result<unknown>) => void {
    this.#maxStored = maxLength;
    return (result) => void this.rowsOf(result, 0, "no");
  }

  /** Counts a result of a transaction, which is rolled back if this throws. A retry starts again at index 0. */
  readonly onResult = (result: Result<unknown>, index: number): void => {
    this.rowsOf(result, index, this.#terms.ifCancelled() ?? "unknown");
  };

  /** Counts a result, and returns its rows. Throws a `Refusal` with `executed` if the total exceeds the limits. */
  rowsOf(
    { rows: given, fields, recovered }: Result<unknown>,
    index: number,
    executed: Executed,
  ): readonly JsonBuffer[] {
    const counted = this.#counted[index];
    if (counted?.given === given) return counted.rows;
    const last = given.at(-1);
    if (last === TOO_MANY_ROWS || last === TOO_MANY_BYTES) throw tooLarge(last as Row, executed);
    const count = this.counter(fields, index, executed);
    const rows = given.map(count);
    if (this.#length > (this.#maxStored ?? Infinity) && recovered !== true) {
      throw new UsageError(
        `A result is kept with its idempotency key: at most ${this.#maxStored} characters of it, and this is ` +
          "longer. Nothing was committed",
      );
    }
    this.#counted[index] = { given, rows };
    return rows;
  }

  /** As `rowsOf`, for one row at a time. */
  counter(
    fields: readonly Field[],
    index: number,
    executed: Executed,
  ): (row: unknown) => JsonBuffer {
    const { maxRows, maxResultBytes } = this.#limits;
    const write = this.#format.rowWriter(fields, index);
    if (index === 0) {
      this.#counted = [];
      this.#rows = this.#length = 0;
    }
    return (row) => {
      if (this.#terms.isStream === true) this.#rows = this.#length = 0;
      if (++this.#rows > maxRows || row === TOO_MANY_ROWS) throw tooLarge(TOO_MANY_ROWS, executed);
      const json = row !== TOO_MANY_BYTES && encode(row, write, maxResultBytes - this.#length);
      if (!json || (this.#length += json.length) > maxResultBytes) {
        throw tooLarge(TOO_MANY_BYTES, executed);
      }
      return json;
    };
  }

  /** The response for one result, or `{"results":[…]}` for a list. Their statements have taken effect. */
  body(results: Result<unknown> | readonly Result<unknown>[]): JsonBuffer {
    const isOne = "rows" in results;
    const out = new JsonBuffer().write(isOne ? "" : '{"results":[');
    // Rows that came from a stream are counted again, and so all others have to be.
    if (!isOne && results.some(({ rows }, at) => this.#counted[at]?.given !== rows)) {
      this.#counted = [];
    }
    // A thousand statements without a row can still describe a million columns.
    let room = Math.max(this.#limits.maxResultBytes, LIMIT_TABLE.maxResultBytes.default);
    for (const [index, result] of (isOne ? [results] : results).entries()) {
      const rows = this.rowsOf(result, index, "yes");
      const head = rowText(this.#format.head(result, index)).slice(0, -1);
      room -= head.length;
      if (room < 0) throw tooLarge(TOO_MANY_BYTES, "yes");
      out.write(`${index > 0 ? "," : ""}${head},"rows":[`);
      for (const [at, row] of rows.entries()) out.write(at > 0 ? "," : "").append(row);
      out.write("]}");
    }
    return out.write(isOne ? "" : "]}");
  }
}

/** A row's JSON, or `false` if it is longer than `maxLength`. */
function encode(row: unknown, write: typeof writeRow, maxLength: number): JsonBuffer | false {
  if (row instanceof JsonBuffer) return row;
  const json = new JsonBuffer(maxLength);
  try {
    write(json, row);
  } catch (error) {
    if (error instanceof BufferFull) return false;
    throw error;
  }
  const id = (row as Row | undefined)?.["id"];
  if (typeof id !== "object") json.id = id;
  else if (id instanceof UnreadValue && id.bytes.length < CHUNK_BYTES) {
    json.id = id.form.parse(new TextDecoder().decode(id.bytes));
  }
  return json;
}

/** A write may be committed although its result is too large, and `executed` tells the caller not to repeat it. */
function tooLarge(excess: Row, executed: Executed): Refusal {
  const of = excess === TOO_MANY_ROWS ? "rows" : "bytes";
  return new Refusal(
    "TOO_LARGE",
    `The result has more ${of} than the limit allows: select less data, for example with LIMIT`,
    { executed },
  );
}
