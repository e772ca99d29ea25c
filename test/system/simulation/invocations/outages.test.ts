/** Alerts and recorded changes with every store, through the stores' real code on virtual time. */

import { expect, test } from "vitest";
import { playOutages } from "./outages.ts";

const STORES = ["object", "object+kv", "kv", "redis", "deno-kv"] as const;
const PLANS = STORES.flatMap((store) =>
  (["refusing", "silent"] as const).map((fault) => ({ store, fault }))
);

test.each(PLANS)(
  "clients of one call send one alert and one all-clear for each $fault server, with the store $store",
  async (plan) => {
    const { alerts, stats } = await playOutages({ ...plan, everyMs: 2_600, spanMs: 60_000 }, 1);
    const distinct = [...new Map(alerts.map((one) => [one.id, one])).values()];
    const received = plan.store === "kv" ? distinct : alerts;
    expect(received.map(({ rule, phase, says }) => `${rule} ${phase} ${/db\d/.exec(says)?.[0]}`))
      .toEqual([
        "replicaDown firing db2",
        "replicaDown resolved db2",
        "noPrimary firing db1",
        "noPrimary resolved db1",
      ]);
    expect(distinct).toHaveLength(4);
    expect(stats?.sharing?.changes?.map(({ endpoint, change }) => `${endpoint} ${change}`))
      .toEqual(["db1 back", "db1 down", "db2 back", "db2 down"]);
    expect(stats).toMatchObject({ total: { available: 2 }, alerts: { firing: [] } });
  },
);

test("a process every ten minutes is enough for the alerts", async () => {
  const plan = { store: "redis", fault: "refusing", everyMs: 600_000, spanMs: 6_000_000 } as const;
  const { alerts } = await playOutages(plan, 1);
  expect(alerts.map(({ phase }) => phase)).toEqual(["firing", "resolved", "firing", "resolved"]);
});

test("four processes that live long send each rule's alert once", async () => {
  const plan = { store: "redis", fault: "refusing", everyMs: 500, spanMs: 45_000 } as const;
  const { alerts } = await playOutages({ ...plan, longLived: 4 }, 1);
  for (const phase of ["firing", "resolved"]) {
    expect(alerts.filter((one) => one.phase === phase).map(({ rule }) => rule).sort())
      .toEqual(["lowScore", "lowScore", "noPrimary", "replicaDown"]);
  }
});
