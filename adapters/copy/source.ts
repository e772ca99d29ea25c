/**
 * Reads the source of a `COPY … FROM STDIN`, no faster than the server takes its data.
 *
 * @module
 */

import { AbortedError, UsageError } from "../../src/errors.ts";
import type { Activity } from "../../src/streaming/activity.ts";
import { parameterProblem } from "../postgres/protocol/unsendable.ts";
import { type CopyIn, MAX_DATA_BYTES } from "./copy-in.ts";
import { DataBuffer } from "./data-buffer.ts";

/** A Web stream, a stream of Node's, a generator or an array. */
export type CopySource<T> = ReadableStream<T> | AsyncIterable<T> | Iterable<T>;

/** What is read of a source. */
interface Reader {
  next(): IteratorResult<unknown> | Promise<IteratorResult<unknown>>;
  return?(): unknown;
}

/** Marks a source that can be read only once. A transaction that runs again would find it empty, and commit. */
const IS_READ: unique symbol = Symbol("holdfast.isRead");

/** One COPY's, for all of its attempts. */
export class SourceReader {
  readonly #source: CopySource<unknown>;
  readonly #activity: Activity;
  /** Set from the first read until the source has ended. */
  #reader: Reader | undefined;
  #first: Promise<IteratorResult<unknown>> | undefined;
  readonly #data = new DataBuffer();
  /** The first half of a character with which the last text ended. */
  #half = "";

  /** Throws a `UsageError`. */
  constructor(given: unknown, activity: Activity) {
    const source = Object(
      typeof given === "string" || given instanceof Uint8Array ? [given] : given,
    ) as object;
    if (!("getReader" in source || Symbol.asyncIterator in source || Symbol.iterator in source)) {
      throw new UsageError("copyFrom() needs its data: a stream, an iterable, a text or bytes");
    }
    if (IS_READ in source) {
      throw new UsageError(
        "The source of this COPY was read before, and would give only its rest. In a transaction that may run " +
          "again, make the source inside its function",
      );
    }
    // An error of a Node stream that nobody reads yet would end the process. The first read reports it.
    (source as { on?(event: string, listener: () => void): void }).on?.("error", () => {});
    this.#source = source as CopySource<unknown>;
    this.#activity = activity;
  }

  /**
   * Asks for the first item, which is kept until the server waits for data. A source that is fed by events, as `readline`
   * is, drops all that comes before its first read.
   */
  open(): void {
    this.#first = new Promise((resolve) => {
      this.#reader = readerOf(this.#source);
      if (["next", "getReader", "on"].some((method) => method in this.#source)) {
        Reflect.defineProperty(this.#source, IS_READ, {});
      }
      resolve(this.#reader.next());
    });
    // `send` reports it.
    this.#first.catch(() => {});
  }

  /** Sends all of it, after `open`. Never rejects: a failure stops the activity. */
  async send(copy: CopyIn, writeRow?: (row: unknown, data: DataBuffer) => void): Promise<void> {
    let isReading = true;
    try {
      while (!copy.isOver) {
        isReading = true;
        const asked = this.#first ?? (this.#reader as Reader).next();
        this.#first = undefined;
        const next = "then" in asked ? await asked : asked;
        isReading = false;
        this.#activity.idleChecks = 0;
        if (next.done === true) this.#reader = undefined;
        if (next.done === true || copy.isOver) break;
        const item = next.value;
        if (writeRow !== undefined) writeRow(item, this.#data);
        else if (typeof item === "string") this.#addText(this.#half + item);
        else if (item instanceof Uint8Array) {
          await copy.write(this.#takeAll());
          await copy.write(item);
        } else throw new UsageError(NO_DATA);
        if (this.#data.size >= MAX_DATA_BYTES) await copy.write(this.#data.take());
      }
      if (!copy.isOver) await copy.write(this.#takeAll());
      copy.done();
    } catch (cause) {
      if (copy.isOver) return;
      const message = "The source of the COPY failed (see the cause); nothing of the COPY is kept";
      this.#activity.stop(isReading ? new AbortedError(message, { cause }) : cause as Error);
    }
  }

  /** Ends a source that was read in part. Nobody waits for that: it may be the source that hangs. */
  close(): void {
    Promise.resolve().then(() => this.#reader?.return?.()).catch(() => {});
  }

  #addText(given: string): void {
    const isCut = (given.charCodeAt(given.length - 1) & 0xfc00) === 0xd800;
    const text = isCut ? given.slice(0, -1) : given;
    if (parameterProblem([text]) !== undefined) throw new UsageError(NOT_UNICODE);
    this.#half = given.slice(text.length);
    this.#data.addText(text);
  }

  #takeAll(): Uint8Array {
    if (this.#half !== "") throw new UsageError(NOT_UNICODE);
    return this.#data.take();
  }
}

const NOT_UNICODE =
  "The data of the COPY has invalid Unicode (a lone surrogate); nothing of it is kept";
const NO_DATA =
  "The data for a COPY statement is texts or bytes; nothing of it is kept. For rows of values, give " +
  "{ table, columns } in place of the statement";

function readerOf(source: CopySource<unknown>): Reader {
  if ("getReader" in source) {
    // Unlike the stream's iterator, its reader can cancel a read that is pending.
    const reader = source.getReader();
    return {
      next: () => reader.read() as Promise<IteratorResult<unknown>>,
      return: () => reader.cancel(),
    };
  }
  return Symbol.asyncIterator in source
    ? source[Symbol.asyncIterator]()
    : source[Symbol.iterator]();
}
