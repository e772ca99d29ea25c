/**
 * Reads the source of a `COPY … FROM STDIN`, no faster than the server takes its data.
 *
 * @module
 */

import type { Readable } from "node:stream";
import { AbortedError, UsageError } from "../../../src/errors.ts";
import { flawOf } from "../../../src/model/values/parameter-rule.ts";
import type { Activity } from "../../../src/streaming/activity.ts";
import type { TypeMap } from "../../shared/postgres/types/type-map.ts";
import { HEAD_BYTES, IS_FROM_SERVER, withoutMark } from "./byte-order-mark.ts";
import { type CopyIn, MAX_DATA_BYTES } from "./copy-in.ts";
import { DataBuffer } from "./data-buffer.ts";
import type { RowEncoder } from "./rows.ts";
import type { DataFormat } from "./statement.ts";

/** A Web stream, a Node stream, a generator or an array. */
export type CopySource<T> = ReadableStream<T> | AsyncIterable<T> | Iterable<T>;

/** A started COPY that is ready for data, with the codecs of its connection. */
export interface CopyDestination {
  readonly copy: CopyIn;
  readonly types: TypeMap;
}

/** The iterator interface to which every kind of source is adapted. */
interface SourceIterator {
  next(): IteratorResult<unknown> | Promise<IteratorResult<unknown>>;
  return?(): unknown;
}

/**
 * Marks a single-use source as consumed, so that a second COPY from that source throws. Otherwise a retried transaction
 * would find the source empty, and commit without the rows.
 */
const IS_READ: unique symbol = Symbol("holdfast.isRead");

/** Reads the source of one COPY. All attempts of the COPY share it. */
export class SourceReader {
  readonly #source: CopySource<unknown>;
  readonly #activity: Activity;
  /** The source's iterator. `undefined` before the first read and after the source has ended. */
  #reader: SourceIterator | undefined;
  #isClosed = false;
  readonly #data = new DataBuffer();
  /** A high surrogate that ended the previous string, kept until its low surrogate arrives. */
  #pendingSurrogate = "";
  /** The format of data that may begin with a byte order mark, until its first bytes are taken. */
  #formatOfHead: DataFormat | undefined;

  /** Throws a `UsageError` if the source is not iterable or was read before. */
  constructor(given: unknown, activity: Activity) {
    const source = Object(
      typeof given === "string" || given instanceof Uint8Array ? [given] : given,
    ) as object;
    if (!("getReader" in source || Symbol.asyncIterator in source || Symbol.iterator in source)) {
      throw new UsageError("copyFrom() needs its data: a stream, an iterable, a string or bytes");
    }
    if (IS_READ in source || hasLostData(source as Partial<Readable>)) {
      throw new UsageError(READ_BEFORE);
    }
    // Without a listener, an error of a Node stream would end the process. The first read reports the error.
    (source as { on?(event: string, listener: () => void): void }).on?.("error", () => {});
    this.#source = source as CopySource<unknown>;
    this.#activity = activity;
  }

  /** Says that the source is formatted data, as a file is, which may begin with a byte order mark. */
  expectMark(format: DataFormat): void {
    if (!(IS_FROM_SERVER in this.#source)) this.#formatOfHead = format;
  }

  /**
   * Sends the whole source. Never rejects: a failure aborts the COPY through `Activity.stop`.
   *
   * Reading starts before the server is `ready`, because an event-driven source such as `readline` drops the data that
   * arrives before its first read. Only one buffer of data or one row is read ahead.
   */
  async send(ready: Promise<CopyDestination>, rows: RowEncoder | undefined): Promise<void> {
    const data = this.#data;
    let to: CopyDestination | undefined;
    let isReading = true;
    const isOver = (): boolean => this.#isClosed || to?.copy.isOver === true;
    try {
      // The rest of a source may be copied, as after a header. If there is no rest, its data went elsewhere.
      let mayBeConsumed = wasRead(this.#source);
      const reader = this.#reader = readerOf(this.#source);
      if (["next", "getReader", "on"].some((method) => method in this.#source)) {
        Reflect.defineProperty(this.#source, IS_READ, {});
      }
      while (!isOver()) {
        isReading = true;
        const pending = reader.next();
        const next = "then" in pending ? await pending : pending;
        isReading = false;
        this.#activity.idleChecks = 0;
        if (next.done === true) this.#reader = undefined;
        if (next.done === true && mayBeConsumed) throw new UsageError(READ_BEFORE);
        mayBeConsumed = false;
        if (next.done === true || isOver()) break;
        const item = next.value;
        if (rows !== undefined) rows.write(item, (to ??= await ready).types, data);
        else if (typeof item === "string") this.#addText(this.#pendingSurrogate + item);
        else if (!(item instanceof Uint8Array)) throw new UsageError(NO_DATA);
        else if (
          to === undefined && this.#pendingSurrogate === "" && item.length < MAX_DATA_BYTES
        ) {
          data.addBytes(item);
        } else {
          // With the first bytes of the chunk, the buffer holds a whole byte order mark.
          data.addBytes(item.subarray(0, HEAD_BYTES));
          await (to ??= await ready).copy.write(this.#takeAll());
          await to.copy.write(item.subarray(HEAD_BYTES));
        }
        if (data.size >= MAX_DATA_BYTES) await (to ??= await ready).copy.write(this.#take());
      }
      to ??= await ready;
      if (isOver()) return;
      await to.copy.write(this.#takeAll());
      to.copy.done();
    } catch (cause) {
      // Wait until the COPY has started: stopping it earlier would close the connection.
      if ((await ready).copy.isOver) return;
      const message = "The source of the COPY failed (see the cause); nothing of the COPY is kept";
      this.#activity.stop(isReading ? new AbortedError(message, { cause }) : cause as Error);
    }
  }

  /** Closes a partly read source. Does not wait, because the source may hang. */
  close(): void {
    this.#isClosed = true;
    Promise.resolve().then(() => this.#reader?.return?.()).catch(() => {});
  }

  #addText(given: string): void {
    const endsInSurrogate = (given.charCodeAt(given.length - 1) & 0xfc00) === 0xd800;
    const text = endsInSurrogate ? given.slice(0, -1) : given;
    if (flawOf(text) !== undefined) throw new UsageError(NOT_UNICODE);
    this.#pendingSurrogate = given.slice(text.length);
    this.#data.addText(text);
  }

  #takeAll(): Uint8Array {
    if (this.#pendingSurrogate !== "") throw new UsageError(NOT_UNICODE);
    return this.#take();
  }

  #take(): Uint8Array {
    const bytes = this.#data.take(), format = this.#formatOfHead;
    this.#formatOfHead = undefined;
    return format ? withoutMark(bytes, format) : bytes;
  }
}

const READ_BEFORE =
  "The source of this COPY was read before, so data would be missing. Create it just before " +
  "copyFrom(), and inside the function of a transaction, which may run again";
const NOT_UNICODE =
  "The data of the COPY has invalid Unicode (a lone surrogate); nothing was committed";
const NO_DATA =
  "The data for a COPY statement must be strings or bytes; nothing was committed. For rows of values, give " +
  "{ table, columns } in place of the statement";

/**
 * Whether a Node stream has already emitted data, which the COPY would miss. The data went to a `data` listener or was
 * discarded, as happens to the unread output of a child process that has exited.
 */
function hasLostData(source: Partial<Readable>): boolean {
  return source.readableDidRead === true &&
    (source.readableFlowing === true || source.readableEnded === true);
}

/** Whether a Web stream or a `db.stream()` was read from. A generator does not tell. */
function wasRead(source: CopySource<unknown>): boolean {
  if (!(source instanceof ReadableStream)) {
    return "next" in source && (source as Partial<Readable>).readableDidRead === true;
  }
  try {
    // The only test that all runtimes have: a body must not be disturbed (Fetch standard, "extract a body").
    return new Response(source as ReadableStream<Uint8Array>).bodyUsed;
  } catch {
    return true;
  }
}

function readerOf(source: CopySource<unknown>): SourceIterator {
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
