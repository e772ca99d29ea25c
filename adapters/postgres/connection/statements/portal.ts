/**
 * Goes on with a portal that an earlier statement of the transaction has opened. A named portal outlasts a Sync there.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { Failure } from "../../../../src/model/failure.ts";
import type { Answer, Row } from "../../../../src/model/result.ts";
import type { Sink, Transfer } from "../../../../src/model/transfer.ts";
import type { RunOptions } from "../../../../src/ports.ts";
import { afterwards, serverFailure } from "../../protocol/failure.ts";
import type { RowSource } from "../../types/row-decoder.ts";
import type { Pipeline } from "../pipeline.ts";
import { Step } from "../step.ts";

/** Gives its rows to a sink, and keeps none. */
class FetchStep extends Step {
  readonly #pipeline: Pipeline;
  readonly #sink: Sink<Row>;

  constructor(pipeline: Pipeline, sink: Sink<Row>, options: RunOptions) {
    super("", [], options);
    this.#pipeline = pipeline;
    this.#sink = sink;
  }

  override addRow(bytes: Buffer, at: number, end: number): void {
    super.addRow(bytes, at, end);
    if (!this.#sink.push(this.takeRow(), end - at)) this.#pipeline.pause(this.#sink);
  }
}

/** Fetches from the portal, or closes it. To close one that is gone is no error. */
export function continuePortal<R>(
  pipeline: Pipeline,
  transfer: Transfer & { readonly kind: "fetch" | "close" },
  options: RunOptions,
): Promise<Answer<R>> {
  return new Promise((resolve, reject) => {
    if (pipeline.state !== "open") return reject(afterwards(pipeline.endedBy));
    const { writes } = pipeline;
    const { name = "", source } = transfer.portal;
    const isFetch = transfer.kind === "fetch";
    const step = isFetch
      ? new FetchStep(pipeline, transfer.sink, options)
      : new Step("", [], options);
    step.begin(source as RowSource); // `statement-sender.ts` has set it
    (isFetch ? writes.execute(transfer.maxRows, name) : writes.close(name, "P")).sync();
    pipeline.add({
      steps: [step],
      next: 0,
      end: 1,
      lost: reject,
      ready: (error) => {
        if (error === undefined) resolve({ rows: [], fields: [], rowsAffected: 0 });
        else reject(error instanceof Failure ? error : serverFailure(error, "answering"));
      },
    });
    writes.send(false);
  });
}
