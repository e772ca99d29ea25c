/** The application of docs/workers.md on the free plans. `npm run simulate -- --quotas` plays whole days. */

import { expect, test } from "vitest";
import { APPLICATION_DAYS, playDay } from "./quotas.ts";

/** The pauses between the checks of a dead replica stop growing in the first half of this time. */
const HOURS = 4;
const DAYS = APPLICATION_DAYS.filter(({ clients, replica }) =>
  replica === (clients === "fresh" ? "frozen" : "healthy")
);

test.each(DAYS)(
  "$clients isolates with the store $store and a $replica replica use at most a quarter of each quota",
  async (day) => {
    const { failed, used } = await playDay(day, day.replica === "healthy" ? 1 : HOURS, 1);
    expect(failed).toBe(0);
    expect(used.length).toBeGreaterThan(day.store === "none" ? 0 : 1);
    expect(used.filter(({ ratio }) => ratio > 0.25)).toEqual([]);
  },
);
