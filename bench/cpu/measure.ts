/**
 * The `cpu` benchmark measures the CPU time of the README's Worker: for an isolate's first write, a later one, and one that
 * waits while the primary restarts. A Worker cannot read its CPU time, so workerd's process is measured. That includes
 * the Durable Object, and workerd's own work for a request.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { startCluster } from "../../test/support/cluster/mod.ts";
import { median } from "../figure.ts";
import { bundleText } from "../isolate-host.ts";
import { driverWorker, OBJECT, readmeWorker, request, SCHEMA } from "../restart/workers.ts";
import { interleaveEach, type Samples } from "../rounds.ts";
import { cpuMicrosOf } from "../workloads/usage.ts";
import { startMeasuredWorkerd } from "../workloads/workerd.ts";

/** The size of a run of this benchmark. */
export interface CpuEffort {
  readonly rounds: number;
  readonly warmRequests: number;
  readonly downMs: number;
}

/** The CPU time of each kind of request. */
export interface CpuSample {
  readonly firstMs: number;
  readonly warmMs: number;
  readonly waitMs: number;
}

/** This benchmark's section of the JSON output. */
export interface CpuReport extends CpuEffort {
  readonly workers: Readonly<Record<string, Samples<CpuSample>>>;
}

interface Setup {
  readonly name: string;
  readonly source: string;
  readonly replicas: number;
}

const PG_WITH_RETRIES = `for (;;) {
    const client = new driver.Client(env.DATABASE_URL).on("error", () => {});
    if (await client.connect().then(() => true, () => false)) {
      await client.query(text, params);
      return waitUntil(client.end());
    }
    await scheduler.wait(500);
  }`;

const SETUPS: readonly Setup[] = [
  { name: "one server, no store", source: readmeWorker(""), replicas: 0 },
  { name: "one server, Durable Object", source: readmeWorker(OBJECT), replicas: 0 },
  { name: "with a replica, no store", source: readmeWorker(""), replicas: 1 },
  { name: "with a replica, Durable Object", source: readmeWorker(OBJECT), replicas: 1 },
  { name: "`pg`, a retry every 500 ms", source: driverWorker("pg", PG_WITH_RETRIES), replicas: 0 },
  { name: "no database", source: driverWorker("pg", ""), replicas: 0 },
];

/** What a request does after its response counts too. */
const AFTERWARDS_MS = 100;

export async function measureCpu(effort: CpuEffort): Promise<CpuReport> {
  const tally = await interleaveEach(SETUPS, effort.rounds, (setup) => measure(setup, effort));
  return { ...effort, workers: Object.fromEntries(tally) };
}

async function measure({ source, replicas }: Setup, effort: CpuEffort): Promise<CpuSample> {
  await using cluster = await startCluster({ replicas, auth: "scram-sha-256" });
  const { primary } = cluster;
  await primary.migrate(SCHEMA);
  const { workerd, pid } = await startMeasuredWorkerd({
    entry: { text: await bundleText(`${source}\nexport { HoldfastCoordinator as HOLDFAST };`) },
    objects: ["HOLDFAST"],
    bindings: { DATABASE_URL: primary.url(), REPLICA_URL: cluster.replicas[0]?.url() ?? "" },
  });
  await using running = workerd;
  const cpuMsOfWrite = async (meanwhile?: () => Promise<void>): Promise<number> => {
    const before = cpuMicrosOf(pid);
    await Promise.all([request(running, 1), meanwhile?.()]);
    await sleep(AFTERWARDS_MS);
    return (cpuMicrosOf(pid) - before) / 1_000;
  };
  const firstMs = await cpuMsOfWrite();
  const warm: number[] = [];
  while (warm.length < effort.warmRequests) warm.push(await cpuMsOfWrite());
  await primary.stop();
  const waitMs = await cpuMsOfWrite(() => sleep(effort.downMs).then(() => primary.start()));
  return { firstMs, warmMs: median(warm), waitMs };
}
