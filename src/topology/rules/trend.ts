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
export function nextTrend(member: Member, report: RoleReport, now: number): Trend {
  const { trend, said: lastReport, absence } = member;
  const { role, generation, transactions = 0, receiving } = report;
  const last = lastReport?.report;
  const { steadySince = now, replicated = 0, grewAfter } = trend ?? {};
  const isSteady = !absence && last?.role === role && last.generation === generation;
  const isIdleReplica = last?.role === "replica" && receiving !== true;
  return {
    readOnlySince: readOnlySince(member, report, now),
    steadySince: isSteady ? steadySince : now,
    ...serversAtAddress(member, report, now),
    replicated: Math.max(transactions, isIdleReplica ? replicated : 0),
    disconnectedSince: disconnectedSince(member, report, now),
    grewAfter: transactions > (last?.transactions ?? Infinity) ? lastReport?.at : grewAfter,
  };
}

/** Since when a replica has reported that it receives no WAL. A new position shows that it did in between. */
function disconnectedSince(
  { trend, said: lastReport }: Member,
  { receiving, receivedPosition }: RoleReport,
  now: number,
): number | undefined {
  if (receiving !== false) return undefined;
  const isUnbroken = receivedPosition === lastReport?.report.receivedPosition;
  return isUnbroken ? trend?.disconnectedSince ?? now : now;
}

/** Since when the server is known to be in read-only mode; `undefined`: it is not in that mode. */
function readOnlySince(
  { trend, said: lastReport }: Member,
  { transactions = 0, refusesWrites, readOnlyMs }: RoleReport,
  now: number,
): number | undefined {
  if (refusesWrites !== true && readOnlyMs === undefined) return undefined;
  // Read-only mode may have ended and begun again between two reports.
  const isUnbroken = now - (lastReport?.at ?? -Infinity) <= CONFIRMED_MS ||
    transactions === lastReport?.report.transactions;
  const knownSince = isUnbroken ? trend?.readOnlySince : undefined;
  return Math.min(knownSince ?? now, now - (readOnlyMs ?? 0));
}

/** Which servers have answered at the endpoint's address, and whether it is a load balancer's. */
function serversAtAddress(
  { trend, said: lastReport }: Member,
  { role, server }: RoleReport,
  now: number,
): Pick<Trend, "servers" | "restartedAt" | "isBalanced" | "reachesPrimary"> {
  const last = lastReport?.report;
  const servers = trend?.servers ?? [];
  // A restart gives a server a new id. So if an id returns after another id, two servers are
  // running behind the address.
  const hasReturned = server !== undefined && servers.indexOf(server) > 0;
  const isBalanced = trend?.isBalanced === true ||
    (hasReturned && (role === "replica" || last?.role === "replica"));
  return {
    servers: [...new Set([server ?? [], servers].flat())].slice(0, MAX_SERVERS),
    restartedAt: last && last.server !== server ? now : trend?.restartedAt,
    isBalanced,
    reachesPrimary: role === "primary" || (isBalanced && trend?.reachesPrimary === true),
  };
}
