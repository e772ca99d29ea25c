import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";
import { COUNTERS, type Job } from "./round-trips-jobs.ts";
import { countRoundTrips } from "./round-trips.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** On a busy machine one connection may serve two reads before another has logged in: the fewest of so many tries count. */
const TRIES = 8;

describe.skipIf(missing)(`a request's connections in workerd ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let place: Workerd;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
    await cluster.primary.query(COUNTERS);
    place = await startWorkerd({ entry: new URL("round-trips-worker.ts", import.meta.url) });
  });
  afterAll(async () => {
    await place?.dispose();
    await cluster?.stop();
  });

  // The start and two messages of SCRAM are three. The first question goes with the last of them, and once the server is
  // known so does a read, or the beginning of a transaction.
  describe.each(["one address", "a primary and a replica"])("with %s", (shape) => {
    test.each<[Job, number, number, number, number]>([
      ["read", 4, 3, 1, 1],
      ["write", 4, 4, 1, 1],
      ["three reads", 4, 3, 3, 3],
      ["transaction", 6, 5, 1, 2],
      ["batch", 5, 4, 1, 3],
    ])(
      "%s: %i round trips in the first request, %i in the next, on %i connections",
      async (job, first, next, connections, rows) => {
        const expected = [[first, connections], [next, connections]];
        let costs: number[][] = [];
        for (let run = 0; run < TRIES && String(costs) !== String(expected); run++) {
          // Nothing is known of the server at a new port.
          await using trips = await countRoundTrips(cluster.primary.port);
          trips.delayMs = 10 * (run + 1);
          const url = trips.via(cluster.primary.url());
          const target = shape === "one address" ? url : [url, cluster.replicas[0]?.url()];
          const cost = async (): Promise<number[]> => {
            trips.longest = trips.connections = 0;
            const body = JSON.stringify({ job, target });
            expect(await (await place.fetch("/", { method: "POST", body })).json()).toBe(rows);
            return [trips.longest, trips.connections];
          };
          costs = [await cost(), await cost()];
        }
        expect(costs).toEqual(expected);
        expect(place.takeLogs()).toEqual([]);
      },
    );
  });
});
