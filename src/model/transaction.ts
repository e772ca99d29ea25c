/**
 * The terms of a transaction, and the statements of a batch.
 *
 * @module
 */

/** The isolation level of a transaction. */
export type Isolation = "read committed" | "repeatable read" | "serializable";

/** The terms that a transaction begins with. */
export interface TransactionTerms {
  /** Whether the server refuses writes in the transaction. */
  readonly readOnly: boolean;
  /** The isolation level; `undefined`: the database's default. */
  readonly isolation: Isolation | undefined;
  /**
   * The transaction waits until it can run without conflicts, instead of failing later (PostgreSQL,
   * serializable reads).
   */
  readonly deferrable: boolean;
}

/** A statement of a batch, with placeholders in the dialect's own form and parameters in their order. */
export interface BoundText {
  /** The SQL text, with its placeholders. */
  readonly text: string;
  /** A value for each placeholder. */
  readonly params: readonly unknown[];
}

/** The terms of a transaction that may only read. */
export const READ_ONLY: TransactionTerms = {
  readOnly: true,
  isolation: undefined,
  deferrable: false,
};
