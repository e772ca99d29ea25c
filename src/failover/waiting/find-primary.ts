/**
 * Primary discovery: all endpoints are probed when the known topology has no primary or turned out wrong.
 *
 * @module
 */

import { joinOrRepeat } from "../../async/critical-sections.ts";
import { isUnasked } from "../../topology/first-round.ts";
import { probeOnNewSession } from "./new-session-probe.ts";
import { wait } from "../../async/wait.ts";
import { admitWaiting } from "./wait-queue.ts";
import type { FailoverClient, FailoverScope } from "../state.ts";
import { undecidedPrimary } from "../../topology/same-server.ts";
import { undecidedBy } from "../../topology/rules/primary-claims.ts";
import { SILENCE_MS } from "../../topology/rules/silence-limits.ts";

/**
 * Probes all endpoints for the primary, in one search at a time. Resolves when all have answered or timed out, or a moment
 * after a primary answered. Never rejects.
 */
export function searchPrimary(scope: FailoverScope): Promise<void> {
  const underway = scope.pending.primarySearch;
  if (!underway) return beginSearch(scope);
  return joinOrRepeat(scope.heartbeat, underway, () => beginSearch(scope));
}

/** The result of the last search no longer holds: the next call without a primary begins another one at once. */
export function forgetSearch(client: FailoverClient): void {
  client.searchedAt = -Infinity;
}

function beginSearch(scope: FailoverScope): Promise<void> {
  const { client, pending } = scope;
  pending.primarySearch = allOrFirst(scope).then(() => {
    pending.primarySearch = undefined;
    client.searchedAt = client.runtime.clock.now();
    admitWaiting(client);
  });
  return pending.primarySearch;
}

/**
 * For a call that joins the first search of a client with one endpoint: opens its connection meanwhile, as it would be with
 * a declared role. The first call gets the probe's connection, for which a place stays free.
 */
export function connectDuringSearch(scope: FailoverScope): void {
  const { client: { endpoints }, pending } = scope;
  const [endpoint] = endpoints.values();
  if (endpoints.size > 1 || !endpoint || !pending.primarySearch) return;
  if (endpoint.member.role !== "unknown" || !isUnasked(endpoint)) return;
  const pool = scope.poolOf(endpoint);
  void pool.growTowards(pool.permits.most - 1, "first need");
}

/** Waits for the probes without which the topology cannot decide between two primaries. Never rejects. */
export function awaitContest({ client, pending }: FailoverScope): Promise<unknown> {
  const undecided = [...client.endpoints.values()].flatMap((one) =>
    undecidedPrimary(client, one)?.id ?? undecidedBy(client.topology, one.id)
  );
  const asked = [...pending.probes].filter(([{ id, member: { said: lastReport, absence } }]) =>
    // A rival may have left read-only mode.
    undecided.includes(id) || (lastReport?.report.isReadOnly === true && !absence)
  );
  return Promise.all(asked.map(([, answer]) => answer));
}

function allOrFirst(scope: FailoverScope): Promise<void> {
  const { clock } = scope.client.runtime;
  const startedAt = clock.now();
  const probes = [...scope.client.endpoints.values()].map(async (endpoint) => {
    return { endpoint, ...await probeOnNewSession(scope, endpoint) };
  });
  return new Promise((resolve) => {
    void Promise.all(probes).then(() => resolve());
    for (const probe of probes) {
      void probe.then(async ({ alive, endpoint }) => {
        if (!alive || endpoint.member.role !== "primary") return;
        // A claim of the first round has waited for the other endpoints already.
        const wasDeferred = (scope.client.firstRound?.since ?? -Infinity) >= startedAt;
        await wait(scope, undefined, wasDeferred ? 0 : SILENCE_MS.search);
        resolve();
      });
    }
  });
}
