/** The only server stops under a series of reads. A read and a write begin, and the server starts again. */

import { setTimeout as sleep } from "node:timers/promises";
import { newKey, type Outcome } from "../application.ts";
import type { Cell } from "../cell.ts";
import { inAll, type Row } from "../row.ts";

/** Far longer than a call's retries last without the wait. */
const OUTAGE_MS = 4_000;

interface Seen {
  /** Of the reads that ran while the server stopped. */
  readonly failed: readonly Outcome[];
  readonly read: Outcome;
  readonly write: Outcome;
  readonly stored: number;
}

export const restart: Row<Seen> = {
  title: "waits for a restart",
  options: {},
  holds: { failed: [], read: { server: "primary", rows: 0 }, write: "written", stored: 1 },
  limits: [],
  async play({ cells, databases }) {
    const outage = new AbortController();
    const series = new Map(cells.map((cell) => [cell, failedReads(cell, outage.signal)]));
    await inAll(databases, ({ primary }) => primary.stop());
    outage.abort();
    const seen = inAll([...series], async ([cell, interrupted]) => {
      const key = newKey();
      const [failed, read, write] = await Promise.all([
        interrupted,
        cell.call({ read: newKey() }),
        cell.call({ write: key }),
      ]);
      return { cell, key, failed, read, write };
    });
    await sleep(OUTAGE_MS);
    await inAll(databases, ({ primary }) => primary.start());
    return await inAll(await seen, async ({ cell, key, ...outcomes }) => ({
      ...outcomes,
      stored: await cell.stored(key),
    }));
  },
};

async function failedReads(cell: Cell, end: AbortSignal): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = [];
  while (!end.aborted) outcomes.push(await cell.call({ read: newKey() }));
  return outcomes.filter((outcome) => typeof outcome === "object" && "code" in outcome);
}
