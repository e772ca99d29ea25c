/** A visitor writes while the replica replays nothing, and reads in the same request, in the next, and 3 s later. */

import { setTimeout as sleep } from "node:timers/promises";
import { newKey, type Outcome } from "../application.ts";
import type { Cell } from "../cell.ts";
import { inAll, type Row } from "../row.ts";

const LATER_S = 3;

const FRESH = { server: "primary", rows: 1 } as const;
const STALE = { server: "replica", rows: 0 } as const;

interface Seen {
  readonly sameRequest: Outcome;
  readonly nextRequest: Outcome;
  readonly later: Outcome;
}

interface Cookie {
  readonly pair: string;
  readonly maxAgeS: number;
}

export const ownWrites: Row<Seen> = {
  title: "reads its own writes",
  options: { readPreference: "secondaryPreferred" },
  holds: { sameRequest: FRESH, nextRequest: FRESH, later: FRESH },
  limits: [{
    setups: ["PlanetScale"],
    verdict: `for ${LATER_S} s`,
    because: "PlanetScale reports no replication position. The cookie sends reads to the primary " +
      `and expires after ${LATER_S} s; then a replica serves them, even if it lacks the write.`,
    seen: [{ sameRequest: FRESH, nextRequest: FRESH, later: STALE }],
  }],
  async play({ cells, databases }) {
    await inAll(databases, (database) => database.pauseReplay());
    const visits = await inAll(cells, visit);
    await inAll(databases, (database) => database.replicate());
    // A cookie does not keep its reads from a replica that has caught up.
    await inAll(visits, ({ cell, read }) => cell.readUntil({ server: "replica", rows: 1 }, read));
    return visits.map(({ seen }) => seen);
  },
};

async function visit(cell: Cell) {
  const key = newKey();
  const call = { read: key, hasSession: true };
  // Now Hyperdrive's cache has the answer without the row.
  await cell.readUntil(STALE, () => cell.call(call));
  const response = await cell.request({ ...call, write: key });
  const sameRequest: Outcome = await response.json();
  const cookie = cookieOf(response);
  // The cookie's age is given, not measured: on a busy machine the next request can take seconds.
  const readAfter = (ageS: number): Promise<Outcome> =>
    cell.call(call, ageS < cookie.maxAgeS ? cookie.pair : "");
  const nextRequest = await readAfter(LATER_S - 1);
  await sleep(LATER_S * 1_000);
  const later = await readAfter(LATER_S);
  return { cell, seen: { sameRequest, nextRequest, later }, read: () => readAfter(LATER_S) };
}

function cookieOf({ headers }: Response): Cookie {
  const [, pair = "", maxAgeS = 0] =
    /^([^;]+); Max-Age=(\d+)/.exec(headers.get("set-cookie") ?? "") ?? [];
  return { pair, maxAgeS: Number(maxAgeS) };
}
