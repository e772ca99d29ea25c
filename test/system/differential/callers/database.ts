/**
 * A stand-in for a hosted database, with the vendor's driver and holdfast's connector for it.
 *
 * @module
 */

import type { Connector } from "../../../../src/ports/connector.ts";
import type { Outcome } from "../judge/outcome.ts";
import type { Bound } from "../run/bind.ts";
import type { Answer, Queryable } from "../run/subject.ts";
import type { Network } from "./network.ts";
import type { Repertoire } from "./plan.ts";

export interface Driver extends Queryable {
  transaction(work: (tx: Queryable) => Promise<void>, options: object): Promise<void>;
  batch(statements: readonly Bound[], options: object): Promise<Answer[]>;
}

export interface Database extends AsyncDisposable {
  readonly name: "neon" | "planetscale";
  readonly repertoire: Repertoire;
  driver(): Driver & { close(): Promise<void> };
  connector(network: Network): Connector;
  /** The outcome for an error of the driver or of holdfast. */
  failed(error: unknown): Outcome;
  /** Where transactions outlive a client: ends those that it has left open, and counts them. */
  endTransactions?(): Promise<number>;
}
