/** Clients that make one read each, while one of two replicas freezes and comes back. */

import { Deployment, REGIONS } from "./deployment.ts";
import type { StoreName } from "./stores.ts";
import { World } from "./world.ts";

/** A healthy read takes less, even if it waits for the store as long as it may. */
const DELAYED_MS = 200;

export interface Pace {
  readonly everyMs: number;
  /** How long the fault lasts, and how long the run goes on after it. */
  readonly spanMs: number;
}

export const RATES: Readonly<Record<string, Pace>> = {
  "1/min": { everyMs: 60_000, spanMs: 3_600_000 },
  "1/s": { everyMs: 1_000, spanMs: 120_000 },
  "100/s": { everyMs: 10, spanMs: 20_000 },
  "1000/s": { everyMs: 1, spanMs: 3_000 },
  // Every client that has not ended takes memory: four seconds would need over 4 GB.
  "10000/s": { everyMs: 0.1, spanMs: 500 },
};

export interface Incident extends Pace {
  readonly store: StoreName;
  /** Isolates report through `waitUntil`, and processes in `close()`. */
  readonly platform: "workers" | "processes";
  readonly hyperdrive?: boolean;
  /** In place of the freeze: these regions cannot reach the replica. The coordinator is in region 0. */
  readonly cutOff?: readonly number[];
  /** In place of the freeze: one long-lived client with ten reads a second cannot reach the replica. */
  readonly hasLoneObserver?: boolean;
}

export interface IncidentResult {
  readonly failed: number;
  readonly slowestMs: number;
  /** The reads that began during the fault, outside the regions that are cut off. */
  readonly reads: number;
  readonly delayed: number;
  /** The replica's share of those reads. */
  readonly servedRatio: number;
  /** From the fault to the start of the last delayed read; `Infinity` if that is in the fault's last tenth. */
  readonly avoidedAfterMs: number;
  /** From the end of the fault to the start of the first read that the replica serves. */
  readonly backAfterMs: number;
  /** The health checks sent to the replica during the fault. */
  readonly checks: number;
  readonly storeRequestsPerCall: number;
}

interface Read {
  /** Its start, counted from the start of the fault. */
  readonly at: number;
  readonly region: number;
  tookMs: number;
  servedBy?: string;
}

export async function playIncident(incident: Incident, seed: number): Promise<IncidentResult> {
  const { store, platform, everyMs, spanMs, hyperdrive = false, hasLoneObserver = false } =
    incident;
  const { cutOff = hasLoneObserver ? [REGIONS] : [] } = incident;
  using world = new World(seed, platform);
  const { agenda } = world;
  const deployment = new Deployment(world, { store, replicas: 2, hyperdrive });
  const faultAt = spanMs / 8;
  const reads: Read[] = [];
  world.every(everyMs, 0, faultAt + 2 * spanMs, () => {
    const region = Math.floor(world.random() * REGIONS);
    const read: Read = { at: agenda.now - faultAt, region, tookMs: Infinity };
    reads.push(read);
    world.invoke(region, async () => {
      const db = deployment.client();
      await db.query("select 1").then(({ servedBy }) => read.servedBy = servedBy, () => {});
      read.tookMs = agenda.now - faultAt - read.at;
      if (platform === "processes") await db.close();
    });
  });
  await world.runUntil(faultAt);
  deployment.checks = 0;
  deployment.cutOff = cutOff;
  if (cutOff.length === 0) deployment.replica.condition = "silent";
  if (hasLoneObserver) observe(world, deployment, faultAt + spanMs);
  await world.runUntil(faultAt + spanMs);
  const { checks } = deployment;
  deployment.cutOff = [];
  deployment.replica.revive();
  await world.runUntil(faultAt + 2 * spanMs + 60_000);
  const storeRequestsPerCall = world.usage.storeRequests / reads.length;
  return { ...summary(reads, spanMs, cutOff), checks, storeRequestsPerCall };
}

function observe(world: World, deployment: Deployment, untilMs: number): void {
  world.invoke(REGIONS, async () => {
    const db = deployment.client();
    while (world.agenda.now < untilMs) {
      await db.query("select 1");
      await world.delay(100);
    }
  });
}

function summary(
  reads: readonly Read[],
  spanMs: number,
  cutOff: readonly number[],
): Omit<IncidentResult, "checks" | "storeRequestsPerCall"> {
  const during = reads.filter(({ at, region }) =>
    at >= 0 && at < spanMs && !cutOff.includes(region)
  );
  const delayed = during.filter(({ tookMs }) => tookMs > DELAYED_MS);
  const lastDelayedAt = delayed.at(-1)?.at ?? 0;
  const firstBack = reads.find(({ at, servedBy }) => at >= spanMs && servedBy === "db2");
  return {
    failed: reads.filter(({ servedBy }) => servedBy === undefined).length,
    slowestMs: reads.reduce((most, { tookMs }) => Math.max(most, tookMs), 0),
    reads: during.length,
    delayed: delayed.length,
    servedRatio: during.filter(({ servedBy }) => servedBy === "db2").length / during.length,
    avoidedAfterMs: lastDelayedAt > 0.9 * spanMs ? Infinity : lastDelayedAt,
    backAfterMs: (firstBack?.at ?? Infinity) - spanMs,
  };
}
