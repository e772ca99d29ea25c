/**
 * What an endpoint's reports show over time. A pure part of `topology.ts`.
 *
 * @module
 */

import type { RoleReport } from "../../model/role-report.ts";
import type { Member, Trend } from "../../model/topology.ts";

/** The most servers remembered at one address: Aurora has up to 15 readers and a writer. */
const MAX_SERVERS = 16;

/** The trend after one more report. */
export function nextTrend(
  { trend, said, absence }: Member,
  { role, generation, server, transactions = 0, receiving }: RoleReport,
  now: number,
): Trend {
  const last = said?.report;
  const { servers = [], steadySince = now, replicated = 0 } = trend ?? {};
  const isSteady = absence === undefined && last?.role === role && last.generation === generation;
  // A restart gives a server a new id. One that answers again after another one ran all the time.
  const isBack = server !== undefined && servers.indexOf(server) > 0;
  const isBalanced = trend?.isBalanced === true ||
    (isBack && (role === "replica" || last?.role === "replica"));
  const isIdle = last?.role === "replica" && receiving !== true;
  return {
    steadySince: isSteady ? steadySince : now,
    servers: [...new Set([server ?? [], servers].flat())].slice(0, MAX_SERVERS),
    restartedAt: last !== undefined && last.server !== server ? now : trend?.restartedAt,
    isBalanced,
    reachesPrimary: role === "primary" || (isBalanced && trend?.reachesPrimary === true),
    replicated: Math.max(transactions, isIdle ? replicated : 0),
    grewAfter: transactions > (last?.transactions ?? Infinity) ? said?.at : trend?.grewAfter,
  };
}
