/**
 * Emits results as the protocol message events that a `pg` client forwards to its active query.
 *
 * @module
 */

import type { EventEmitter } from "node:events";
import type { FieldDef } from "pg";
import type { Field, RawRow, Result } from "../../src/model/result.ts";
import type { SessionSettings } from "../../src/model/session-settings.ts";
import type { Transfer } from "../../src/model/transfer.ts";
import { nextTick } from "./waiting/next-tick.ts";

/** A statement with its parameter values and the protocol that `pg` chose for it. */
export interface BoundStatement {
  readonly text: string;
  readonly values: readonly unknown[];
  readonly protocol: "simple" | "unnamed" | "named";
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

/** Emits the columns, the rows and the command tag. */
export function emitResult(emitter: EventEmitter, result: RawStatementResult): void {
  emitColumns(emitter, result);
  emitRows(emitter, result.rows);
  emitCommand(emitter, result);
}

export function emitCommand(emitter: EventEmitter, result: RawStatementResult): void {
  emitter.emit("commandComplete", { name: "commandComplete", text: tagOf(result) });
}

/** Calls `emit`. If a listener throws, the error is rethrown on the next tick, so that the next query still runs. */
export function emitSafely(emit: () => void): void {
  try {
    emit();
  } catch (error) {
    nextTick(() => {
      throw error;
    });
  }
}

/** Emits RowDescription if the result has columns or rows. `select from t` returns rows without columns. */
export function emitColumns(emitter: EventEmitter, { fields, rows }: RawStatementResult): void {
  if (fields.length === 0 && rows.length === 0) return;
  emitter.emit("rowDescription", { name: "rowDescription", fields: definitionsOf(fields) });
}

export function emitRows(emitter: EventEmitter, rows: readonly RawRow[]): void {
  for (const fields of rows) emitter.emit("dataRow", { name: "dataRow", fields });
}

/** Creates new field objects for each result, as `pg` does, because some libraries rename fields in place. */
function definitionsOf(fields: readonly Field[]): FieldDef[] {
  return fields.map(({ name, type, origin }) => ({
    name,
    tableID: origin?.table ?? 0,
    columnID: origin?.column ?? 0,
    dataTypeID: type,
    dataTypeSize: origin?.size ?? -1,
    dataTypeModifier: origin?.modifier ?? -1,
    format: "text",
  }));
}

/** Commands whose tag includes a count of changed or returned rows (PostgreSQL's `cmdtaglist.h`). */
const CHANGING: ReadonlySet<string> = new Set(["INSERT", "UPDATE", "DELETE", "MERGE", "COPY"]);
const RETURNING: ReadonlySet<string> = new Set(["SELECT", "FETCH", "MOVE"]);

/** Rebuilds the server's command tag, such as `INSERT 0 1`, `SELECT 3` or `CREATE TABLE`. */
export function tagOf({ command = "SELECT", rows, rowsAffected }: RawStatementResult): string {
  if (command === "INSERT") return `INSERT 0 ${rowsAffected}`;
  if (CHANGING.has(command)) return `${command} ${rowsAffected}`;
  // `select … into t` returns no rows, but its tag still has a count.
  return RETURNING.has(command) ? `${command} ${rows.length || rowsAffected}` : command;
}
