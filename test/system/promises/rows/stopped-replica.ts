/** The replica answers, but no longer replays. The application goes on writing keys and reading them. */

import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { Outcome } from "../application.ts";
import { type Cell, newKey } from "../cell.ts";
import { inAll, type Row } from "../row.ts";

const EVERY_MS = 1_000;
/** Against a hang. A stop shows after a health check, and another one 5 s later. */
const MAX_ROUNDS = 60;

/** A single read may leave a healthy replica on a busy machine, so the last three count. */
const LAST = 3;
const LEFT: readonly Outcome[] = Array(LAST).fill({ server: "primary", rows: 1 });
const STAYED: readonly Outcome[] = Array(LAST).fill({ server: "replica", rows: 0 });

export const stoppedReplica: Row<readonly Outcome[]> = {
  title: "leaves a stopped replica",
  options: { readPreference: "secondaryPreferred" },
  holds: LEFT,
  limits: [],
  async play({ cells, databases }) {
    await inAll(databases, (database) => database.pauseReplay());
    const pending = new Set(cells.filter(({ isPromised }) => isPromised));
    /** A cell without the promise goes on until all others have left. */
    const isSettled = (cell: Cell, last: readonly Outcome[]): boolean =>
      cell.isPromised
        ? isDeepStrictEqual(last, LEFT)
        : pending.size === 0 && isDeepStrictEqual(last, STAYED);
    return await inAll(cells, async (cell) => {
      const reads: Outcome[] = [];
      while (reads.length < MAX_ROUNDS && !isSettled(cell, reads.slice(-LAST))) {
        const key = newKey();
        await cell.write(key);
        reads.push(await cell.call({ read: key }));
        await sleep(EVERY_MS);
      }
      console.log(cell.title, reads.length);
      pending.delete(cell);
      return reads.slice(-LAST);
    });
  },
};
