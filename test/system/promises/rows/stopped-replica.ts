/** The replica answers, but no longer replays. The application goes on writing keys and reading them. */

import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { newKey, type Outcome } from "../application.ts";
import type { Cell } from "../cell.ts";
import { inAll, limitAt, PLACES, type Row } from "../row.ts";

const EVERY_MS = 1_000;
/** Against a hang. A stop shows after a health check, and another one 5 s later. */
const MAX_ROUNDS = 60;

type Reads = readonly Outcome[];

/** A single read may leave a healthy replica on a busy machine, so the last three count. */
const LAST = 3;
const LEFT: Reads = Array(LAST).fill({ server: "primary", rows: 1 });
const STAYED: Reads = Array(LAST).fill({ server: "replica", rows: 0 });

const UNMONITORED = {
  verdict: "if monitored",
  because: "Only health checks find a stop, and a client that ends after one request runs none. " +
    "Nor does a Worker's isolate over TCP. They learn of it from their store, if " +
    "[a coordinator](sharing.md#cloudflare-workers) or a process that stays in use shares it. " +
    "Otherwise their reads stay on the replica, unless they have `maxLagMs`.",
  seen: [{ reads: STAYED, withMonitor: LEFT }],
};

export const stoppedReplica: Row<{ readonly reads: Reads; readonly withMonitor?: Reads }> = {
  title: "leaves a stopped replica",
  options: { readPreference: "secondaryPreferred" },
  holds: { reads: LEFT },
  limits: [
    {
      setups: ["TCP", "Transaction pooler", "Neon over HTTP", "Neon over TCP", "PlanetScale"],
      kind: "new",
      ...UNMONITORED,
    },
    { setups: ["Hyperdrive"], kind: "warm", ...UNMONITORED },
  ],
  async play({ cells, databases, openWithMonitor }) {
    const monitored = await inAll(
      PLACES,
      (place) => limitAt(stoppedReplica, place) && openWithMonitor(place),
    );
    await inAll(databases, (database) => database.pauseReplay());
    const leaving = cells.map((cell, index) => monitored[index] ?? cell);
    const left = inAll(leaving, (cell) => lastReads(cell, (last) => isDeepStrictEqual(last, LEFT)));
    let isOver = false;
    void Promise.allSettled([left]).then(() => isOver = true);
    return await inAll([...cells.entries()], async ([index, cell]) => {
      if (monitored[index] === undefined) return { reads: (await left)[index] ?? [] };
      // It goes on until all the others have left.
      const reads = await lastReads(cell, (last) => isOver && isDeepStrictEqual(last, STAYED));
      return { reads, withMonitor: (await left)[index] ?? [] };
    });
  },
};

async function lastReads(cell: Cell, isSettled: (last: Reads) => boolean): Promise<Reads> {
  const reads: Outcome[] = [];
  while (reads.length < MAX_ROUNDS && !isSettled(reads.slice(-LAST))) {
    const key = newKey();
    await cell.write(key);
    reads.push(await cell.call({ read: key }));
    await sleep(EVERY_MS);
  }
  return reads.slice(-LAST);
}
