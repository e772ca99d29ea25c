/** The table of promises in docs/matrix.md. As a program it writes the table; `promises.test.ts` plays it. */

import { type PageTable, writeOrCheck } from "../../../scripts/page-table.ts";
import { KINDS, limitAt, type Row } from "./row.ts";
import { deadReplica, frozenReplica } from "./rows/lost-replica.ts";
import { maxLag } from "./rows/max-lag.ts";
import { ownWrites } from "./rows/own-writes.ts";
import { restart } from "./rows/restart.ts";
import { stoppedReplica } from "./rows/stopped-replica.ts";
import { writeOutcome } from "./rows/write-outcome.ts";
import { type Setup, SETUPS } from "./setups.ts";

export const ROWS: readonly Row[] = [
  restart,
  deadReplica,
  frozenReplica,
  stoppedReplica,
  maxLag,
  ownWrites,
  writeOutcome,
];

const NOTES = [...new Set(ROWS.flatMap(({ limits }) => limits.map(({ because }) => because)))];

function markOf(note: string): string {
  return `[${NOTES.indexOf(note) + 1}]`;
}

/** One verdict if both kinds of client have the same. */
function verdictOf(row: Row, setup: Setup): string {
  const verdicts = KINDS.map((kind) => {
    const limit = limitAt(row, { setup, kind });
    return limit === undefined ? "yes" : `${limit.verdict} ${markOf(limit.because)}`;
  });
  if (new Set(verdicts).size === 1) return String(verdicts[0]);
  return KINDS.map((kind, index) => `${kind}: ${verdicts[index]}`).join("; ");
}

const place = { page: "docs/matrix.md", script: "test/system/promises/table.ts" };

export const TABLES: readonly PageTable[] = [{
  ...place,
  name: "promises",
  head: ["A client", ...SETUPS.map(({ name }) => name)],
  rows: ROWS.map((row) => [row.title, ...SETUPS.map((setup) => verdictOf(row, setup))]),
}, {
  ...place,
  name: "limits",
  head: ["Note", "Where the promise ends"],
  rows: NOTES.map((note) => [markOf(note), note]),
}];

if (import.meta.main) {
  for (const table of TABLES) writeOrCheck(table);
}
