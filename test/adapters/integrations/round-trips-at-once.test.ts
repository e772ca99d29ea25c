/** The round trips of statements that start together, beside those of the driver that an entry replaces. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { ClientName } from "../../../bench/round-trips/clients.ts";
import {
  countRequests,
  CREATE_TABLES,
  type RequestName,
  type RequestTrips,
} from "../../../bench/round-trips/requests.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { whyNoIdleCheck } from "../../support/idle.ts";
import { SteppingProxy } from "../../support/stepping-proxy.ts";

const missing = whyNoCluster() ?? whyNoIdleCheck();
if (missing) console.error(missing);

const BOTH: readonly ClientName[] = ["pg", "postgres.js 3"];

/** An entry may take two more round trips than the best of its models, or else `extra`: in a first request, and a sixth. */
type Row = readonly [
  entry: ClientName,
  max: number,
  request: RequestName,
  models: readonly ClientName[],
  extra?: readonly [first: number, sixth: number],
];

const ROWS: readonly Row[] = [
  ["holdfast/pg", 10, "5 reads", ["pg"]],
  ["holdfast/pg", 10, "50 reads", ["pg"]],
  ["holdfast/pg", 10, "50 inserts", ["pg"]],
  ["holdfast/pg", 10, "a transaction of 20 inserts", ["pg"]],
  ["holdfast/pg", 1, "5 reads", ["pg"]],
  ["holdfast/pg", 1, "50 reads", ["pg"]],
  ["holdfast/pg", 1, "50 inserts", ["pg"]],
  ["holdfast/pg", 1, "a transaction of 20 inserts", ["pg"]],
  ["compat/postgres", 10, "5 reads", ["postgres.js 3"]],
  ["compat/postgres", 10, "50 reads", ["postgres.js 3"]],
  ["compat/postgres", 10, "50 inserts", ["postgres.js 3"]],
  ["compat/postgres", 10, "a transaction of 20 inserts", ["postgres.js 3"]],
  ["compat/postgres", 1, "5 reads", ["postgres.js 3"]],
  ["compat/postgres", 1, "50 reads", ["postgres.js 3"]],
  // A pipelined write that is retried would run after those behind it, so these are not pipelined.
  ["compat/postgres", 1, "50 inserts", ["pg"]],
  ["compat/postgres", 1, "a transaction of 20 inserts", ["postgres.js 3"]],
  // By default, `connect()` does not pipeline writes outside a transaction.
  ["connect()", 10, "5 reads", BOTH],
  ["connect()", 10, "50 reads", BOTH],
  // Eight connections open only after the first two logins.
  ["connect()", 10, "50 inserts", ["pg"], [4, 0]],
  ["connect()", 10, "a transaction of 20 inserts", BOTH],
  ["connect()", 1, "5 reads", BOTH],
  ["connect()", 1, "50 reads", BOTH],
  ["connect()", 1, "50 inserts", ["pg"]],
  ["connect()", 1, "a transaction of 20 inserts", BOTH],
];

describe.skipIf(missing)(`statements that start together ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let proxy: SteppingProxy;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(CREATE_TABLES);
    proxy = new SteppingProxy(cluster.primary);
  });
  afterAll(async () => {
    proxy?.[Symbol.dispose]();
    await cluster?.stop();
  });

  const counted = new Map<string, RequestTrips>();

  /** Counts each case once, because several rows have the same model. */
  async function tripsOf(
    name: ClientName,
    max: number,
    request: RequestName,
  ): Promise<RequestTrips> {
    const key = [name, max, request].join();
    const trips = counted.get(key) ?? await countRequests(proxy, name, { request, max });
    counted.set(key, trips);
    return trips;
  }

  test("the proxy counts TCP's handshake, the login and each statement that waits for another", async () => {
    expect(await tripsOf("pg", 10, "5 reads")).toEqual({ first: 3, sixth: 1 });
    expect(await tripsOf("pg", 10, "50 reads")).toEqual({ first: 7, sixth: 5 });
    expect(await tripsOf("pg", 1, "50 reads")).toEqual({ first: 52, sixth: 50 });
    expect(await tripsOf("postgres.js 3", 1, "50 reads")).toEqual({ first: 7, sixth: 1 });
  });

  test.for(ROWS)(
    "%s with max: %i, %s, takes about as many round trips as %j",
    async ([entry, max, request, models, [extraFirst, extraSixth] = [2, 2]]) => {
      const theirs: RequestTrips[] = [];
      for (const model of models) theirs.push(await tripsOf(model, max, request));
      const own = await tripsOf(entry, max, request);
      const best = (which: keyof RequestTrips) => Math.min(...theirs.map((trips) => trips[which]));
      expect.soft(own.first, "the first request").toBeLessThanOrEqual(best("first") + extraFirst);
      expect.soft(own.sixth, "the sixth request").toBeLessThanOrEqual(best("sixth") + extraSixth);
    },
  );
});
