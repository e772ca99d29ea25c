/** The part of `npm run test:fleet -- --setup readme` that CI runs. */

import { expect, test } from "vitest";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { faultsOf, type Visit } from "./judge.ts";
import { play } from "./site.ts";

test.skipIf(whyNoCluster())(
  "visitors read their writes in both regions while the primary is dead",
  async () => {
    const visits: Visit[] = [];
    await play(async (site) => {
      await site.kill(site.primary);
      await site.traffic({ name: "primary killed", isReadOnly: true }, 0);
      await site.restart(site.primary);
    }, visits);
    expect(faultsOf(visits)).toEqual([]);
    expect(visits.some(({ phase, cookie }) => phase.isReadOnly && cookie !== "")).toBe(true);
  },
  240_000,
);
