/**
 * Results in the form of postgres.js: a list of rows that has `count`, `command` and `columns`.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Field, Result as HoldfastResult } from "../../../../../mod.ts";
import type { StatementWatcher } from "../../../../connectors/postgres/connection/statements/statement-watcher.ts";
import { setColumn } from "../../../../shared/postgres/types/set-column.ts";
import { rowCountOf } from "../../statements.ts";
import type { Config } from "../options/config.ts";
import { parserOf, replacesParsers } from "../values/converters.ts";
import type { Column, Row } from "../types.ts";

/** The form of rows that a statement was asked for. */
export type RowForm = "object" | "values" | "raw";

/** Whether the driver has to return each row as a list. */
export function needsLists(config: Config, form: RowForm): boolean {
  const { column, value, row } = config;
  return form !== "object" || (column ?? value ?? row) !== undefined || replacesParsers(config);
}

interface Summary {
  readonly count: number | null;
  readonly command: string | null;
  readonly columns: readonly Column[];
}

/** The statement that a result is of, and where it ran. */
export interface Source {
  readonly text: string;
  readonly state: object;
  readonly sent: StatementWatcher["statement"];
}

/** The server process and its cancel key. They are `null` before the login's end, and behind Hyperdrive. */
export function stateOf({ pipeline }: StatementWatcher): object {
  return pipeline?.status.key ?? { pid: null, secret: null };
}

export function sourceOf(text: string, watcher: StatementWatcher): Source {
  return { text, state: stateOf(watcher), sent: watcher.statement };
}

export class Result extends Array<unknown> {
  #summary: Summary = { count: null, command: null, columns: [] };
  #source: Source | undefined;

  /** `map()` and its relatives return plain lists. */
  static override get [Symbol.species](): ArrayConstructor {
    return Array;
  }

  static with(rows: readonly unknown[], summary: Summary, source: Source): Result {
    const result = new Result();
    for (const row of rows) result.push(row);
    result.#summary = summary;
    result.#source = source;
    return result;
  }

  get count(): Summary["count"] {
    return this.#summary.count;
  }

  get command(): Summary["command"] {
    return this.#summary.command;
  }

  get columns(): Summary["columns"] {
    return this.#summary.columns;
  }

  get state(): object | null {
    return this.#source?.state ?? null;
  }

  get statement(): object {
    const { text: string, sent } = this.#source ?? {}, { columns } = this;
    return { name: sent?.name ?? "", string, types: [...sent?.description.types ?? []], columns };
  }
}

export function columnsOf(fields: readonly Field[], config: Config, form: RowForm): Column[] {
  return fields.map((field) => {
    const { name, type, origin } = field;
    const column = {
      name: config.column ? config.column(name) : name,
      type,
      table: origin?.table ?? 0,
      number: origin?.column ?? 0,
    };
    // Drizzle 1.0 decodes raw rows with it.
    return form === "raw"
      ? Object.defineProperty(column, "parser", { value: parserOf(field, config) })
      : column;
  });
}

/** Applies the form and the option `transform` to the driver's rows. */
export function rowsOf(
  rows: readonly unknown[],
  columns: readonly Column[],
  config: Config,
  form: RowForm,
): readonly unknown[] {
  if (!needsLists(config, form)) return rows;
  const { value: ofValue, row: ofRow } = config;
  if (form === "values" && !ofValue && !ofRow) return rows;
  return (rows as unknown[][]).map((values) => {
    const row: Row = form === "object" ? {} : [];
    for (const [at, column] of columns.entries()) {
      let value = values[at];
      if (form === "raw") value = value === null ? null : Buffer.from(value as string);
      else if (ofValue) value = ofValue(value, column);
      setColumn(row, column.name, value);
    }
    return ofRow ? ofRow(row) : row;
  });
}

/**
 * The result of a statement, or the list of a script's results. There a new result begins only with a statement that has
 * columns. Another statement gives the result before it its command, and its count if that has none.
 */
export function resultOf(
  all: readonly HoldfastResult[],
  config: Config,
  form: RowForm,
  source: Source,
): Result | Result[] {
  const results: Result[] = [];
  for (const one of all) {
    const command = one.command || null, count = rowCountOf(one);
    const before = one.fields.length === 0 && one.rows.length === 0 ? results.pop() : undefined;
    const columns = before?.columns ?? columnsOf(one.fields, config, form);
    const rows = before ?? rowsOf(one.rows, columns, config, form);
    results.push(Result.with(rows, { command, count: before?.count ?? count, columns }, source));
  }
  return results.length > 1 ? results : results[0] ?? new Result();
}
