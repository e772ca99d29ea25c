import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { whyNoCluster, whyNoPgpool, whyNoPooler } from "../../support/cluster/mod.ts";
import { SEED } from "../../support/seed.ts";
import { SURFACES, TOPOLOGIES, type Topology } from "./program.ts";
import { type Servers, startServers } from "./run/servers.ts";
import { report, tryProgram } from "./search.ts";
import { seedCount } from "../../support/short.ts";

/** For each surface. All together take about a minute. */
const PROGRAMS: Readonly<Record<Topology, number>> = {
  direct: 30,
  pooler: 10,
  replica: 10,
  hedged: 8,
  pgpool: 8,
  neon: 4,
};
const SHRINK_MS = 20_000;

describe.for(TOPOLOGIES)("%s", (topology) => {
  const obstacle = whyNoCluster() ?? (topology === "pooler" ? whyNoPooler() : undefined) ??
    (topology === "pgpool" ? whyNoPgpool() : undefined);
  if (obstacle !== undefined) console.warn(obstacle);

  describe.skipIf(obstacle !== undefined)("random programs behave as with pg", () => {
    let servers: Servers;
    beforeAll(async () => {
      servers = await startServers(topology);
    });
    afterAll(() => servers[Symbol.asyncDispose]());

    test.for(SURFACES)("%s", { timeout: 300_000 }, async (surface) => {
      const first = SEED + 1_000 * TOPOLOGIES.indexOf(topology);
      let hedged = 0;
      // Only a read that takes over a millisecond is hedged, so a fast machine needs more programs for one.
      const count = () =>
        topology === "hedged" && hedged === 0 ? 5 * PROGRAMS.hedged : seedCount(PROGRAMS[topology]);
      for (let seed = first; seed < first + count(); seed++) {
        const trial = { servers, surface, seed };
        const { differences: [difference], hedges } = await tryProgram(trial);
        expect(difference && await report(trial, difference, SHRINK_MS)).toBeUndefined();
        hedged += hedges;
      }
      expect(hedged).toBeGreaterThanOrEqual(Number(topology === "hedged"));
    });
  });
});

test.skipIf(whyNoCluster() ?? whyNoPgpool())(
  "a refusal as read-only leaves a client the state that a cast may have set",
  async () => {
    await using servers = await startServers("pgpool");
    const { differences } = await tryProgram({ servers, surface: "pool", seed: 387_545_124 });
    expect(differences).toEqual([]);
  },
);
