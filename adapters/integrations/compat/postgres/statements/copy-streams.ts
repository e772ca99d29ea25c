/**
 * `.readable()` and `.writable()`: a COPY as a stream of Node, which ends only after the commit.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { Readable, Writable } from "node:stream";
import type { Result } from "../../../../../mod.ts";
import type { Sink, StatementHook } from "../../../../../src/model/transfer.ts";
import { copyDirections } from "../../../../../src/statement/intent/copy.ts";
import { statementTexts } from "../../../../../src/statement/statements.ts";
import type { Plan } from "../../../../../src/statement/statement-cache.ts";
import type { Activity } from "../../../../../src/streaming/activity.ts";
import { BufferedIterator } from "../../../../../src/streaming/buffered-iterator.ts";
import { activityOn } from "../../../../../src/streaming/run-transfer.ts";
import type { CopyHandler, Pipeline } from "../../../../connectors/postgres/connection/pipeline.ts";
import { malformed } from "../../../../shared/postgres/protocol/backend.ts";
import type { ServerFields } from "../../../../shared/postgres/protocol/error-fields.ts";
import * as MESSAGE from "../../../../shared/postgres/protocol/message-types.ts";
import { HEAD_BYTES, withoutMark } from "../../../copy/byte-order-mark.ts";
import { CopyIn, HEADER_BYTES } from "../../../copy/copy-in.ts";
import { runCopy } from "../../../copy/run-copy.ts";
import { type Direction, directionOf, formatOf } from "../../../copy/statement.ts";
import { timeoutOf } from "../../statements.ts";
import type { Runner } from "../place.ts";

export interface CopyRequest {
  readonly plan: Plan;
  readonly watcher: StatementHook;
  /** Gets the stream once the server has begun. Whoever gave it has to destroy that with a later error. */
  readonly onStream: (stream: Readable | Writable) => void;
}

/** A COPY from or to the client, and the statements of its script. */
export interface Copy {
  readonly direction: Direction;
  readonly text: string;
  readonly before: readonly string[];
  readonly after: readonly string[];
}

/** `undefined`: the text has no such COPY, or has several, or begins or ends a transaction. */
export function copyOf(plan: Plan): Copy | undefined {
  const { text, classification, control } = plan, direction = directionOf(plan);
  if (direction) return { direction, text, before: [], after: [] };
  if (classification.statements < 2 || control?.movesBoundary || !/stdin|stdout/i.test(text)) {
    return undefined;
  }
  const texts = statementTexts(text, "postgres");
  const copies = texts.flatMap((one, at): Copy[] => {
    const [found] = copyDirections(one);
    if (found !== "from stdin" && found !== "to stdout") return [];
    return [{
      direction: found,
      text: one,
      before: texts.slice(0, at),
      after: texts.slice(at + 1),
    }];
  });
  return copies.length === 1 ? copies[0] : undefined;
}

/** The first row of each `.readable()`. A U+FEFF at its start is a part of a value. */
const firstRows = new WeakSet<Uint8Array>();

/** As in postgres.js, each chunk is one row. Settles when the connection is free again. */
export async function copyOut(on: Runner, request: CopyRequest, statement: Copy): Promise<void> {
  const { activity, start } = transferOn(on, request, statement);
  const reads = new BufferedIterator<Buffer[]>(activity, (sink) => start(() => new Rows(sink)));
  let resume = (): void => {};
  const stream = new Readable({
    read: () => resume(),
    destroy(error, done) {
      activity.stop();
      resume();
      done(error);
    },
  });
  await reads.next();
  request.onStream(stream);
  // This loop calls the stream's listeners in the asynchronous context of the statement, and not in that of the socket.
  for await (const rows of reads) {
    let hasRoom = true;
    for (const row of rows) hasRoom = stream.push(row);
    if (!hasRoom && !stream.destroyed) await new Promise<void>((resolve) => resume = resolve);
  }
  stream.push(null);
}

/** Nothing is stored unless the stream finishes. Settles when the connection is free again. */
export async function copyIn(on: Runner, request: CopyRequest, statement: Copy): Promise<void> {
  const { activity, start } = transferOn(on, request, statement);
  const ready = Promise.withResolvers<CopyIn>();
  activity.start();
  const ended = start(() => {
    const handler: CopyIn = new CopyIn(activity, { ready: () => ready.resolve(handler) });
    return handler;
  });
  ended.catch(ready.reject);
  const copy = await ready.promise, format = formatOf(statement.text);
  /** The first bytes, until they show whether they begin with a byte order mark. */
  let head: Uint8Array | undefined = new Uint8Array();
  function checked(chunk: Uint8Array, isLast: boolean): Uint8Array {
    if (head === undefined) return chunk;
    const bytes = Buffer.concat([head, chunk]);
    head = bytes.length < HEAD_BYTES && !isLast && !firstRows.has(chunk) ? bytes : undefined;
    if (head) return new Uint8Array();
    return firstRows.has(chunk) ? bytes : withoutMark(bytes, format);
  }
  const stream: Writable = new Writable({
    write(chunk: Buffer, _, done) {
      if (head) return void write(chunk, false).then(() => done(), done);
      const written = copy.write(chunk);
      if (written) void written.then(() => done());
      else done();
    },
    final(done) {
      write(new Uint8Array(), true).then(async () => {
        copy.done();
        const result = await ended.catch(() => undefined);
        if (!result) return;
        Object.assign(stream, { count: result.rowsAffected, command: result.command });
        done();
      }, done);
    },
    destroy(error, done) {
      if (!copy.isOver) activity.stop();
      done(error);
    },
  });
  const write = async (chunk: Uint8Array, isLast: boolean) =>
    await copy.write(checked(chunk, isLast));
  request.onStream(stream);
  const closed = new Promise((resolve) => stream.once("close", resolve));
  await ended.finally(() => {
    copy.fail();
    activity.end();
    // Its own error is emitted before `sql.end()` resolves.
    return stream.destroyed ? closed : undefined;
  });
}

/** `start` resolves to `undefined` if the activity was stopped. It makes a handler for each attempt. */
function transferOn(on: Runner, { plan, watcher }: CopyRequest, { text, before, after }: Copy): {
  readonly activity: Activity;
  readonly start: (handlerOf: () => CopyHandler) => Promise<Result | undefined>;
} {
  const host = on["~transferHost"];
  const options = { idleTimeoutMs: Infinity, ..."reserve" in on && { timeoutMs: timeoutOf(on) } };
  const activity = activityOn(host, options);
  const start = (handlerOf: () => CopyHandler) =>
    runCopy(host, {
      plan,
      options,
      activity,
      work: async (run) => {
        const statement = { params: [], options: { watcher } };
        for (const one of before) await run({ ...statement, text: one });
        const transfer = { kind: "copy", handler: handlerOf(), progress: activity } as const;
        const result = await run({ ...statement, text, transfer });
        for (const one of after) await run({ ...statement, text: one });
        return result;
      },
    });
  return { activity, start };
}

/** Passes on the rows of each socket read as a list. An empty list comes first, when the COPY has begun. */
class Rows implements CopyHandler {
  readonly #sink: Sink<Buffer[]>;
  #rows: Buffer[] = [];
  #bytes = 0;
  #isFirst = true;
  #pipeline: Pipeline | undefined;

  constructor(sink: Sink<Buffer[]>) {
    this.#sink = sink;
  }

  message(pipeline: Pipeline, read: Buffer, at: number, end: number): void {
    this.#pipeline = pipeline;
    if (read[at] === MESSAGE.COPY_IN_RESPONSE) throw malformed();
    if (read[at] === MESSAGE.COPY_OUT_RESPONSE) return void this.#sink.push([], 0);
    if (read[at] === MESSAGE.COPY_DONE) return this.#flush();
    const row = pipeline.retain(read).subarray(at + HEADER_BYTES, end);
    if (this.#isFirst) firstRows.add(row);
    this.#isFirst = false;
    this.#bytes += row.length;
    if (this.#rows.push(row) === 1) queueMicrotask(() => this.#flush());
  }

  refused(fields: ServerFields): ServerFields {
    this.#flush();
    return fields;
  }

  #flush(): void {
    if (this.#rows.length === 0) return;
    const hasRoom = this.#sink.push(this.#rows, this.#bytes);
    this.#rows = [];
    this.#bytes = 0;
    if (!hasRoom) this.#pipeline?.pause(this.#sink);
  }
}
