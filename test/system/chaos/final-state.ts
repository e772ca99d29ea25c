/**
 * What is in the database when all is over.
 */

import type { Doer } from "./history.ts";

/** A row that an operation left behind, with who wrote it. */
export interface Trace extends Doer {
  readonly id: string;
}

/** A transfer's trace: which account lost how much to which. */
export interface BookedTransfer extends Trace {
  readonly source: number;
  readonly target: number;
  readonly amount: number;
}

/** All of it, as the last primary has it. */
export interface FinalState {
  readonly primary: Doer;
  readonly appends: readonly Trace[];
  readonly transfers: readonly BookedTransfer[];
  readonly counters: Readonly<Record<string, number>>;
  readonly balances: Readonly<Record<string, number>>;
  /** What each account had before the first transfer. */
  readonly openingBalance: number;
  /** What each session wrote last. */
  readonly notes: Readonly<Record<string, number>>;
  /** Each node's digest of all tables, once the replicas have caught up. */
  readonly digests: Readonly<Record<string, string>>;
}
