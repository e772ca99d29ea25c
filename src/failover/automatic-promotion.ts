/**
 * Automatic failover by promotion alone, for servers that cannot be repointed (no `Connector.followAt`): it begins when no
 * step of recovery brings the primary back.
 *
 * Two primaries are worse than none: a case in doubt is left to a person.
 *
 * @module
 */

import { messageOf } from "../model/failure.ts";
import { isLoginError } from "../health/unavailable-reason.ts";
import {
  endAttempt,
  MAX_TRIES,
  noPromotionAttempts,
  type PromotionAttempts,
} from "./rules/promotion-attempts.ts";
import { type Choice, chooseCandidate } from "./candidates.ts";
import { isReplicated } from "./server-sessions.ts";
import { otherPrimaries, whyNeverPromoted, whyNotReplaced } from "./failover-preconditions.ts";
import { promotionPlan } from "./promotion-plan.ts";
import { AUTOMATIC_TIMEOUT_MS, emitFailed, runFailover } from "./run-failover.ts";
import { isMonitored } from "../health/probes/is-monitored.ts";
import type { FailoverClient, FailoverEndpoint } from "./state.ts";
import { isUnanswered } from "../health/rules/health-state.ts";
import { requestCheck } from "../health/probes/requests.ts";

/** Begins a failover when the recovery of the primary has reached its last step, isolation (`health/recovery.ts`). */
export function watchRecoveries(client: FailoverClient): void {
  const { bus, endpoints } = client;
  bus.on("recovery", ({ endpoint: id, rung, phase }) => {
    const endpoint = endpoints.get(id);
    if (endpoint && rung === "isolate" && phase === "started") {
      failOverFrom(client, endpoint);
    }
  });
  bus.on("probe", ({ endpoint: id, failed }) => {
    if (!isUnanswered(failed)) return;
    const endpoint = endpoints.get(id);
    // There may have been no replica to promote before. `rules/promotion-attempts.ts` limits the tries.
    if (endpoint?.ladder.last?.rung === "isolate") failOverFrom(client, endpoint);
  });
  // A new primary ends the outage, whichever replica was asked to promote.
  bus.on("role", ({ to }) => {
    if (to !== "primary") return;
    for (const endpoint of endpoints.values()) forgetSuccession(client, endpoint);
  });
  bus.on("health", ({ endpoint: id, to }) => {
    const endpoint = endpoints.get(id);
    if (endpoint && to === "alive") forgetSuccession(client, endpoint);
  });
}

/** Fails over from the endpoint if it is the primary and `recovery.failover` is "automatic". Never rejects. */
function failOverFrom(client: FailoverClient, endpoint: FailoverEndpoint): void {
  if (client.settings.recovery.failover !== "automatic") return;
  // A failover takes longer than a request lives, and an interrupted one leaves two primaries.
  if (!client.runtime.persistentIO || client.suspension?.stopsProbes) return;
  // Servers that can be repointed have a safer and faster failover (`detect-primary-failure.ts`).
  if (isReplicated(client, endpoint)) return;
  const now = client.runtime.clock.now();
  if (now < endpoint.promotionAttempts.dueAt || client.runningFailover) return;
  if (whyNot(client, endpoint) !== undefined) return lookAtRivals(client, endpoint);
  const own = { ...endpoint.promotionAttempts, dueAt: Infinity };
  endpoint.promotionAttempts = own;
  void attempt(client, endpoint, own).then((end) => {
    // The endpoint was alive since, or there is another primary: the result of this try no longer counts.
    if (endpoint.promotionAttempts !== own || client.closed) return;
    const type = end ? "failed" : "postponed";
    const { clock, random } = client.runtime;
    endpoint.promotionAttempts = endAttempt(own, type, clock.now(), random());
    if (end && endpoint.promotionAttempts.failed === MAX_TRIES) {
      const advice = `holdfast stops after ${MAX_TRIES} tries, fail over by hand`;
      emitFailed(client, endpoint.id, end.to.id, `${advice}: ${end.because}`);
    }
  });
}

/** Resets the tries after an outage: they say nothing about the next one. */
function forgetSuccession(client: FailoverClient, endpoint: FailoverEndpoint): void {
  endpoint.promotionAttempts = noPromotionAttempts;
  // A replica that is being asked now may still become the primary.
  if (client.runningFailover?.from !== endpoint) endpoint.askedToPromote = [];
}

/** Resolves to the replica for which the try failed; `undefined`: it succeeded, or there was none to ask. */
async function attempt(
  client: FailoverClient,
  endpoint: FailoverEndpoint,
  own: PromotionAttempts,
): Promise<Choice | undefined> {
  const whyNotYet = (): string | undefined => {
    if (endpoint.promotionAttempts !== own) return `Endpoint "${endpoint.id}" answers again`;
    return whyNot(client, endpoint);
  };
  const choice = await chooseCandidate(client, endpoint, () => whyNotYet() === undefined);
  if (!choice) return undefined;
  const { to, because = whyNeverPromoted(client) } = choice;
  if (because !== undefined) {
    emitFailed(client, endpoint.id, to.id, because);
    return { to, because };
  }
  if (whyNotYet() !== undefined || client.runningFailover) return undefined;
  try {
    const startedAt = client.runtime.clock.now();
    const terms = { startedAt, timeoutMs: AUTOMATIC_TIMEOUT_MS, whyNotYet };
    await runFailover(client, promotionPlan(client.scope, endpoint, to, terms));
    return undefined;
  } catch (error) {
    return { to, because: messageOf(error) };
  }
}

/** What speaks against a failover, as far as is known without a query. */
function whyNot(client: FailoverClient, endpoint: FailoverEndpoint): string | undefined {
  const { id, health, lastError } = endpoint;
  // One answer does not make the endpoint healthy, but a primary that just answered is not replaced.
  const answers = isLoginError(lastError) || health.state !== "down" || health.successes > 0;
  return answers ? `Endpoint "${id}" answers again` : whyNotReplaced(client, endpoint);
}

/** Probes other primaries that have no regular health checks: they would count as alive for ever. */
function lookAtRivals(client: FailoverClient, endpoint: FailoverEndpoint): void {
  for (const rival of otherPrimaries(client, endpoint)) {
    if (!isMonitored(client, rival)) void requestCheck(client.scope, rival);
  }
}
