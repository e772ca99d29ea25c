/**
 * The run of a statement that this connector sends itself, in one message: see `run-statement.ts` and `prepared-statement.ts`.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Failure, FailurePhase } from "../../../../src/model/failure.ts";
import type { Answer, Row } from "../../../../src/model/result.ts";
import {
  copyRefused,
  lineFailure,
  notRun,
  outdatedFailure,
  serverFailure,
} from "../../protocol/failure.ts";
import type { ServerFields } from "../../protocol/error-fields.ts";
import type { Exchange, Line, Settle } from "./exchange.ts";
import { FRAME, IDLE, readTag } from "../../protocol/frames.ts";
import { readWithUnknownTypes } from "./unknown-types.ts";
import type { PreparedStatement } from "./prepared-statement.ts";
import { NO_COLUMNS, type Reading, takeRow, unreadable } from "./read-rows.ts";
import { type Result, toAnswer } from "./results.ts";
import type { ShapeCache } from "./shape-cache.ts";

/** The statement as it was sent. */
export interface SentStatement {
  readonly text: string;
  readonly params: readonly unknown[];
  readonly plan: PreparedStatement;
  /** Rows are wanted as texts. */
  readonly raw: boolean;
  /** It was parsed and described in the same message. */
  readonly isParsed: boolean;
  /** The parameter types that it is parsed with. */
  readonly declared?: readonly number[];
}

/**
 * A statement that is prepared already. Not an object literal: with many in flight V8 would allocate them in the old
 * generation (pretenuring).
 */
export class PreparedCall implements SentStatement {
  readonly text: string;
  readonly params: readonly unknown[];
  readonly raw: boolean;
  readonly plan: PreparedStatement;
  readonly isParsed = false;

  constructor(text: string, params: readonly unknown[], raw: boolean, plan: PreparedStatement) {
    this.text = text;
    this.params = params;
    this.raw = raw;
    this.plan = plan;
  }
}

/** What a refusal says of what was remembered: it is outdated, it may be, or it has nothing to do with it. */
export type Doubt = "outdated" | "perhaps" | "none";

/** What a connection remembers of statements, as far as a run has to do with it. */
export interface StatementMemory {
  readonly reading: Reading;
  readonly shapes: ShapeCache;
  learn(text: string, plan: PreparedStatement): void;
  /** For a statement that was refused before it ran. Forgets what is in doubt. */
  doubt(sent: SentStatement, error: ServerFields): Doubt;
  /** Runs it again, with nothing remembered. */
  again(sent: SentStatement, settle: Settle): void;
}

/** One run. */
export class PreparedRun implements Exchange {
  readonly resolve: (answer: Answer) => void;
  readonly reject: (failure: Failure) => void;
  readonly #line: Line;
  readonly #memory: StatementMemory;
  readonly #sent: SentStatement;
  #plan: PreparedStatement;
  #described = false;
  #bound = false;
  /** Made with the first row: most results have one, and a push onto an empty array reserves room for 17. */
  #rows: Row[] | undefined;
  #tag: string | undefined;
  #error: ServerFields | undefined;
  /** Why a row could not be read. The rest of the answer is skipped, for the sake of the statements behind it. */
  #unreadable: Failure | undefined;

  constructor(line: Line, memory: StatementMemory, sent: SentStatement, settle: Settle) {
    this.resolve = settle.resolve;
    this.reject = settle.reject;
    this.#line = line;
    this.#memory = memory;
    this.#sent = sent;
    this.#plan = sent.plan;
  }

  get phase(): FailurePhase {
    const answering = this.#rows !== undefined || this.#tag !== undefined ||
      this.#error !== undefined;
    return answering ? "answering" : "sent";
  }

  frame(bytes: Buffer, at: number, end: number): void {
    switch (bytes[at] ?? 0) {
      case FRAME.dataRow:
        return this.#row(bytes, at, end);
      case FRAME.commandComplete:
        this.#tag = readTag(bytes, at, end);
        return;
      case FRAME.readyForQuery:
        return this.#ready(bytes[at + 5]);
      case FRAME.bindComplete:
        this.#bound = true;
        return;
      case FRAME.parseComplete:
      case FRAME.closeComplete:
        return;
      case FRAME.parameterDescription:
        this.#plan = { ...this.#plan, types: readTypes(bytes, at) };
        return;
      case FRAME.noData:
        this.#described = true;
        this.#plan = { ...this.#plan, ...NO_COLUMNS };
        return;
      case FRAME.rowDescription:
        this.#described = true;
        // They may be others than they were on another connection.
        this.#plan = { ...this.#plan, ...this.#memory.shapes.read(bytes, at, end) };
        return;
      case FRAME.emptyQuery:
        this.#tag = "";
        return;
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

  #row(bytes: Buffer, at: number, end: number): void {
    if (this.#unreadable !== undefined) return;
    const { reading } = this.#memory;
    try {
      const row = takeRow(this.#plan, { bytes, at, end }, reading, this.#sent.raw);
      if (this.#rows === undefined) this.#rows = [row];
      else this.#rows.push(row);
    } catch (error) {
      this.#unreadable = unreadable(error, this.#line.hasFollowers ? "usable" : "broken");
      if (this.#unreadable.connection === "broken") this.#line.die(this.#unreadable);
    }
  }

  #ready(status: number | undefined): void {
    const { hasFollowers } = this.#line;
    const warning = this.#line.finish();
    const error = this.#error;
    this.#memory.reading.line.answered(error !== undefined);
    if (error !== undefined) return this.#fail(error, status === IDLE, hasFollowers);
    if (this.#unreadable !== undefined) return this.reject(this.#unreadable);
    const result = { shape: this.#plan, rows: this.#rows ?? [], tag: this.#tag ?? "", warning };
    if (this.#plan.newTypes === undefined || this.#sent.raw) return this.#settle(result);
    readWithUnknownTypes([result], this.#memory.reading, {
      resolve: ([read = result]) => this.#settle(read),
      reject: this.reject,
    });
  }

  #settle(result: Result): void {
    const plan = result.shape === this.#plan ? this.#plan : { ...this.#plan, ...result.shape };
    if (this.#sent.isParsed || plan !== this.#plan) this.#memory.learn(this.#sent.text, plan);
    this.resolve(toAnswer(result));
  }

  #fail(error: ServerFields, isIdle: boolean, hasFollowers: boolean): void {
    // The server keeps what it has parsed, also when the run fails: unknown here, it would never be closed.
    if (this.#sent.isParsed && this.#described) this.#memory.learn(this.#sent.text, this.#plan);
    const doubt = this.#bound ? "none" : this.#memory.doubt(this.#sent, error);
    if (doubt !== "none" && hasFollowers) return this.reject(notRun("usable"));
    if (doubt !== "none" && isIdle) return this.#memory.again(this.#sent, this);
    // The error has undone the transaction already: only the whole of it can run again.
    this.reject(doubt === "outdated" ? outdatedFailure(error) : serverFailure(error, "answering"));
  }
}

/** The types in the ParameterDescription at `at`. */
export function readTypes(bytes: Buffer, at: number): number[] {
  const types = new Array<number>(bytes.readUInt16BE(at + 5));
  for (let i = 0; i < types.length; i++) types[i] = bytes.readUInt32BE(at + 7 + 4 * i);
  return types;
}
