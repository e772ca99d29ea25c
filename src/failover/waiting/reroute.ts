/**
 * Where a write goes after an endpoint refused it as read-only.
 *
 * @module
 */

import { DeadlineError } from "../../errors.ts";
import { wait } from "../../async/wait.ts";
import { remainingMs } from "../../call/operation.ts";
import { factsOf, throwIfEnded } from "../../call/prepare-operation.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import { missingEndpoint } from "./missing-endpoint.ts";
import { waitForPrimary } from "./choose-policy.ts";
import { isRefusing } from "./primary-availability.ts";
import { investigateRefusal } from "./refused-write.ts";
import type { FailoverClient, FailoverOperation } from "../state.ts";
import { awaitFacts } from "../../call/selection/await-facts.ts";
import { requestCheck } from "../../health/probes/requests.ts";
import { forgetSearch } from "./find-primary.ts";

/**
 * Decides where a write goes after an endpoint refused it. If another primary is known, the write goes there.
 *
 * Otherwise the refusing endpoint is probed, and all others too if it still reports itself the primary:
 *
 * - It takes writes on new sessions: only that session was read-only, and the write runs again on another one.
 * - It refuses writes on all sessions: a switchover is under way elsewhere, and the write waits for its end.
 * - Neither: the caller gets the refusal, and this function throws `cause()`.
 */
export async function reroute(
  client: FailoverClient,
  operation: FailoverOperation,
  refused: HealthEndpoint,
  cause: () => Error,
): Promise<void> {
  if (refused.member.role === "primary" || refused.member.role === "unknown") {
    await waitFor(client, operation, requestCheck(operation.scope, refused));
  }
  if (refused.member.role !== "primary") return selectAnew(client, operation);
  const inquiry = investigateRefusal(operation.scope, refused);
  await waitFor(client, operation, inquiry);
  if (refused.member.role !== "primary") return selectAnew(client, operation);
  operation.tried = [];
  const missing = isRefusing(client, refused)
    ? missingEndpoint(client, operation, waitForPrimary(client, operation, refused))
    : undefined;
  if (!missing) {
    if (operation.reroutes <= 1 && await inquiry) return;
    throw cause();
  }
  // The topology was right: this was no reroute.
  operation.reroutes--;
  operation.waits++;
  await awaitFacts(operation, missing);
}

/** The topology was wrong. If it has no other primary, the call searches for one, however recent the last search is. */
function selectAnew(client: FailoverClient, operation: FailoverOperation): void {
  operation.tried = [];
  operation.searched = false;
  forgetSearch(client);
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
  throwIfEnded(operation, how, "during the search for the primary");
  if (how === "late") {
    throw new DeadlineError(
      `No primary was found within ${Math.round(operation.timeoutMs)} ms`,
      operation.timeoutMs,
      factsOf(operation),
    );
  }
}
