/**
 * Statement classification: what holdfast knows about an SQL text before it runs.
 *
 * @module
 */

/** The SQL dialect of a text. */
export type Dialect = "postgres" | "mysql";

/**
 * What a text may do, as far as routing needs to know.
 *
 * - `read`: certainly changes nothing; may run on a replica
 * - `write`: changes or locks rows, or may do so
 * - `transaction`: only begins, ends or marks a transaction
 * - `ddl`: changes the schema
 * - `session`: changes the state of one connection, or depends on it (SET, PREPARE, LISTEN, temporary tables)
 * - `unknown`: not understood; handled as a write
 */
export type Intent = "read" | "write" | "transaction" | "ddl" | "session" | "unknown";

/** The kind of a statement, as a caller of the builder's `executeQuery` declares it. */
export type QueryType =
  | "select"
  | "insert"
  | "update"
  | "delete"
  | "merge"
  | "ddl"
  | "transaction"
  | "procedure"
  | "session"
  | "copy"
  | "other";

/** The result of `classify`. */
export interface Classification {
  /** What the text does, which decides where it may run. */
  readonly intent: Intent;
  /** The kind of statement, in the builder's terms. */
  readonly queryType: QueryType;
  /** The number of statements in the text, without empty ones. */
  readonly statements: number;
  /**
   * Whether the text leaves session state on its connection: a setting, a prepared statement, a session-level
   * lock, a temporary table. Such a connection is never given to another caller.
   */
  readonly leavesState: boolean;
  /** Why the intent is not `read`, in a few words; empty for a read. */
  readonly because: string;
  /**
   * The text calls a procedure, or a function that is not known to only read. As a read it may still run on a
   * replica, because a replica refuses writes. If its answer is lost on a primary, it does not run again.
   */
  readonly callsUnknown?: true;
  /** `intent` is `write` only because of such a function. Nothing else in the text writes. */
  readonly feared?: true;
}

/** A statement ready to run, with placeholders in the dialect's own form and parameters in their order. */
export interface Statement {
  readonly text: string;
  readonly params: readonly unknown[];
  readonly classification: Classification;
}

/** How safe it is to run a statement twice. `idempotent`: the caller says that it is. */
export type Safety = "read" | "idempotent" | "write";
