/** The application of docs/workers.md on the free plans. `npm run simulate -- --quotas` plays whole days. */

import { expect, test } from "vitest";
import { type Day, playDay } from "./quotas.ts";
import { IS_SHORT } from "../../../support/short.ts";

/** The days that come closest to a quota. In an outage it takes hours until the store is written at its lowest rate. */
const DAYS: readonly (Day & { readonly hours: number })[] = [
  { clients: "fresh", store: "none", replica: "frozen", hours: 0.5 },
  { clients: "fresh", store: "object", replica: "healthy", hours: 0.5 },
  { clients: "warm", store: "object+kv", replica: "frozen", hours: 2 },
  { clients: "warm", store: "kv", replica: "refusing", hours: 1 },
  { clients: "fresh", store: "redis", replica: "frozen", hours: 3 },
  { clients: "warm", store: "redis", replica: "healthy", hours: 1 },
  { clients: "fresh", store: "deno-kv", replica: "refusing", hours: 1 },
];

/** CI leaves out the longest days. */
const MAX_HOURS = IS_SHORT ? 1 : Infinity;

test.each(DAYS.filter(({ hours }) => hours <= MAX_HOURS))(
  "$clients isolates with the store $store and a $replica replica use at most a quarter of each quota",
  async (day) => {
    const { failed, used } = await playDay(day, day.hours, 1);
    expect(failed).toBe(0);
    expect(used.length).toBeGreaterThan(day.store === "none" ? 0 : 1);
    expect(used.filter(({ ratio }) => ratio > 0.25)).toEqual([]);
  },
);
