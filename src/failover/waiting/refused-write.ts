/**
 * A write that the primary refused: only that session may be read-only, or the whole server, or another endpoint may be the
 * primary by now. All endpoints are probed at once.
 *
 * If the whole server refuses writes, as in a switchover, the write waits for half of `buffer.windowMs` at most. Then
 * the caller gets the error: the disk may be full.
 *
 * @module
 */

import { probeOnNewSession } from "./new-session-probe.ts";
import { wait } from "../../async/wait.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import type { FailoverScope } from "../state.ts";
import { FAST_INTERVAL_MS, loginDueInMs } from "../../health/rules/probe-schedule.ts";
import { awaitContest, searchPrimary } from "./find-primary.ts";
import { requestCheck } from "../../health/probes/requests.ts";
import {
  noteNewSession,
  noteWriteRefusal,
  requestNewSession,
} from "../../health/probes/new-session.ts";

/**
 * Searches for the primary, and probes the refusing endpoint on a new session. Resolves to whether new sessions take writes
 * there; a result from a moment ago is used again. Never rejects.
 */
export async function investigateRefusal(
  scope: FailoverScope,
  endpoint: HealthEndpoint,
): Promise<boolean> {
  const { client, pending } = scope;
  const { clock } = client.runtime;
  const refusals = noteWriteRefusal(client, endpoint);
  const metAt = clock.now();
  const dueMs = loginDueInMs(refusals, metAt);
  if (scope.isRequest) {
    // A request's sessions are as new as the request, and it shares no promise with other requests.
    if (dueMs === 0) noteNewSession(refusals, metAt);
    await (dueMs === 0 ? searchPrimary(scope) : requestCheck(scope, endpoint));
    return true;
  }
  if (dueMs > 0) {
    // A new session has taken writes since, or the next one would come too late for this call.
    if (refusals.takesWrites || dueMs > FAST_INTERVAL_MS) return refusals.takesWrites;
    if ((await wait(scope, undefined, dueMs)) === "closed") return false;
  }
  // A search under way began before this refusal, unless another refused call began it.
  if (refusals.askedAt < metAt) {
    requestNewSession(refusals);
    await pending.primarySearch;
  }
  await searchPrimary(scope);
  await awaitContest(scope);
  return refusals.takesWrites;
}

/**
 * Whether new sessions take writes where an open one is read-only. A database role may be read-only for good, so the probes
 * become rarer and rarer. Never rejects.
 */
export async function takesWritesOnNewSession(
  scope: FailoverScope,
  endpoint: HealthEndpoint,
): Promise<boolean> {
  const { client } = scope;
  if (scope.isRequest) return false;
  const refusals = noteWriteRefusal(client, endpoint);
  if (loginDueInMs(refusals, client.runtime.clock.now(), Infinity) > 0) return refusals.takesWrites;
  requestNewSession(refusals);
  await probeOnNewSession(scope, endpoint);
  return refusals.takesWrites;
}
