/**
 * What the server answers to one message, statement by statement.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Failure } from "../../../../src/model/failure.ts";
import type { Answer, Row, ServerWarning } from "../../../../src/model/result.ts";
import { answerOf } from "../../protocol/answer.ts";
import type { Line } from "./exchange.ts";
import { FRAME, readTag } from "../../protocol/frames.ts";
import { readWithUnknownTypes } from "./unknown-types.ts";
import {
  NO_COLUMNS,
  type Reading,
  readShape,
  type Shape,
  takeRow,
  unreadable,
} from "./read-rows.ts";

/** What came for one statement. */
export interface Result {
  readonly shape: Shape;
  readonly rows: Row[];
  readonly tag: string;
  readonly warning: ServerWarning | undefined;
}

/** How it ends. `last` describes the last statement's columns. */
export interface ResultsSettle {
  readonly resolve: (answers: readonly Answer[], last: Shape) => void;
  readonly reject: (failure: Failure) => void;
}

/** Collects results. */
export class Results {
  readonly #line: Line;
  readonly #reading: Reading;
  /** Rows are wanted as texts. */
  readonly #raw: boolean;
  readonly #complete: Result[] = [];
  #shape: Shape = NO_COLUMNS;
  #rows: Row[] = [];

  constructor(line: Line, reading: Reading, raw: boolean) {
    this.#line = line;
    this.#reading = reading;
    this.#raw = raw;
  }

  get isEmpty(): boolean {
    return this.#complete.length === 0 && this.#rows.length === 0;
  }

  /** Takes a frame; false: it is none of a result's. */
  frame(bytes: Buffer, at: number, end: number): boolean {
    switch (bytes[at] ?? 0) {
      case FRAME.rowDescription:
        this.#shape = readShape(bytes, at, this.#reading);
        return true;
      case FRAME.dataRow:
        this.#row(bytes, at, end);
        return true;
      case FRAME.commandComplete:
        this.#end(readTag(bytes, at, end));
        return true;
      case FRAME.emptyQuery:
        this.#end("");
        return true;
      default:
        return false;
    }
  }

  /** After the last frame. */
  settle({ resolve, reject }: ResultsSettle): void {
    const done = (results: readonly Result[]): void =>
      resolve(results.map(toAnswer), results.at(-1)?.shape ?? NO_COLUMNS);
    if (this.#raw) done(this.#complete);
    else readWithUnknownTypes(this.#complete, this.#reading, { resolve: done, reject });
  }

  #row(bytes: Buffer, at: number, end: number): void {
    try {
      this.#rows.push(takeRow(this.#shape, { bytes, at, end }, this.#reading, this.#raw));
    } catch (error) {
      this.#line.die(unreadable(error));
    }
  }

  #end(tag: string): void {
    const warning = this.#line.takeWarning();
    this.#complete.push({ shape: this.#shape, rows: this.#rows, tag, warning });
    this.#shape = NO_COLUMNS;
    this.#rows = [];
  }
}

/** The answer that it comes to. */
export function toAnswer({ shape: { fields }, rows, tag, warning }: Result): Answer {
  return answerOf({ rows, fields, tag, warning });
}
