/**
 * Where the statements of a tag run: on its client, in a transaction, or on a reserved connection.
 *
 * @module
 */

import type { Readable, Writable } from "node:stream";
import type { ReservedConnection, Session, Transaction } from "../../../../mod.ts";
import type { Handle } from "../../../../src/lazy-sql.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import type { Config } from "./options/config.ts";
import type { Connections } from "./connections.ts";

export type Holder = Transaction | ReservedConnection;
export type Runner = Session | Holder;

/** Sends a statement. */
export type Work<T> = (on: Runner, plan: Plan) => Promise<T>;

/** A statement as it is sent. */
export interface Sent {
  readonly text: string;
  readonly values: readonly unknown[];
}

/** What the statements that have to share one connection know of each other. */
export interface Sharing {
  /** Those that have not ended. */
  readonly running: Set<
    { cancel(): Promise<void>; readonly goesOn?: Promise<unknown> | undefined }
  >;
  /** The stream of the last COPY. */
  stream: Readable | Writable | undefined;
}

export interface Place {
  readonly config: Config;
  readonly connections: Connections;
  /** On the application's client: what they are made on. The rules of `lazySql` then say for which tenant they run. */
  readonly handle: Handle | undefined;
  /** `undefined`: each statement takes a connection from the pool. */
  readonly sharing: Sharing | undefined;
  run<T>(sent: Sent, work: Work<T>, caller?: Handle): Promise<T>;
  /** Runs the statements that `start` starts at once, so that all are committed or none. */
  atomically<T>(start: (place: Place) => Promise<T>, caller?: Handle): Promise<T>;
  /** In a transaction: gets the error of each statement, which is then no unhandled rejection. */
  readonly onError?: (error: unknown) => void;
  /** Gets the error of a statement that could not be made of its values. */
  readonly onRefused?: (error: unknown) => void;
}
