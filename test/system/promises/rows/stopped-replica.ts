/** The replica answers, but no longer replays. The application goes on writing keys and reading them. Then the primary restarts. */

import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { newKey, type Outcome } from "../application.ts";
import type { Cell } from "../cell.ts";
import type { Database } from "../databases.ts";
import { inAll, limitAt, PLACES, type Row } from "../row.ts";

const EVERY_MS = 1_000;
/** Against a hang. A stop shows after a health check, and another one 5 s later. */
const MAX_ROUNDS = 60;
/** Far longer than a read takes on the replica. */
const OUTAGE_MS = 2_000;

type Reads = readonly Outcome[];

/** A single read may leave a healthy replica on a busy machine, so the last three count. */
const LAST = 3;
const LEFT: Reads = Array(LAST).fill({ server: "primary", rows: 1 });
/** With one more read, which begins while the primary is down. */
const WAITED: Reads = [...LEFT, { server: "primary", rows: 1 }];
const STAYED: Reads = Array(LAST).fill({ server: "replica", rows: 0 });

const UNMONITORED = {
  verdict: "if monitored",
  because: "Only health checks find a stop, and a client that ends after one request runs none. " +
    "It learns of the stop from its store, if " +
    "[a coordinator](sharing.md#cloudflare-workers) or a client that stays in use shares it. " +
    "Otherwise its reads stay on the replica, unless they have `maxLagMs`.",
  seen: [{ reads: STAYED, withMonitor: WAITED }],
};

export const stoppedReplica: Row<{ readonly reads: Reads; readonly withMonitor?: Reads }> = {
  title: "leaves a stopped replica",
  options: { readPreference: "secondaryPreferred" },
  holds: { reads: WAITED },
  limits: [
    {
      setups: ["TCP", "Transaction pooler", "Neon over HTTP", "Neon over TCP", "PlanetScale"],
      kind: "new",
      ...UNMONITORED,
    },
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
    // These go on until all the others have left.
    const stayed = await inAll(
      [...cells.entries()],
      ([index, cell]) =>
        monitored[index] && lastReads(cell, (last) => isOver && isDeepStrictEqual(last, STAYED)),
    );
    const before = await left;
    const inRestart = await readsInRestart(leaving, databases);
    return inRestart.map((outcome, index) => {
      const reads = [...before[index] ?? [], outcome];
      return stayed[index] ? { reads: stayed[index], withMonitor: reads } : { reads };
    });
  },
};

async function readsInRestart(
  cells: readonly Cell[],
  databases: readonly Database[],
): Promise<Reads> {
  const written = await inAll(cells, async (cell) => {
    const key = newKey();
    await cell.write(key);
    return { cell, key };
  });
  await inAll(databases, ({ primary }) => primary.stop());
  const reads = inAll(written, ({ cell, key }) => cell.call({ read: key }));
  await sleep(OUTAGE_MS);
  await inAll(databases, ({ primary }) => primary.start());
  return await reads;
}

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
