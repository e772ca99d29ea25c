/**
 * The first round of probes. The first server to say that it is the primary may be an old one, so its claim is deferred until
 * the other endpoints have answered. Then all claims are decided in one step, and no call sees a primary that loses.
 *
 * @module
 */

import type { RoleReport } from "../model/role-report.ts";
import { answerBy, isFollowedBy } from "./rules/confirmation.ts";
import type { FirstRound, TopologyClient, TopologyEndpoint, TopologyScope } from "./state.ts";
import { CONFIRMED_MS } from "./rules/primary-contest.ts";
import { SILENCE_MS, SILENCE_POLL_MS } from "./rules/silence-limits.ts";
import { awaitAnswers } from "./role-check.ts";

/** The endpoints whose probes are under way. */
type Probes = ReadonlyMap<TopologyEndpoint, unknown>;

/** Whether the report would make the endpoint the first primary, and others may contest that. */
export function isEarlyClaim(
  { topology: { lastPrimary, epoch, decision, members } }: TopologyClient,
  { member }: TopologyEndpoint,
  { role, generation, system }: RoleReport,
  mayBeOutdated: boolean,
): boolean {
  const hasMetPrimary = decision ? lastPrimary !== undefined : epoch > 0;
  if (role !== "primary" || hasMetPrimary || member.role === "primary" || members.length === 1) {
    return false;
  }
  const of = member.endpoint.host?.of;
  const isTaken = members.some((m) => m.role === "primary" && (!of || m.endpoint.host?.of === of));
  // A claim with a system identifier always waits, because a declared primary decides which cluster
  // is meant. A host of a list waits even without generations, because the list's order decides.
  return mayBeOutdated || system !== undefined || (!isTaken && (generation ?? of) !== undefined);
}

/** Whether the endpoint has neither answered a probe nor failed one. */
export function isUnasked({ member }: TopologyEndpoint): boolean {
  return !member.said && !member.absence;
}

/** Defers a claim until the round ends. Resolves to what `apply` returns then. */
export async function deferClaim(
  scope: TopologyScope,
  endpoint: TopologyEndpoint,
  probes: Probes,
  { report, apply }: { readonly report: RoleReport; readonly apply: () => boolean },
): Promise<boolean> {
  const { client } = scope;
  const now = scope.runtime.clock.now();
  // An old round is not joined: its claims were cut off with their request.
  const round: FirstRound =
    client.firstRound?.claims.size && now - client.firstRound.since < CONFIRMED_MS
      ? client.firstRound
      : { claims: new Map(), since: now };
  client.firstRound = round;
  let isApplied = false;
  const applyClaim = (): void => {
    isApplied = apply();
  };
  const woken = new Promise<void>((wake) =>
    round.claims.set(endpoint, { probes, wake, apply: applyClaim })
  );
  // If all other endpoints stream from the claimant, the round waits only for nearby servers.
  const isFollowed = isFollowedBy(client.endpoints.size - 1, report);
  while (round.claims.size > 0 && !scope.over && isAnyAwaited(scope, round, endpoint, probes)) {
    await awaitAnswers(scope, isFollowed ? SILENCE_MS.nearby : SILENCE_POLL_MS, woken);
    if (isFollowed && round.claims.size === 1) break;
  }
  // A closed request withdraws its own claim, and leaves the round open for other requests.
  if (scope.over) round.claims.delete(endpoint);
  else applyClaims(client, round, probes);
  return isApplied;
}

/** Called when the endpoint's probe has a result. Ends the round if no other probe is awaited. */
export function endRoundIfHeard(
  scope: TopologyScope,
  endpoint: TopologyEndpoint,
  probes: Probes,
): void {
  const round = scope.client.firstRound;
  if (
    !round || scope.over ||
    ![...round.claims.values()].some((one) => one.probes === probes)
  ) return;
  if (!isAnyAwaited(scope, round, endpoint, probes)) applyClaims(scope.client, round, probes);
}

function isAnyAwaited(
  { runtime }: TopologyScope,
  { claims, since }: FirstRound,
  endpoint: TopologyEndpoint,
  probes: Probes,
): boolean {
  return [...probes.keys()].some((one) =>
    one !== endpoint && isUnasked(one) && one.member.endpoint.access !== "readOnly" &&
    !claims.has(one) && runtime.clock.now() < answerBy(one.roleCheck, since)
  );
}

/** Applies the deferred claims in the order of the endpoints, so that the first listed wins a tie. */
function applyClaims(client: TopologyClient, { claims }: FirstRound, probes: Probes): void {
  if (claims.size === 0) return;
  const order = [...client.endpoints.values()];
  const deferred = [...claims].toSorted(([one], [other]) =>
    order.indexOf(one) - order.indexOf(other)
  );
  claims.clear();
  client.topology = { ...client.topology, firstRoundUntil: Infinity };
  for (const [, claim] of deferred) {
    claim.apply();
    if (claim.probes === probes) claim.wake();
  }
  client.topology = { ...client.topology, firstRoundUntil: client.runtime.clock.now() };
}
