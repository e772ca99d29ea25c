/**
 * A statement whose data is not held as a whole: a part of a stream, or a COPY from or to the client.
 *
 * @module
 */

import type { Answer, Field, Row } from "./result.ts";
import type { BoundText } from "./transaction.ts";

/** Takes data as it arrives. */
export interface Sink<T> {
  /** `false`: it is full, and nothing more should be read until `drained` resolves. */
  push(item: T, bytes: number): boolean;
  drained(): Promise<void>;
}

/** One attempt at a statement or a script, with the answers that are complete. */
export interface RunningStep {
  readonly answers: readonly Answer[];
}

/** Takes the rows of an ordinary statement while they arrive. A connector may ignore it. */
export interface RowReceiver {
  /** The step from which it has taken rows. There can be no other attempt then. */
  readonly step: RunningStep | undefined;
  /** Called after each row, of `bytes`. Removes from `rows` those that it takes. */
  receive(step: RunningStep, rows: unknown[], fields: readonly Field[], bytes: number): void;
}

/** Follows a statement to its connection. The types are those of the PostgreSQL driver (`statement-watcher.ts`). */
export interface StatementHook {
  /** The statement ends with its description. */
  readonly onlyDescribes: boolean;
  /** Called before each time that the step may be sent. Returns a plan in place of the driver's, or throws a `Failure`. */
  plan(step: unknown, pipeline: unknown): unknown;
}

/** Runs a text on the connection of a stream, with the stream's options. */
export type RunText = (text: string, params: readonly unknown[]) => Promise<Answer>;

/** A result that the server keeps until its transaction ends. Its fields are the driver's. */
export interface Portal {
  name?: string;
  source?: unknown;
  /** The connection cannot stop reading while the sink is full, so each fetch needs a limit. */
  needsBatches?: boolean;
  /** Takes the place of `Connection.run` if the connector has no portals. */
  readonly emulate: (
    transfer: PortalTransfer,
    statement: BoundText,
    run: RunText,
  ) => Promise<Answer>;
}

/** What `Connection.run` does with such a statement. It runs in a transaction: see `DriverOptions.isWholeRead`. */
export type Transfer =
  /** Gives all rows to the sink. Only for a connector with `streams`. */
  | { readonly kind: "rows"; readonly sink: Sink<Row>; readonly progress: Progress }
  /** Opens a portal, and answers with its first row. */
  | { readonly kind: "open"; readonly portal: Portal }
  /** Gives the next rows to the sink; 0: all. */
  | {
    readonly kind: "fetch";
    readonly portal: Portal;
    readonly maxRows: number;
    readonly sink: Sink<Row>;
    readonly progress?: Progress;
  }
  | { readonly kind: "close"; readonly portal: Portal }
  /** `handler` is the driver's `CopyHandler`. */
  | { readonly kind: "copy"; readonly handler: unknown; readonly progress: Progress };

/** The transfers that use a portal. */
export type PortalTransfer = Extract<Transfer, { readonly portal: Portal }>;

/** Of a statement that goes at the application's pace: its timeout and its latency count for each wait by itself. */
export interface Progress {
  /** Since when the application waits for the server; `undefined`: it does not. */
  readonly waitsSince: number | undefined;
  /** The data goes to the server, which answers nothing before its end. */
  readonly isUpload: boolean;
}

/** A stream or COPY beside which no other statement can run on its connection. */
export interface ExclusiveUse {
  /** The message for such a statement. */
  readonly refusal: string;
  /** The message for a commit, if its transaction must not be committed without it. */
  readonly commitRefusal?: string | undefined;
  /** Ends it, because its transaction or reservation ends. */
  stop(): void;
}
