/**
 * What an endpoint's reports show over time. A pure part of `topology.ts`.
 *
 * @module
 */

import type { RoleReport } from "../../model/role-report.ts";
import type { Member, Trend } from "../../model/topology.ts";
import { CONFIRMED_MS } from "./primary-contest.ts";

/** The most servers remembered at one address: Aurora has up to 15 readers and a writer. */
export const MAX_SERVERS = 16;

/** The trend after one more report. */
export function nextTrend(
  { trend, said, absence }: Member,
  { role, generation, server, transactions = 0, receiving, refusesWrites, readOnlyMs }: RoleReport,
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
  // Read-only mode may have ended and begun again between two reports.
  const isUnbroken = now - (said?.at ?? 0) <= CONFIRMED_MS || transactions === last?.transactions;
  const readOnlySince = (isUnbroken ? trend?.readOnlySince : undefined) ?? now;
  return {
    readOnlySince: refusesWrites === true || readOnlyMs !== undefined
      ? Math.min(readOnlySince, now - (readOnlyMs ?? 0))
      : undefined,
    steadySince: isSteady ? steadySince : now,
    servers: [...new Set([server ?? [], servers].flat())].slice(0, MAX_SERVERS),
    restartedAt: last !== undefined && last.server !== server ? now : trend?.restartedAt,
    isBalanced,
    reachesPrimary: role === "primary" || (isBalanced && trend?.reachesPrimary === true),
    replicated: Math.max(transactions, isIdle ? replicated : 0),
    grewAfter: transactions > (last?.transactions ?? Infinity) ? said?.at : trend?.grewAfter,
  };
}
