/**
 * The CPU time in which workerd starts a Worker, as `workerd bench` measures it.
 *
 * @module
 */

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { median } from "../figure.ts";
import { WORKERD } from "./project.ts";

/** What is read of the output of `workerd bench --format=json`. */
export interface BenchOutput {
  readonly groups: readonly {
    readonly cases: readonly {
      readonly name: string;
      readonly cpuNs?: { readonly samples: readonly number[] };
    }[];
  }[];
}

/** `startup:total` is not used, because it includes making the snapshot, which a start from one does not pay for. */
const PHASES = ["startup:isolate", "startup:script", "startup:worker"];
const TIMEOUT_MS = 60_000;

/** Throws if the log of `--verbose` says that workerd has started a Worker without the snapshot it was to use. */
export function checkSnapshotTaken(log: string): void {
  const refusal = /startup snapshot skipped.*/.exec(log)?.[0];
  if (refusal !== undefined) throw new Error(`workerd refused the snapshot: ${refusal}`);
}

/** The sum of the phases' medians, in milliseconds. */
export function startUpMsOf({ groups }: BenchOutput): number {
  const cases = groups.flatMap((group) => group.cases);
  let nanos = 0;
  for (const phase of PHASES) {
    const samples = cases.find(({ name }) => name === phase)?.cpuNs?.samples;
    if (samples === undefined) throw new Error(`workerd did not measure ${phase}`);
    nanos += median(samples);
  }
  return nanos / 1_000_000;
}

/** Takes one sample. With `--quick` workerd starts the Worker only twice, so that contestants can take turns. */
export async function measureStartUp(config: string): Promise<number> {
  const args = ["bench", "--quick", "--verbose", "--format=json", config, "*/startup:*"];
  const { stdout, stderr } = await promisify(execFile)(WORKERD, args, { timeout: TIMEOUT_MS });
  checkSnapshotTaken(stderr);
  return startUpMsOf(JSON.parse(stdout) as BenchOutput);
}
