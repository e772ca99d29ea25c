/** What servers say of themselves, one after the other, and who is believed to be what. */

import type { ObservedRole } from "../../../../src/model/role-event.ts";
import type { Topology } from "../../../../src/model/topology.ts";
import type { RoleReport } from "../../../../src/model/role-report.ts";
import { stepTopology, type TopologyEvent } from "../../../../src/topology/rules/topology.ts";
import { member } from "../../model/member.ts";

/** A transaction's bytes. */
export const BYTES: number = 100;
/** Between two transactions. */
export const EVERY_MS: number = 20;
export const SECOND: number = 1_000;

export function primary(
  generation: number,
  transactions: number,
  more: Partial<RoleReport> = {},
): RoleReport {
  const position = transactions * BYTES;
  return { role: "primary", generation, transactions, position, followers: 0, ...more };
}

/** Promoted when it had so many, on a server that has not been started since. */
export function promoted(generation: number, had: number, own = 0): RoleReport {
  return primary(generation, had + own, { forkedAt: had * BYTES, replicatedAt: had * EVERY_MS });
}

export function replica(
  timeline: number | undefined,
  transactions: number,
  receiving = true,
): RoleReport {
  const told = timeline === undefined ? {} : { timeline };
  return {
    role: "replica",
    transactions,
    replicatedAt: transactions * EVERY_MS,
    receiving,
    ...told,
  };
}

export function cluster(...ids: readonly string[]): Topology {
  return {
    epoch: 0,
    members: ids.map((id) => member(id, { role: id === "a" ? "primary" : "replica" })),
  };
}

export type Word = readonly [
  at: number,
  id: string,
  answer: RoleReport | "silence",
  position?: number,
];

export function after(start: Topology, ...words: readonly Word[]): Topology {
  return words.reduce((topology, [at, id, answer, position]) => {
    const event: TopologyEvent = answer === "silence"
      ? { type: "missed", id, position }
      : { type: "reported", id, report: answer };
    return stepTopology(topology, event, at * SECOND);
  }, start);
}

export function roles({ members }: Topology): Record<string, ObservedRole> {
  return Object.fromEntries(members.map(({ endpoint, role }) => [endpoint.id, role]));
}
