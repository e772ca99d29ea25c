/**
 * The child process of one contestant of the `features` benchmark. A turn's `workload` is the size.
 *
 * @module
 */

import { serveTurns } from "../child/serve-turns.ts";
import { measureTurn } from "../work.ts";
import { closedLoop, type WorkloadTurn } from "../workloads/turn.ts";
import type { Operation, Servers, Side } from "./feature.ts";
import { FEATURES } from "./features.ts";

/** The contestant to run, and its servers. */
export interface FeatureSetup {
  readonly name: Side;
  readonly title: string;
  readonly servers: Servers;
}

/** With a single caller, waking the process would be much of a small operation's time. */
const CALLERS_AT_SMALL_SIZE = 4;

function open({ name, title, servers }: FeatureSetup): Promise<Operation> {
  const feature = FEATURES.find((each) => each.title === title);
  if (feature === undefined || feature.runtime === "workerd") {
    throw new Error(`No feature of a child process is called ${JSON.stringify(title)}`);
  }
  return feature.open[name](servers);
}

await serveTurns((setup: FeatureSetup) => {
  let operation: Operation | undefined;
  return async ({ workload, turnMs }: WorkloadTurn) => {
    operation ??= await open(setup);
    const run = operation;
    const size = Number(workload);
    const callers = size === 1 ? CALLERS_AT_SMALL_SIZE : 1;
    return await measureTurn(() => closedLoop(() => run(size), callers, turnMs));
  };
});
