/** The only server is stopped. A read and a write begin, and the server starts again. */

import { setTimeout as sleep } from "node:timers/promises";
import type { Outcome } from "../application.ts";
import { newKey } from "../cell.ts";
import { inAll, type Row } from "../row.ts";

/** Far longer than a call's retries last without the wait. */
const OUTAGE_MS = 4_000;

export const restart: Row<{ read: Outcome; write: Outcome; stored: number }> = {
  title: "waits for a restart",
  options: {},
  holds: { read: { server: "primary", rows: 0 }, write: "written", stored: 1 },
  limits: [],
  async play({ cells, databases }) {
    await inAll(databases, ({ primary }) => primary.stop());
    const started = sleep(OUTAGE_MS).then(() => inAll(databases, ({ primary }) => primary.start()));
    return await inAll(cells, async (cell) => {
      const key = newKey();
      const [read, write] = await Promise.all([
        cell.call({ read: newKey() }),
        cell.call({ write: key }),
      ]).finally(() => started);
      return { read, write, stored: await cell.stored(key) };
    });
  },
};
