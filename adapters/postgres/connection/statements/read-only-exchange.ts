/**
 * One round trip of a read-only transaction (`read-only-run.ts`): picks the statement's answer from among those of the
 * commands around it, and keeps no rows beyond the limits.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Failure, FailurePhase } from "../../../../src/model/failure.ts";
import type { LimitedRead } from "../../../../src/model/limited-read.ts";
import type { Row } from "../../../../src/model/result.ts";
import type { ServerFields } from "../../protocol/error-fields.ts";
import { lineFailure } from "../../protocol/failure.ts";
import { FRAME, readTag } from "../../protocol/frames.ts";
import { type Reading, readKept, readShape, takeRow, unreadable } from "./read-rows.ts";
import type { Exchange, Line } from "./exchange.ts";
import { readTypes } from "./prepared-run.ts";
import type { PreparedStatement } from "./prepared-statement.ts";

/** Ends the answer of an Execute that has reached its row limit (s). */
const PORTAL_SUSPENDED = 115;
/** So much of a result that is too large is read and dropped. Beyond it a new connection costs less (our choice). */
const MAX_DISCARDED_BYTES = 4_194_304;

/** The connection, as far as this exchange uses it. */
export interface ReadOnlyLine extends Line {
  readonly inTransaction: boolean;
  destroy(): void;
}

/** What the server answered up to its ReadyForQuery. */
export class ReadOnlyExchange implements Exchange {
  /** Resolves also after an error of the server's; rejects if the connection is lost. */
  readonly done: Promise<void>;
  reject!: (failure: Failure) => void;
  #resolve!: () => void;
  plan: PreparedStatement;
  readonly rows: Row[] = [];
  tag = "";
  isDescribed = false;
  isBound = false;
  /** No statement was pipelined behind it. */
  isLast = true;
  exceeded: "rows" | "bytes" | undefined;
  error: ServerFields | undefined;
  readonly #line: ReadOnlyLine;
  readonly #reading: Reading;
  readonly #read: LimitedRead;
  /** The command that is being answered. 0: the statement; before it comes BEGIN, unless that was sent earlier. */
  #command: number;
  #bytes = 0;
  #discarded = 0;

  constructor(line: ReadOnlyLine, reading: Reading, plan: PreparedStatement, read: LimitedRead) {
    this.#line = line;
    this.#reading = reading;
    this.#read = read;
    this.#command = line.inTransaction ? 0 : -1;
    this.plan = plan;
    this.done = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.reject = reject;
    });
  }

  get phase(): FailurePhase {
    return this.#command < 0 ? "sent" : "answering";
  }

  frame(bytes: Buffer, at: number, end: number): void {
    switch (bytes[at] ?? 0) {
      case FRAME.dataRow:
        if (this.#command === 0) this.#row(bytes, at, end);
        return;
      case FRAME.commandComplete:
        if (this.#command++ === 0) this.tag = readTag(bytes, at, end);
        return;
      case FRAME.emptyQuery:
      case PORTAL_SUSPENDED:
        this.#command++;
        return;
      case FRAME.bindComplete:
        this.isBound = this.#command >= 0;
        return;
      case FRAME.parseComplete:
      case FRAME.closeComplete:
        return;
      case FRAME.parameterDescription:
        this.plan = { ...this.plan, types: readTypes(bytes, at) };
        return;
      case FRAME.noData:
        this.isDescribed = true;
        return;
      case FRAME.rowDescription:
        this.isDescribed = true;
        this.plan = { ...this.plan, ...readShape(bytes, at, this.#reading) };
        return;
      case FRAME.readyForQuery:
        this.isLast = !this.#line.hasFollowers;
        this.#line.finish();
        return this.#resolve();
      default:
        this.#line.die(lineFailure("PROTOCOL", this.phase));
    }
  }

  refused(fields: ServerFields): void {
    this.error = fields;
  }

  batch(): void {}

  #row(bytes: Buffer, at: number, end: number): void {
    if (this.exceeded !== undefined) return this.#discard(end - at);
    const { raw, maxRows, maxBytes, sizeOf } = this.#read;
    try {
      const row = takeRow(this.plan, { bytes, at, end }, this.#reading, raw);
      const isParsed = raw || this.plan.newTypes === undefined;
      this.#bytes += sizeOf(isParsed ? row : readKept(this.plan, row, this.#reading));
      if (this.rows.push(row) > maxRows) this.exceeded = "rows";
      else if (this.#bytes > maxBytes) this.exceeded = "bytes";
    } catch (error) {
      this.#line.die(unreadable(error));
    }
  }

  #discard(length: number): void {
    this.#discarded += length;
    if (this.#discarded <= MAX_DISCARDED_BYTES) return;
    // Resolved first: the end of this connection is no failure of the endpoint.
    this.#resolve();
    this.#line.destroy();
  }
}
