/**
 * Orders competing primaries by the rule that clients use.
 *
 * @module
 */

import { freshLoad, type Member } from "../../../../../src/model/topology.ts";
import { choosePrimary } from "../../../../../src/topology/rules/choose-primary.ts";
import type { InspectedServer } from "../facts.ts";

/** Negative: a new client writes to `first`, which is listed before `second`. 0: it writes to neither. */
export function precedence(
  first: InspectedServer,
  second: InspectedServer,
  replicas: readonly InspectedServer[],
): number {
  const [a, b] = [memberOf(first), memberOf(second)];
  const age = (a.generation ?? 0) - (b.generation ?? 0);
  if (a.system !== b.system) {
    return (second.role.followers ?? 0) - (first.role.followers ?? 0) || -age;
  }
  const [older, newer] = age > 0 ? [b, a] : [a, b];
  const chosen = choosePrimary({ older, newer, replicas: replicas.map(memberOf) });
  return Number(chosen === b) - Number(chosen === a);
}

function memberOf({ role: report, urlHost }: InspectedServer): Member {
  const { generation, system } = report;
  const lastReport = { report, at: 0 };
  // The rule reads no other field.
  return {
    endpoint: { id: urlHost.name },
    generation,
    system,
    said: lastReport,
    load: freshLoad(),
  } as Member;
}
