/**
 * Runs a contestant in its own workerd. A Worker cannot read its CPU time or memory, so the process is measured.
 *
 * @module
 */

import process from "node:process";
import { commandOf, tree } from "../../test/support/cluster/processes.ts";
import {
  startWorkerd,
  type Workerd,
  type WorkerdOptions,
} from "../../test/system/workerd/workerd.ts";
import type { ContestantProcess } from "../child/contestant-process.ts";
import { measureTurn } from "../work.ts";
import { bundleWorker } from "../worker-bundle.ts";
import { HOLDFAST } from "./drivers.ts";
import { closedLoop, type WorkloadSample, type WorkloadSetup, type WorkloadTurn } from "./turn.ts";
import { cpuMicrosOf, peakMbOf } from "./usage.ts";

/**
 * Starts workerd without the imitation of a deployed Worker, which would be measured too. Must not be called concurrently:
 * Miniflare does not expose workerd's pid, so it is found as the new child process.
 */
export async function startMeasuredWorkerd(
  options: WorkerdOptions,
): Promise<{ workerd: Workerd; pid: number }> {
  const others = new Set(tree(process.pid));
  const workerd = await startWorkerd({ ...options, rules: "local" });
  const pid = tree(process.pid).find((each) =>
    !others.has(each) && commandOf(each).includes("workerd")
  );
  if (pid !== undefined) return { workerd, pid };
  await workerd.dispose();
  throw new Error("workerd's process was not found");
}

export async function startInWorkerd(
  entry: URL,
  { name, target }: WorkloadSetup,
): Promise<ContestantProcess<WorkloadTurn, WorkloadSample>> {
  const text = await bundleWorker(entry, true);
  const { workerd, pid } = await startMeasuredWorkerd({
    entry: { text },
    // The other drivers create a pool per request, whereas holdfast's pool serves the whole isolate.
    bindings: { name, target: { ...target, max: name === HOLDFAST ? target.max : 1 } },
  });
  const address = await workerd.mf.ready;
  return {
    name,
    take: async ({ workload, turnMs }) => {
      const url = new URL(`?workload=${encodeURIComponent(workload)}`, address);
      const before = cpuMicrosOf(pid);
      const work = await measureTurn(() => closedLoop(() => request(url), 1, turnMs));
      return { ...work, cpuMicros: cpuMicrosOf(pid) - before, peakMb: peakMbOf(pid) };
    },
    stop: () => workerd.dispose(),
  };
}

const REQUEST_TIMEOUT_MS = 10_000;

async function request(url: URL): Promise<void> {
  const response = await fetch(url, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
  const body = await response.text();
  if (body !== "read") throw new Error(body.slice(0, 300));
}
