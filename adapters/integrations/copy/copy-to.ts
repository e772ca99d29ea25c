/**
 * `COPY … TO STDOUT` as a Web stream.
 *
 * @module
 */

import { runCopy } from "./run-copy.ts";
import { addFrames } from "../../../src/async/caller-stack.ts";
import type { Sql } from "../../../src/options/statement.ts";
import { BufferedIterator } from "../../../src/streaming/buffered-iterator.ts";
import { isPlainRead, type RunInside } from "../../../src/streaming/host.ts";
import { readTransferOptions, type TransferOptions } from "../../../src/streaming/options.ts";
import { activityOn } from "../../../src/streaming/run-transfer.ts";
import { IS_FROM_SERVER } from "./byte-order-mark.ts";
import { CopyOut } from "./copy-out.ts";
import { planOfCopy } from "./statement.ts";
import { type CopyTarget, hostOf } from "./target.ts";

/**
 * A chunk of COPY data. The type equals `Uint8Array<ArrayBuffer>`, which `CompressionStream` requires, but is written
 * in a form that TypeScript before 5.7 accepts too.
 */
export type CopyChunk = ReturnType<Uint8Array["slice"]>;

/**
 * Streams the data of a `COPY … TO STDOUT`, for a `Response`, `pipeTo` or `for await`. Each chunk holds whole rows. The
 * COPY starts when the stream is first read, follows the read preference, and is retried only before its first chunk.
 *
 * Cancelling the stream stops the COPY on the server. In a transaction or on a reserved connection, the remaining data
 * is read and discarded instead, so that the connection stays usable.
 *
 * @throws an `OptionError` or a `UsageError`; all other errors are reported through the stream
 */
export function copyTo(
  target: CopyTarget,
  statement: Sql,
  given: TransferOptions = {},
): ReadableStream<CopyChunk> & AsyncIterable<CopyChunk> {
  const host = hostOf(target);
  const options = readTransferOptions(given, host.kind);
  const activity = activityOn(host, options);
  const { plan, fragment } = planOfCopy(host, statement, "to stdout");
  const chunks = new BufferedIterator<CopyChunk>(activity, (sink) => {
    const transfer = { kind: "copy", handler: new CopyOut(sink), progress: activity } as const;
    const copy = { text: plan.text, plan, params: [], fragment, transfer };
    const work = async (run: RunInside): Promise<void> => {
      await run(copy);
      // In a transaction or on a reserved connection, stay busy until the last chunk is consumed. A concurrent
      // statement is then always refused, even if the data fits into the buffer. A COPY that may write also waits.
      if (host.kind !== "session" || !isPlainRead(plan, options)) await sink.drained();
    };
    const whole = { statement: { ...copy, options: { isWholeRead: true } }, sink };
    return runCopy(host, { plan, options, activity, work, whole });
  });
  // No stack leads from `pull` to the reader of a web stream.
  const caller = new Error();
  let isCancelled = false;
  const stream = new ReadableStream<CopyChunk>({
    async pull(controller) {
      const next = await chunks.next().catch((error: unknown) => {
        throw addFrames(error, caller);
      });
      if (isCancelled) return;
      if (next.done === true) controller.close();
      else controller.enqueue(next.value);
    },
    async cancel() {
      isCancelled = true;
      await chunks.return();
    },
  }, { highWaterMark: 0 });
  return Object.defineProperty(stream, IS_FROM_SERVER, {});
}
