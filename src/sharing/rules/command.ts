/**
 * Operator commands, applied to the shared state. Each is idempotent: repeated, it has no further
 * effect.
 *
 * `store.command()` takes `isolate` and `release`, `remove` and `add`, `failover` and `failback`. The same failover
 * within a minute counts once. Only `durableObject()` promotes the database as well, and refuses unknown ids.
 *
 * @module
 */

import type { Command } from "../../model/shared-state.ts";
import { changeEndpoint } from "./change-endpoint.ts";
import { close, type StepContext, takeOut } from "./shared-circuit.ts";
import type { Assigned, Cluster } from "./state.ts";

/**
 * The same change of roles within this time is a repetition (our choice: a minute, longer than an
 * operator waits for an answer).
 */
const AGAIN_MS = 60_000;

/** The state after a command. */
export function applyCommand(
  cluster: Cluster,
  command: Command,
  now: number,
  { rules }: StepContext,
): Cluster {
  if (command.type === "failover") {
    return assign(cluster, { from: command.from, to: command.to }, now);
  }
  if (command.type === "failback") {
    const last = cluster.assignment;
    // Repeated because its first answer was lost, a failback must not become another failover.
    if (!last || last.back) return cluster;
    return assign(cluster, { from: last.to, to: last.from, back: true }, now);
  }
  return changeEndpoint(cluster, command.endpoint, now, (endpoint) => {
    const { removed, ...added } = endpoint;
    const { circuit } = endpoint;
    const isIsolated = circuit.phase === "isolated";
    switch (command.type) {
      case "isolate":
        return isIsolated
          ? endpoint
          : takeOut(endpoint, { phase: "isolated", round: circuit.round + 1 });
      case "release":
        return isIsolated ? close(endpoint, now, rules) : endpoint;
      case "remove":
        if (removed) return endpoint;
        return takeOut(
          { ...endpoint, removed: true },
          isIsolated ? circuit : { phase: "closed", round: circuit.round },
        );
      case "add":
        if (!removed) return endpoint;
        // It comes back under slow start, like one that was down.
        return isIsolated ? added : close(added, now, rules);
    }
  });
}

function assign(
  cluster: Cluster,
  change: Pick<Assigned, "from" | "to" | "back">,
  now: number,
): Cluster {
  const last = cluster.assignment;
  const isSame = last?.from === change.from && last.to === change.to;
  // The answer to the first command may have been lost, so an early repetition changes nothing. A
  // late one is a new command.
  if (isSame && now - last.at < AGAIN_MS) return cluster;
  const number = (last?.number ?? 0) + 1;
  return { ...cluster, assignment: { number, ...change, at: now } };
}
