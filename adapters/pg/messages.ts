/**
 * Results as the messages that `pg` reads: its clients hand them on to whatever query is under way.
 *
 * @module
 */

import type { EventEmitter } from "node:events";
import { nextTick } from "node:process";
import type { FieldDef } from "pg";
import type { Field, RawRow } from "../../src/model/result.ts";

/** What one statement came to. */
export interface Answered {
  readonly rows: readonly RawRow[];
  readonly fields: readonly Field[];
  readonly rowsAffected: number;
  readonly command?: string | undefined;
}

/** Tells the columns, the rows and the command tag. */
export function tellResult(to: EventEmitter, answer: Answered): void {
  tellColumns(to, answer);
  tellRows(to, answer.rows);
  tellCommand(to, answer);
}

export function tellCommand(to: EventEmitter, answer: Answered): void {
  to.emit("commandComplete", { name: "commandComplete", text: tagOf(answer) });
}

/** What a caller's own function throws is the caller's, and the next query has its turn all the same. */
export function tellSafely(tell: () => void): void {
  try {
    tell();
  } catch (error) {
    nextTick(() => {
      throw error;
    });
  }
}

/** Tells the columns, if the statement has any. `select from t` has rows and none. */
export function tellColumns(to: EventEmitter, { fields, rows }: Answered): void {
  if (fields.length === 0 && rows.length === 0) return;
  to.emit("rowDescription", { name: "rowDescription", fields: definitionsOf(fields) });
}

export function tellRows(to: EventEmitter, rows: readonly RawRow[]): void {
  for (const fields of rows) to.emit("dataRow", { name: "dataRow", fields });
}

/** New objects for each result, as with `pg`: tools rename the fields in place. */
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

/** Commands whose tag has a count (`cmdtaglist.h`): of rows changed, or of rows returned. */
const CHANGING: ReadonlySet<string> = new Set(["INSERT", "UPDATE", "DELETE", "MERGE", "COPY"]);
const RETURNING: ReadonlySet<string> = new Set(["SELECT", "FETCH", "MOVE"]);

/** The command tag as the server wrote it: `INSERT 0 1`, `SELECT 3`, `CREATE TABLE`. */
export function tagOf({ command = "SELECT", rows, rowsAffected }: Answered): string {
  if (command === "INSERT") return `INSERT 0 ${rowsAffected}`;
  if (CHANGING.has(command)) return `${command} ${rowsAffected}`;
  // `select … into t` returns no row and has a count all the same.
  return RETURNING.has(command) ? `${command} ${rows.length || rowsAffected}` : command;
}
