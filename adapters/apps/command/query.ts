/**
 * The `query` subcommand: runs one statement through the HTTP API, and prints its rows as a table.
 *
 * @module
 */

import type { Subcommand } from "./args.ts";
import type { ResultBody } from "../../shared/api-format/statement.ts";
import type { ApiClient } from "./api-client.ts";
import { EXIT, type ExitCode } from "./exit-code.ts";
import { milliseconds } from "./status-table.ts";
import { currentTerminal, print, printDiagnostic, printJson } from "./terminal.ts";
import { table, type TableCell } from "./text.ts";

/** Prints the rows to stdout, and the row count, endpoint and duration to stderr. */
export async function runQuery(
  api: ApiClient,
  { statement, params }: Extract<Subcommand, { readonly name: "query" }>,
  json: boolean,
): Promise<ExitCode> {
  // The table shows values in the database's text format (`raw`), so that none is rounded or converted.
  const body = { statement, params, raw: !json };
  const response = await api.request("/query", { method: "POST", body });
  const result = await response.json() as ResultBody; // the route guarantees this type
  if (json) {
    printJson(result);
    return EXIT.success;
  }
  const { kind, rows, fields, rowsAffected, servedBy, elapsedMs } = result;
  if (kind === "rows") {
    const heading = fields.map(({ name }): TableCell => ({ text: name, colour: "dim" }));
    const texts = rows as readonly (readonly (string | null)[])[]; // with `raw`, rows are arrays of text
    print(table([heading, ...texts.map((row) => row.map(cellOf))], currentTerminal()));
  }
  const count = kind === "rows" ? rows.length : rowsAffected;
  const summary = `${count} ${count === 1 ? "row" : "rows"}${kind === "rows" ? "" : " affected"}`;
  printDiagnostic(`${summary}, ${servedBy}, ${milliseconds(elapsedMs)}`);
  return EXIT.success;
}

function cellOf(text: string | null): TableCell {
  return text === null ? { text: "null", colour: "dim" } : { text };
}
