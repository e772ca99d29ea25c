/** Streaming replication between scripted servers, as an ordinary role sees it. */

import type { ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import { Lag } from "../../../adapters/shared/postgres/admin/replication-lag.ts";

export type Fault = "stalled" | "disconnected" | "paused";

interface Servers extends Record<"a" | "b" | "c", ScriptedConnector> {
  readonly clock: { now(): number };
}

/** Makes `b` and `c` replicate from `a`. `write` commits there without a call. */
export function replicate(s: Servers, transitMs = 0, applyDelayMs = 0) {
  const now = (): number => s.clock.now();
  const commits = [now() - 3_600_000];
  const faults = new Map<object, { fault: Fault; position: number }>();
  s.a.report = () => ({ role: "primary", position: commits.length, reportedAt: now() });
  for (const replica of [s.b, s.c]) {
    const lag = new Lag();
    replica.report = () => {
      const sent = commits.filter((at) => at + transitMs <= now()).length;
      const { fault, position = sent } = faults.get(replica) ?? {};
      return {
        role: "replica",
        receiving: fault !== "disconnected" && s.a.condition === "up",
        receivedPosition: fault === "paused" ? sent : position,
        replayedPosition: position,
        replicatedAt: commits[position - 1] ?? 0,
        reportedAt: now(),
      };
    };
    replica.vitals = () => {
      const { receiving, receivedPosition, replayedPosition, replicatedAt } = replica.report();
      const positions = [receivedPosition, replayedPosition, replicatedAt];
      return {
        applyDelayMs,
        lagMs: lag.read([true, now(), receiving ? now() : null, false, ...positions]) ?? 0,
      };
    };
  }
  return {
    faults,
    write: () => commits.push(now()),
    stop: (replica: object, fault: Fault) =>
      faults.set(replica, { fault, position: commits.length }),
  };
}
