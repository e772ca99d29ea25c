/**
 * Emits results as the protocol message events that a `pg` client forwards to its active query.
 *
 * @module
 */

import type { EventEmitter } from "node:events";
import type { Field, RawRow, Result } from "../../src/model/result.ts";
import type { SessionSettings } from "../../src/model/session-settings.ts";
import type { RowReceiver, Transfer } from "../../src/model/transfer.ts";
import { nextTick } from "./waiting/next-tick.ts";

/** A statement with its parameter values and the protocol that `pg` chose for it. */
export interface BoundStatement {
  readonly text: string;
  readonly values: readonly unknown[];
  readonly protocol: "simple" | "unnamed" | "named";
  /** The query's own `query_timeout`, if it replaces the pool's. */
  timeoutMs?: number | undefined;
  /** Set if the query may not need its rows all at once. */
  receiver?: RowReceiver | undefined;
  /** The data transfer of a COPY. Allowed only inside a transaction. */
  readonly transfer?: Transfer;
  /** Set if the statement only evaluates carried settings. It holds the settings to run it with. */
  readonly evaluation?: {
    readonly settings: SessionSettings | undefined;
    readonly onSession: boolean;
  };
}

/** The result of one statement, with its values not yet parsed. */
export interface RawStatementResult {
  readonly rows: readonly RawRow[];
  readonly fields: readonly Field[];
  readonly rowsAffected: number;
  readonly command?: string | undefined;
}

/** The result of a single statement, or one result for each statement of a script. */
export type RunResult = Result<RawRow> | readonly RawStatementResult[];

/** Rows are emitted as they are, whatever type the driver gives them. */
type Emitted = Omit<RawStatementResult, "rows"> & { readonly rows: readonly unknown[] };

/** Emits the columns, the rows and the command tag. */
export function emitResult(emitter: EventEmitter, result: Emitted): void {
  if (result.fields.length > 0 || result.rows.length > 0) {
    emitColumns(emitter, result);
    emitRows(emitter, result.rows);
  } else if (result.command === undefined) {
    return void emitter.emit("emptyQuery", { name: "emptyQuery" });
  }
  emitCommand(emitter, result);
}

/** Calls `emit`. If a listener throws, the error is rethrown on the next tick, so that the next query still runs. */
export function emitSafely(emit: () => void): void {
  try {
    emit();
  } catch (error) {
    throwLater(error);
  }
}

export function throwLater(error: unknown): void {
  nextTick(() => {
    throw error;
  });
}

/** Creates new field objects for each result, as `pg` does, because some libraries rename fields in place. */
export function emitColumns(emitter: EventEmitter, result: Pick<Emitted, "fields">): void {
  const fields = result.fields.map(({ name, type, origin }) => ({
    name,
    tableID: origin?.table ?? 0,
    columnID: origin?.column ?? 0,
    dataTypeID: type,
    dataTypeSize: origin?.size ?? -1,
    dataTypeModifier: origin?.modifier ?? -1,
    format: "text",
  }));
  emitter.emit("rowDescription", { name: "rowDescription", fields });
}

export function emitRows(emitter: EventEmitter, rows: readonly unknown[]): void {
  for (const fields of rows) emitter.emit("dataRow", { name: "dataRow", fields });
}

/** Commands whose tag includes a count of changed or returned rows (PostgreSQL's `cmdtaglist.h`). */
const COUNTED = /^(?:INSERT|UPDATE|DELETE|MERGE|COPY|SELECT|FETCH|MOVE)$/;

/** Rebuilds the server's command tag, such as `INSERT 0 1`, `SELECT 3` or `CREATE TABLE`. */
export function emitCommand(emitter: EventEmitter, result: Emitted): void {
  const { command = "SELECT", rows, rowsAffected } = result;
  const count = COUNTED.test(command) ? ` ${rowsAffected || rows.length}` : "";
  const text = (command === "INSERT" ? "INSERT 0" : command) + count;
  emitter.emit("commandComplete", { name: "commandComplete", text });
}
