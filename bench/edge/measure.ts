/**
 * The `edge` benchmark: request latency of a Worker far from its database, with a connection per request, a pool object
 * near the database, or Neon's protocol. The network delay is simulated; workerd and PostgreSQL are real.
 *
 * @module
 */

import { startCluster, startProxy } from "../../test/support/cluster/mod.ts";
import { startDouble } from "../../test/adapters/connectors/neon/double.ts";
import { startWorkerd, type Workerd } from "../../test/system/workerd/workerd.ts";
import { fillAccounts } from "../accounts.ts";
import { bundleWorker } from "../worker-bundle.ts";
import { type Figure, figureOf, quantile } from "../figure.ts";
import { instant } from "../instant.ts";
import { type Contestant, interleave, type Tally } from "../rounds.ts";

/** The simulated round-trip time between the Worker and the database. */
export const ROUND_TRIP_MS = 12;

/** The size of a run of this benchmark. */
export interface EdgeEffort {
  readonly rounds: number;
  /** Sequential requests of each kind per turn. */
  readonly requests: number;
  /** Unmeasured requests of each kind that precede the measured requests. */
  readonly warmUps: number;
}

/** The median latencies of one turn. */
export interface EdgeSample {
  readonly selectMs: number;
  readonly transactionMs: number;
}

/** The results of one variant. */
export interface EdgeResult {
  readonly name: string;
  readonly consistsOf: string;
  readonly selectMs: Figure;
  readonly transactionMs: Figure;
}

/** The legend that is included in the report. */
export const EDGE_LEGEND: Readonly<Record<string, string>> = {
  selectMs: "latency of a request with one select by primary key",
  transactionMs: "the same for BEGIN, a select, an update and COMMIT",
  roundTripMs: "added to each answer that crosses the distance, and not to a TCP handshake; no TLS",
};

/** The variants that are compared. `by` is the query parameter that selects a variant in the Worker. */
export const EDGE_VARIANTS: readonly (Pick<EdgeResult, "name" | "consistsOf"> & {
  readonly by: string;
})[] = [
  { name: "a connection per request", consistsOf: "holdfast/postgres", by: "own" },
  { name: "the same by pg", consistsOf: "pg.Client", by: "pg" },
  { name: "the same by postgres.js", consistsOf: "fetch_types: false", by: "postgres.js" },
  { name: "a pool object near the database", consistsOf: "pooled(holdfast/postgres)", by: "pool" },
  {
    name: "Neon's HTTP and WebSocket",
    consistsOf: "holdfast/neon, its protocol's double",
    by: "neon",
  },
];

/** Starts PostgreSQL, the delaying proxies and workerd, and measures the variants in interleaved rounds. */
export async function measureEdge(effort: EdgeEffort): Promise<readonly EdgeResult[]> {
  await using cluster = await startCluster({
    replicas: 0,
    auth: "scram-sha-256",
    password: "pw",
  });
  await fillAccounts(cluster.primary);
  await using far = await startProxy(cluster.primary.port);
  await using double = await startDouble(cluster.primary.port);
  await using farDouble = await startProxy(double.port);
  for (const proxy of [far, farDouble]) await proxy.behave({ kind: "delay", ms: ROUND_TRIP_MS });
  const { sqlUrl, webSocketUrl, url } = double.options();
  const through = (address: string): string => {
    return address.replace(`:${double.port}/`, `:${farDouble.port}/`);
  };
  await using workerd = await startWorkerd({
    rules: "local",
    entry: { text: await bundleWorker(new URL("edge-worker.ts", import.meta.url)) },
    objects: ["HoldfastPool"],
    bindings: {
      NEAR_URL: cluster.primary.url(),
      FAR_URL: far.via(cluster.primary.url()),
      NEON: { url, sqlUrl: through(sqlUrl), webSocketUrl: through(webSocketUrl) },
      ROUND_TRIP_MS,
    },
  });
  const contestants = EDGE_VARIANTS.map((variant): Contestant<EdgeSample> => ({
    name: variant.name,
    measure: async () => ({
      selectMs: await medianOf(workerd, `/select?by=${variant.by}`, effort),
      transactionMs: await medianOf(workerd, `/transaction?by=${variant.by}`, effort),
    }),
  }));
  return summarise(await interleave(contestants, effort.rounds));
}

/** Reduces each contestant's samples to medians and ranges. */
export function summarise(tally: Tally<EdgeSample>): readonly EdgeResult[] {
  return EDGE_VARIANTS.map(({ name, consistsOf }) => ({
    name,
    consistsOf,
    selectMs: figureOf(tally, name, ({ selectMs }) => selectMs),
    transactionMs: figureOf(tally, name, ({ transactionMs }) => transactionMs),
  }));
}

async function medianOf(workerd: Workerd, path: string, effort: EdgeEffort): Promise<number> {
  const times: number[] = [];
  for (let n = -effort.warmUps; n < effort.requests; n++) {
    const startedAt = instant();
    const response = await workerd.fetch(path);
    if (!response.ok) throw new Error(`${path}: ${(await response.text()).slice(0, 200)}`);
    await response.text();
    if (n >= 0) times.push(instant() - startedAt);
  }
  return quantile(times, 0.5);
}
