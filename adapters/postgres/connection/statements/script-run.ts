/**
 * The run of a script: one simple query message, in which every statement has an answer of its own. postgres.js mixes
 * up their counts and rows, so the frames are read here.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Failure, FailurePhase } from "../../../../src/model/failure.ts";
import type { Answer } from "../../../../src/model/result.ts";
import { copyRefused, lineFailure, serverFailure } from "../../protocol/failure.ts";
import type { ServerFields } from "../../protocol/error-fields.ts";
import type { Exchange, Line } from "./exchange.ts";
import { FRAME } from "../../protocol/frames.ts";
import type { Reading } from "./read-rows.ts";
import { Results } from "./results.ts";

/** How the caller is told. */
export interface ScriptSettle {
  readonly resolve: (answers: readonly Answer[]) => void;
  readonly reject: (failure: Failure) => void;
}

/** One run of a script. */
export class ScriptRun implements Exchange {
  readonly reject: (failure: Failure) => void;
  readonly #line: Line;
  readonly #settle: ScriptSettle;
  readonly #reading: Reading;
  readonly #results: Results;
  #error: ServerFields | undefined;

  constructor(line: Line, settle: ScriptSettle, reading: Reading, raw: boolean) {
    this.reject = settle.reject;
    this.#line = line;
    this.#settle = settle;
    this.#reading = reading;
    this.#results = new Results(line, reading, raw);
  }

  get phase(): FailurePhase {
    return this.#results.isEmpty && this.#error === undefined ? "sent" : "answering";
  }

  frame(bytes: Buffer, at: number, end: number): void {
    if (this.#results.frame(bytes, at, end)) return;
    switch (bytes[at] ?? 0) {
      case FRAME.readyForQuery:
        return this.#ready();
      case FRAME.copyIn:
      case FRAME.copyOut:
      case FRAME.copyBoth:
        return this.#line.die(copyRefused(bytes[at] === FRAME.copyIn ? "from" : "to"));
      default:
        this.#line.die(lineFailure("PROTOCOL", this.phase));
    }
  }

  refused(fields: ServerFields): void {
    this.#error = fields;
  }

  batch(): void {}

  #ready(): void {
    this.#line.finish();
    this.#reading.line.answered(this.#error !== undefined);
    if (this.#error === undefined) this.#results.settle(this.#settle);
    else this.reject(serverFailure(this.#error, "answering"));
  }
}

/** The message itself (PostgreSQL manual, "Query"). */
export function encodeScript(text: string): Buffer {
  const length = Buffer.byteLength(text);
  const bytes = Buffer.allocUnsafe(length + 6);
  bytes[0] = 81; // Q
  bytes.writeUInt32BE(length + 5, 1);
  bytes.write(text, 5, "utf8");
  bytes[length + 5] = 0;
  return bytes;
}
