/**
 * Records when each endpoint was asked for its role, how far the question has come, and what the store says of that role.
 * `rules/confirmation.ts` decides by these records.
 *
 * @module
 */

import { wait } from "../async/wait.ts";
import type { FollowedTimeline } from "../model/shared-state.ts";
import { doubtedUntil, isOutranked, type ProbeStage } from "./rules/confirmation.ts";
import { SILENCE_POLL_MS } from "./rules/silence-limits.ts";
import type { TopologyClient, TopologyEndpoint, TopologyScope } from "./state.ts";

/** A call needs the endpoint's role report, so the next login or probe asks for it first. */
export function requestRoleCheck({ roleCheck }: TopologyEndpoint): void {
  roleCheck.isWanted = true;
}

/** A probe has ended, even if without a role report. It speaks for the time `at`. */
export function noteRoleChecked({ roleCheck }: TopologyEndpoint, at: number): void {
  roleCheck.isWanted = false;
  roleCheck.checkedAt = Math.max(roleCheck.checkedAt, at);
}

/** The endpoint has reported its role itself, which counts for more than the store's record. */
export function noteRoleReported(endpoint: TopologyEndpoint, askedAt: number): void {
  noteRoleChecked(endpoint, askedAt);
  endpoint.roleCheck.storedTimeline = undefined;
}

/** Writes have waited long enough for a rival that was asked at `askedAt`. Its answer is still wanted. */
export function stopAwaiting({ roleCheck }: TopologyEndpoint, askedAt: number): void {
  roleCheck.checkedAt = askedAt;
}

/** Whether writes wait for the silent primary of a newer timeline. Notes since when that is known. */
export function isPrimaryInDoubt(
  primary: TopologyEndpoint,
  rivals: readonly TopologyEndpoint[],
  now: number,
): boolean {
  const { roleCheck } = primary;
  roleCheck.doubtedSince = isOutranked(primary, rivals) ? roleCheck.doubtedSince ?? now : undefined;
  return now < doubtedUntil(roleCheck);
}

/** What the store says of an endpoint's role. */
export interface StoredRole {
  readonly role: {
    readonly role: string;
    readonly generation?: number | undefined;
    readonly at: number;
  } | undefined;
  /** Whether its claim to be the primary is among the latest. */
  readonly isLatestPrimary: boolean;
  /** When its shared circuit opened; `-Infinity`: it is not open. */
  readonly downAt: number;
  readonly follows: FollowedTimeline | undefined;
  readonly database: string | undefined;
}

/** What other clients found confirms a primary, or puts it in doubt, by its age. */
export function noteStoredRole(
  endpoint: TopologyEndpoint,
  { role, isLatestPrimary, downAt, follows, database }: StoredRole,
): void {
  const { roleCheck, member: { said: lastReport } } = endpoint;
  endpoint.follows = follows;
  endpoint.storedDatabase = database;
  roleCheck.storedAt = Math.max(role?.role === "replica" ? role.at : -Infinity, downAt);
  // It outlasts the snapshot: this client's own report of an old primary would displace it there.
  if (role?.role !== "primary") roleCheck.storedTimeline = undefined;
  else if (isLatestPrimary && role.at > (lastReport?.at ?? -Infinity)) {
    roleCheck.storedTimeline = role.generation;
  }
}

/** The store suggests that the endpoint has old rows. Returns whether that is news. */
export function doubtRole(endpoint: TopologyEndpoint): boolean {
  const isNews = !endpoint.mayBeOutdated;
  endpoint.mayBeOutdated = true;
  return isNews;
}

/** The store no longer suggests that, or a call has had the endpoint checked. */
export function endRoleDoubt(endpoint: TopologyEndpoint): void {
  endpoint.mayBeOutdated = false;
}

/** Notes how far the endpoint's probe has come. */
export function noteStage(
  { runtime }: TopologyClient,
  { roleCheck }: TopologyEndpoint,
  stage: ProbeStage,
): void {
  roleCheck.stage = stage;
  roleCheck.stageAt = runtime.clock.now();
}

/**
 * Waits for answers to probes. If the timer fires late because this thread was busy, the probes'
 * deadlines move by that delay, so that it does not count as a server's silence.
 */
export async function awaitAnswers(
  scope: TopologyScope,
  limitMs: number,
  answers: Promise<unknown>,
): Promise<void> {
  const { clock } = scope.runtime;
  const dueAt = clock.now() + limitMs;
  await wait(scope, undefined, limitMs, answers);
  const now = clock.now();
  if (now - dueAt < SILENCE_POLL_MS) return;
  for (const { roleCheck } of scope.client.endpoints.values()) {
    roleCheck.stageAt = Math.min(now, roleCheck.stageAt + now - dueAt);
  }
}

/**
 * The steps of a connect that succeed even if the server is frozen: the client asks for a socket,
 * and the server's kernel accepts the connection.
 */
const SOCKET_STEPS = 2;

/** Tracks the stages of a probe's login. Returns the callback for `ConnectOptions.onProgress`. */
export function followLogin(client: TopologyClient, endpoint: TopologyEndpoint): () => void {
  let steps = 0;
  noteStage(client, endpoint, "loggingIn");
  return () => {
    steps++;
    noteStage(client, endpoint, steps > SOCKET_STEPS ? "answering" : "connecting");
  };
}
