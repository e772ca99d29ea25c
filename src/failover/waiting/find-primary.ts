/**
 * Primary discovery: all endpoints are probed when the known topology has no primary or turned out wrong.
 *
 * @module
 */

import { askHostsInTurn, hasUnknownHost } from "../../health/hosts.ts";
import { AbortedError, DeadlineError } from "../../errors.ts";
import type { Member } from "../../model/topology.ts";
import { awaitPrimary, mayAwaitWrites } from "./await-primary.ts";
import { closedUnderway } from "../../call/prepare-operation.ts";
import { POLL_MS } from "../../health/cross-request-probe.ts";
import { probeOnNewSession } from "./new-session-probe.ts";
import { probe } from "../../health/probe.ts";
import { investigateRefusal } from "./refused-write.ts";
import { remainingMs } from "../../call/operation.ts";
import { wait } from "../../async/abortable-wait.ts";
import type { FailoverClient, FailoverOperation, FailoverScope } from "../state.ts";
import type { HealthEndpoint } from "../../health/state.ts";

/** Searches of one client are at least this far apart (MongoDB: minHeartbeatFrequencyMS). */
const MIN_BETWEEN_MS = 500;

/** How long the other endpoints may still answer once one reports itself the primary: it may be an old primary. */
const GRACE_MS = 200;

/**
 * Whether a call without an endpoint searches for the primary: a failover is under way, or neither this call nor another
 * one has searched just now.
 */
export function mayFindPrimary(client: FailoverClient, operation: FailoverOperation): boolean {
  const { work, preference, bookmark } = operation;
  // If no replica has what the session wrote, only the primary can serve the read.
  const takesReplica = work === "read" && preference.mode !== "primary" && bookmark === undefined;
  if (takesReplica && !hasUnknownHost(client)) return false;
  if (client.runningFailover !== undefined) return true;
  if (operation.searched) return false;
  return operation.scope.pending.primarySearch !== undefined ||
    client.runtime.clock.now() - client.searchedAt >= MIN_BETWEEN_MS;
}

/**
 * Waits for the failover under way; without one, probes every endpoint for its role, or joins the search under way.
 * Resolves when all endpoints have answered or timed out, or a moment after a primary answered. Rejects at the call's
 * deadline.
 */
export async function findPrimary(
  client: FailoverClient,
  operation: FailoverOperation,
): Promise<void> {
  operation.searched = true;
  // Endpoints were tried under the old topology.
  operation.tried = [];
  operation.laggingReplicas = [];
  await waitFor(client, operation, handedOver(client, operation) ?? searchPrimary(operation.scope));
}

/** The end of the failover under way, if there is one. The end of another request's failover is polled for. */
function handedOver(
  { runningFailover, requestWatchdog }: FailoverClient,
  operation: FailoverOperation,
): Promise<unknown> | undefined {
  if (runningFailover === undefined) return undefined;
  return requestWatchdog === undefined ? runningFailover.over : handoverEnds(operation);
}

async function handoverEnds({ scope, deadlineAt }: FailoverOperation): Promise<void> {
  const { client } = scope;
  const { clock } = client.runtime;
  while (client.runningFailover !== undefined && clock.now() < deadlineAt) {
    if ((await wait(scope, undefined, POLL_MS)) === "closed") return;
    client.requestWatchdog?.sweep(clock.now());
  }
}

/** Throws when the call ends before `work` does. */
async function waitFor(
  client: FailoverClient,
  operation: FailoverOperation,
  work: Promise<unknown>,
): Promise<void> {
  const remaining = remainingMs(operation, client.runtime.clock.now());
  const how = await wait(operation.scope, operation.signal, remaining, work);
  operation.now = client.runtime.clock.now();
  const facts = {
    attempts: operation.attempts,
    executed: operation.mayHaveRun ? "unknown" : "no",
  } as const;
  switch (how) {
    case "done":
      return;
    case "late":
      throw new DeadlineError(
        `No primary was found within ${Math.round(operation.timeoutMs)} ms`,
        operation.timeoutMs,
        facts,
      );
    case "aborted":
      throw new AbortedError("The caller's signal fired during the search for the primary", {
        ...facts,
        cause: operation.signal?.reason,
      });
    case "closed":
      throw closedUnderway(operation);
    default:
      return how satisfies never;
  }
}

/**
 * Decides where a write goes after an endpoint refused it. If another primary is known, the write goes there.
 *
 * Otherwise the refusing endpoint is probed, and all others too if it still reports itself the primary:
 *
 * - It takes writes on new sessions: only that session was read-only, and the write runs again on another one.
 * - It refuses writes on all sessions: a switchover is under way elsewhere, and the write waits for its end.
 * - Neither: the caller gets the refusal, and this function returns `false`.
 */
export async function reroute(
  client: FailoverClient,
  operation: FailoverOperation,
  refused: HealthEndpoint,
): Promise<boolean> {
  if (refused.member.role === "primary") {
    await waitFor(client, operation, probe(operation.scope, refused));
  }
  if (refused.member.role === "primary") {
    const inquiry = investigateRefusal(operation.scope, refused, searchPrimary);
    await waitFor(client, operation, inquiry);
    if (refused.member.role === "primary") {
      operation.tried = [];
      if (!mayAwaitWrites(client, operation, refused)) {
        return operation.reroutes <= 1 && await inquiry;
      }
      // The topology was right: this was no reroute.
      operation.reroutes--;
      await awaitPrimary(client, operation, refused);
      return true;
    }
  }
  const isAnother = ({ role, endpoint }: Member): boolean => {
    return role === "primary" && endpoint.id !== refused.id;
  };
  if (client.topology.members.some(isAnother)) operation.tried = [];
  else await findPrimary(client, operation);
  return true;
}

/** Probes all endpoints for the primary, in one search at a time. Never rejects. */
export function searchPrimary(scope: FailoverScope): Promise<void> {
  const { client, pending } = scope;
  pending.primarySearch ??= inTurnOrAll(scope).then(() => {
    pending.primarySearch = undefined;
    client.searchedAt = client.runtime.clock.now();
  });
  return pending.primarySearch;
}

function inTurnOrAll(scope: FailoverScope): Promise<void> {
  const inTurn = askHostsInTurn(scope, probe);
  return inTurn?.then((isFound) => isFound ? undefined : allOrFirst(scope)) ?? allOrFirst(scope);
}

function allOrFirst(scope: FailoverScope): Promise<void> {
  const looks = [...scope.client.endpoints.values()].map(async (endpoint) => {
    return { endpoint, ...await probeOnNewSession(scope, endpoint) };
  });
  return new Promise((resolve) => {
    void Promise.all(looks).then(() => resolve());
    for (const looking of looks) {
      void looking.then(async ({ alive, endpoint }) => {
        if (!alive || endpoint.member.role !== "primary") return;
        await wait(scope, undefined, GRACE_MS);
        resolve();
      });
    }
  });
}
