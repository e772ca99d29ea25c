/** The replica receives nothing more. A key is written, and read until the replica is too far behind to lack it. */

import { setTimeout as sleep } from "node:timers/promises";
import { newKey, type Outcome } from "../application.ts";
import { inAll, type Row } from "../row.ts";
import { USUAL_INTERVAL_MS } from "../../../../src/health/rules/probe-schedule.ts";

const MAX_LAG_MS = 2_000;
/** The age of data that docs/replicas.md allows, and the second in which MySQL counts. */
const MAX_AGE_MS = MAX_LAG_MS + USUAL_INTERVAL_MS + 1_000;
const EVERY_MS = 1_000;

export const maxLag: Row<Outcome> = {
  title: "keeps to `maxLagMs`",
  options: { readPreference: { mode: "secondaryPreferred", maxLagMs: MAX_LAG_MS } },
  holds: { server: "primary", rows: 1 },
  limits: [],
  async play({ cells, databases }) {
    await inAll(databases, (database) => database.stallStream());
    return await inAll(cells, async (cell) => {
      const key = newKey();
      await cell.write(key);
      const dueAt = performance.now() + MAX_AGE_MS;
      // Earlier reads may miss the key. They give the clients, the store and the cache something stale to remember.
      while (performance.now() < dueAt) {
        await cell.call({ read: key });
        await cell.write(newKey());
        await sleep(EVERY_MS);
      }
      return await cell.call({ read: key });
    });
  },
};
