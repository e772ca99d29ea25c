/**
 * Tables of the docs that are made from the source: a script writes them between two marks, and a test says when they are
 * not what they should be.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./step.ts";

/** One table of one page. */
export interface PageTable {
  /** Such as `docs/options.md`. */
  readonly page: string;
  /** The marks are `<!-- name: made by … -->` and `<!-- /name -->`. */
  readonly name: string;
  /** The script that writes it. */
  readonly script: string;
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** As `deno fmt` would have it: every column as wide as its widest cell. */
export function textOf({ head, rows }: Pick<PageTable, "head" | "rows">): string {
  const safe = rows.map((row) => row.map((cell) => cell.replaceAll("|", "\\|")));
  const widths = head.map((title, column) =>
    Math.max(title.length, ...safe.map((row) => row[column]?.length ?? 0))
  );
  const line = (row: readonly string[]): string =>
    `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(" | ")} |`;
  const rule = `| ${widths.map((width) => "-".repeat(width)).join(" | ")} |`;
  return [line(head), rule, ...safe.map(line)].join("\n");
}

/** The page with the table as it should be. Throws when the marks are missing. */
function withTable(page: string, table: PageTable): string {
  const [first, last] = [
    `<!-- ${table.name}: made by ${table.script} -->`,
    `<!-- /${table.name} -->`,
  ];
  const begin = page.indexOf(first);
  const end = page.indexOf(last);
  if (begin === -1 || end < begin) throw new Error(`${table.page} lacks ${first} … ${last}`);
  return `${page.slice(0, begin + first.length)}\n\n${textOf(table)}\n\n${page.slice(end)}`;
}

/** What is wrong with the page's table, or an empty string. */
export function complaintAbout(table: PageTable): string {
  const is = readFileSync(join(ROOT, table.page), "utf8");
  return withTable(is, table) === is
    ? ""
    : `The table "${table.name}" in ${table.page} is an old one: run \`node ${table.script}\``;
}

/** What such a script does: writes its table, or with `--check` only says whether it is what it should be. */
export function writeOrCheck(table: PageTable): void {
  const path = join(ROOT, table.page);
  if (!process.argv.includes("--check")) {
    writeFileSync(path, withTable(readFileSync(path, "utf8"), table));
  }
  const complaint = complaintAbout(table);
  if (complaint === "") return;
  console.error(complaint);
  process.exitCode = 1;
}
