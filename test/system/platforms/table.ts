/**
 * The results as a table: a row for each event and way, a column for each driver.
 */

import type { PageTable } from "../../../scripts/page-table.ts";
import { EVENTS } from "./events.ts";
import { complaintsOf, seconds, type Verdict } from "./judge.ts";
import type { Round } from "./play.ts";
import { DRIVERS, WAY_NAMES, WAYS } from "./ways.ts";

export interface Result extends Round {
  readonly verdicts: readonly Verdict[];
}

/** A cell with a fault is bold. */
export function table(results: readonly Result[]): Pick<PageTable, "head" | "rows"> {
  return { head: ["Event", "Way", ...DRIVERS], rows: results.flatMap(rowsOf) };
}

function rowsOf({ event, verdicts }: Result): string[][] {
  const ways = WAY_NAMES.filter((way) => verdicts.some((verdict) => verdict.way === way));
  return ways.map((way, index) => [
    index === 0 ? EVENTS[event].title : "",
    WAYS[way].title,
    ...DRIVERS.map((driver) =>
      cell(verdicts.find((verdict) => verdict.way === way && verdict.driver === driver))
    ),
  ]);
}

export function cell(verdict: Verdict | undefined): string {
  if (verdict === undefined) return "–";
  const pause = `${verdict.resumed ? "" : "over "}${seconds(verdict.pauseMs)}`;
  const counts = [...verdict.counts].map(([finding, count]) =>
    `${count} ${count === 1 ? finding.replace(/(?<!ou)s\b/, "") : finding}`
  );
  const text = [pause, ...counts].join(", ");
  return complaintsOf(verdict).length === 0 ? text : `**${text}**`;
}
