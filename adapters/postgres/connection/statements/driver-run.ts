/**
 * The run of a statement by postgres.js. It is over when both have come: postgres.js's word, and the
 * server's "ready", without which the next statement would read the rest of this one's answer.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Failure, FailurePhase } from "../../../../src/model/failure.ts";
import type { Answer } from "../../../../src/model/result.ts";
import type { DriverResult } from "../driver.ts";
import type { Exchange, Line, Settle } from "./exchange.ts";
import { copyRefused, driverFailure } from "../../protocol/failure.ts";
import { FRAME } from "../../protocol/frames.ts";
import type { Reading, Shape } from "./read-rows.ts";
import { Results } from "./results.ts";

/** What the run needs of postgres.js. */
export interface Delivery {
  deliver(bytes: Buffer): void;
}

/** What there is to know about the run. */
export interface DriverRunOptions {
  readonly reading: Reading;
  /** Rows are wanted as texts. */
  readonly raw: boolean;
  /** Hears of the statement: the parameters' types as postgres.js tells them, and its columns. */
  readonly learn: (types: unknown, columns: Shape) => void;
}

/** One run by postgres.js. */
export class DriverRun implements Exchange {
  readonly resolve: (answer: Answer) => void;
  readonly reject: (failure: Failure) => void;
  readonly #line: Line;
  readonly #driver: Delivery;
  readonly #manner: DriverRunOptions;
  /** postgres.js mixes up those of a script, and knows no types but PostgreSQL's own. */
  readonly #results: Results;
  #isRefused = false;
  #ready = false;
  #result: DriverResult | undefined;
  #failure: Failure | undefined;

  constructor(line: Line, driver: Delivery, settle: Settle, manner: DriverRunOptions) {
    this.resolve = settle.resolve;
    this.reject = settle.reject;
    this.#line = line;
    this.#driver = driver;
    this.#manner = manner;
    this.#results = new Results(line, manner.reading, manner.raw);
  }

  get phase(): FailurePhase {
    return this.#isAnswering ? "answering" : "sent";
  }

  /** Takes postgres.js's promise for the statement. It never settles when the line dies before. */
  follow(promise: Promise<DriverResult>): void {
    promise.then((result) => {
      this.#result = result;
      this.#settle();
    }, (error: unknown) => {
      this.#failure = driverFailure(error, this.#isAnswering);
      this.#settle();
    });
  }

  frame(bytes: Buffer, at: number, end: number): void {
    if (this.#results.frame(bytes, at, end)) return;
    switch (bytes[at] ?? 0) {
      case FRAME.readyForQuery:
        this.#ready = true;
        return;
      case FRAME.copyIn:
      case FRAME.copyOut:
      case FRAME.copyBoth:
        return this.#line.die(copyRefused(bytes[at] === FRAME.copyIn ? "from" : "to"));
      default:
    }
  }

  refused(): void {
    this.#isRefused = true;
  }

  batch(bytes: Buffer): void {
    this.#driver.deliver(bytes);
    this.#settle();
  }

  get #isAnswering(): boolean {
    return this.#isRefused || !this.#results.isEmpty;
  }

  #settle(): void {
    const failure = this.#failure;
    if (failure?.connection === "broken") return this.#line.die(failure);
    const result = this.#result;
    if (!this.#ready || (failure === undefined && result === undefined)) return;
    const late = this.#line.finish();
    this.#manner.reading.line.answered(failure !== undefined);
    if (failure !== undefined) return this.reject(failure);
    this.#results.settle({
      resolve: (answers, columns) => {
        this.#manner.learn(result?.statement?.types, columns);
        const warning = late ?? answers.findLast((answer) => answer.warning !== undefined)?.warning;
        const last = answers.at(-1) ?? NOTHING;
        this.resolve(warning === undefined ? last : { ...last, warning });
      },
      reject: this.reject,
    });
  }
}

/** Of a text without any statement. */
const NOTHING: Answer = { rows: [], fields: [], rowsAffected: 0 };
