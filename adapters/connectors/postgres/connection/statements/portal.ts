/**
 * The rows of a stream: those of a statement, or of a portal that an earlier statement opened. Inside a transaction, a
 * named portal survives a Sync.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { Failure } from "../../../../../src/model/failure.ts";
import type { Answer, Row, ServerWarning } from "../../../../../src/model/result.ts";
import type { BoundText } from "../../../../../src/model/transaction.ts";
import type { Sink, Transfer } from "../../../../../src/model/transfer.ts";
import type { RunOptions } from "../../../../../src/ports/connector.ts";
import { int32At } from "../../../../shared/postgres/protocol/backend.ts";
import {
  alreadyEndedFailure,
  serverFailure,
  unreadable,
} from "../../../../shared/postgres/protocol/failure.ts";
import type { RowSource } from "../../../../shared/postgres/types/row-decoder.ts";
import type { Pipeline } from "../pipeline.ts";
import { COMMAND, Step } from "../step.ts";
import { leaveTransaction, Run } from "./run.ts";
import type { StatementSender } from "./statement-sender.ts";

/**
 * A statement or a fetch from a portal, which passes its rows to a sink. Rows stay undecoded until the sink has room: decoded
 * objects for a whole socket read would survive garbage collections and grow the heap.
 */
export class FetchStep extends Step {
  readonly #pipeline: Pipeline;
  readonly #sink: Sink<Row>;
  /** Ranges of undecoded DataRow messages. The socket is paused once they span more than one read. */
  readonly #backlog: { readonly bytes: Buffer; readonly read: number; at: number; end: number }[] =
    [];
  #caughtUp: Promise<void> | undefined;

  constructor(
    pipeline: Pipeline,
    sink: Sink<Row>,
    { text, params }: BoundText,
    options: RunOptions,
  ) {
    super(text, params, options);
    this.#pipeline = pipeline;
    this.#sink = sink;
  }

  override addRow(chunk: Buffer, at: number, end: number): void {
    if (this.unknownColumnTypes.length > 0) throw typesChanged();
    const bytes = this.#pipeline.retain(chunk);
    const last = this.#backlog.at(-1);
    if (last?.bytes === bytes && last.end === at) return void (last.end = end);
    const read = this.#pipeline.received;
    this.#backlog.push({ bytes, read, at, end });
    const caughtUp = this.#caughtUp ??= this.#catchUp();
    if (this.#backlog[0]?.read !== read) this.#pipeline.pause({ drained: () => caughtUp });
  }

  override complete(tag: string, warning: ServerWarning | undefined): void {
    this.decodeRest();
    super.complete(tag, warning);
  }

  override decodeRest(): void {
    while (this.#backlog.length > 0) this.#decode();
  }

  async #catchUp(): Promise<void> {
    while (this.#backlog.length > 0) {
      await this.#sink.drained();
      this.#decode();
    }
    this.#caughtUp = undefined;
  }

  /** Decodes rows until the sink is full or the backlog is empty. */
  #decode(): void {
    try {
      for (let run = this.#backlog[0]; run !== undefined; run = this.#backlog[0]) {
        const size = 1 + int32At(run.bytes, run.at + 1);
        // Of a row above the limit, only the beginning is there.
        super.addRow(run.bytes, run.at, run.at = Math.min(run.end, run.at + size));
        if (run.at === run.end) this.#backlog.shift();
        if (!this.#sink.push(this.takeRow(), size)) return;
      }
    } catch (error) {
      this.#backlog.length = 0;
      this.#pipeline.end(unreadable(error, "broken"));
    }
  }
}

/** Fails if the transaction has an ID, which it gets with its first write. */
const UNLESS_WRITTEN = "select 1 / (pg_catalog.txid_current_if_assigned() is null)::int";

/**
 * Creates a `Run` for a step with `isWholeRead`; the caller sends it. After an error the server skips the rest of a
 * request, so the COMMIT runs only if the step has written nothing. The savepoint keeps what it has written.
 */
export function wholeReadRun(
  sender: StatementSender,
  step: Step,
  settle: (failure?: Failure) => void,
): Run {
  const steps = ["begin", "savepoint holdfast", UNLESS_WRITTEN, "commit"]
    .map((text) => new Step(text, [], COMMAND)).toSpliced(1, 0, step);
  return new Run(sender, steps, (failure, completed) => {
    const hasWritten = steps[completed]?.text === UNLESS_WRITTEN &&
      failure?.connection === "usable";
    if (hasWritten) leaveTransaction(sender, settle, "rollback to holdfast");
    else leaveTransaction(sender, () => settle(failure));
  });
}

/** The catalog cannot be asked while rows arrive, so the stream has to start again. */
function typesChanged(): Failure {
  return new Failure({
    origin: "client",
    phase: "answering",
    message: "The types of the stream's columns have changed",
    connection: "broken",
    judged: { kind: "disconnected", scope: "client", executed: "unknown" },
  });
}

/** Fetches from the portal, or closes it. Closing a portal that no longer exists is not an error. */
export function continuePortal<R>(
  pipeline: Pipeline,
  transfer: Transfer & { readonly kind: "fetch" | "close" },
  options: RunOptions,
): Promise<Answer<R>> {
  return new Promise((resolve, reject) => {
    if (pipeline.state !== "open") return reject(alreadyEndedFailure(pipeline.endedBy));
    const { writes } = pipeline;
    const { name = "", source } = transfer.portal;
    const isFetch = transfer.kind === "fetch";
    const step = isFetch
      ? new FetchStep(pipeline, transfer.sink, { text: "", params: [] }, options)
      : new Step("", [], options);
    step.begin(source as RowSource); // set by `statement-sender.ts` when the portal was opened
    (isFetch ? writes.execute(transfer.maxRows, name) : writes.close(name, "P")).sync();
    pipeline.add({
      steps: [step],
      next: 0,
      end: 1,
      lost: (failure) => {
        step.decodeRest();
        reject(failure);
      },
      ready: (error) => {
        if (!error) resolve({ rows: [], fields: [], rowsAffected: 0 });
        else reject(error instanceof Failure ? error : serverFailure(error, "answering"));
      },
    });
    writes.send(false);
  });
}
