/**
 * Reads the source of a `COPY … FROM STDIN`, no faster than the server takes its data.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { AbortedError, UsageError } from "../../src/errors.ts";
import type { Activity } from "../../src/streaming/activity.ts";
import { parameterProblem } from "../postgres/protocol/unsendable.ts";
import type { CopyIn } from "./copy-in.ts";

/** A Web stream, a stream of Node's, a generator or an array. */
export type CopySource<T> = ReadableStream<T> | AsyncIterable<T> | Iterable<T>;

/** Texts are joined up to this length before they are encoded (our choice). */
const MAX_TEXT_LENGTH = 16_384;

/** What is read of a source. */
interface Reader {
  next(): IteratorResult<unknown> | Promise<IteratorResult<unknown>>;
  return?(): unknown;
}

/** One COPY's. It is not touched before the server waits for data. */
export class SourceReader {
  readonly #source: CopySource<unknown>;
  readonly #activity: Activity;
  /** Set from the first read until the source has ended. */
  #reader: Reader | undefined;
  #text = "";

  /** Throws a `UsageError`. */
  constructor(given: unknown, activity: Activity) {
    const source = Object(
      typeof given === "string" || given instanceof Uint8Array ? [given] : given,
    ) as object;
    if (!("getReader" in source || Symbol.asyncIterator in source || Symbol.iterator in source)) {
      throw new UsageError("copyFrom() needs its data: a stream, an iterable, a text or bytes");
    }
    // An error of a Node stream that nobody reads yet would end the process. The first read reports it.
    (source as { on?(event: string, listener: () => void): void }).on?.("error", () => {});
    this.#source = source as CopySource<unknown>;
    this.#activity = activity;
  }

  /** Sends all of it. Never rejects: a failure stops the activity. */
  async send(copy: CopyIn, encode: (item: unknown) => unknown): Promise<void> {
    let isReading = true;
    try {
      const reader = this.#reader = readerOf(this.#source);
      while (!copy.isOver) {
        isReading = true;
        const asked = reader.next();
        const next = "then" in asked ? await asked : asked;
        isReading = false;
        this.#activity.idleChecks = 0;
        if (next.done === true) this.#reader = undefined;
        if (next.done === true || copy.isOver) break;
        const data = encode(next.value);
        if (typeof data === "string") {
          this.#text += data;
          if (this.#text.length >= MAX_TEXT_LENGTH) await copy.write(this.#takeText(true));
        } else if (data instanceof Uint8Array) {
          if (this.#text !== "") await copy.write(this.#takeText(false));
          await copy.write(data);
        } else throw new UsageError(NO_DATA);
      }
      if (!copy.isOver) await copy.write(this.#takeText(false));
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

  /** `moreFollows`: the other half of its last character may come with the next text. */
  #takeText(moreFollows: boolean): Buffer {
    const all = this.#text;
    const isCut = moreFollows && (all.charCodeAt(all.length - 1) & 0xfc00) === 0xd800;
    const text = isCut ? all.slice(0, -1) : all;
    this.#text = all.slice(text.length);
    if (parameterProblem([text]) === undefined) return Buffer.from(text);
    throw new UsageError(
      "The data of the COPY has invalid Unicode (a lone surrogate); nothing of it is kept",
    );
  }
}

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
