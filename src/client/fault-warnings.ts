/**
 * Warns when this client finds that an endpoint has a fault, and when the fault ends. What it learns from the store was
 * logged by another client: otherwise each new isolate would repeat it.
 *
 * @module
 */

import { hasStopped } from "../health/rules/replication-lag.ts";
import { hasOnlyFailed } from "../health/suspicion.ts";
import { failureOf, isLoginError, refusalOf } from "../health/unavailable-reason.ts";
import { isBarred } from "../model/role-event.ts";
import { warn } from "../observability/warnings.ts";
import { answeredAt } from "../topology/split-brain.ts";
import type { ClientState, EndpointState } from "./client-state.ts";

const DOWN = "is down";

/** Starts to watch the client's events. */
export function watchFaults(client: ClientState): void {
  const warned = new WeakMap<EndpointState, string | undefined>();
  client.bus.on("*", (event) => {
    if (client.sharedState?.isApplying === true) return;
    if (event.type === "history") warn(client, event.because);
    if (event.type === "role" && event.from === "replica" && event.to === "primary") {
      warn(client, `endpoint "${event.endpoint}" is now the primary`);
    }
    for (const endpoint of client.endpoints.values()) {
      const before = warned.get(endpoint);
      const [fault, because] = faultOf(endpoint) ?? [];
      const hasAnswered = (event.type === "probe" && event.ok && event.endpoint === endpoint.id) ||
        answeredAt(endpoint) > (endpoint.downSince ?? -Infinity);
      if (fault === undefined) {
        const isOpen = warned.has(endpoint) ? before : endpoint.downSince;
        if (isOpen === undefined || !hasAnswered || !isWell(endpoint)) continue;
      } else if (fault === before) continue;
      warned.set(endpoint, fault);
      const isKnown = fault === DOWN && answeredAt(endpoint) === -Infinity &&
        (endpoint.suspicion ?? endpoint.downSince) !== undefined;
      if (isKnown) continue;
      warn(
        client,
        `endpoint "${endpoint.id}" ${fault ?? "is back"}${because ? `: ${because}` : ""}`,
      );
    }
  });
}

function faultOf(
  endpoint: EndpointState,
): readonly [fault: string, because?: string | undefined] | undefined {
  const { health, circuit, member, lastError } = endpoint;
  if (isLoginError(lastError)) return ["refuses logins", refusalOf(lastError)];
  const isOpen = circuit.phase === "open" && !circuit.isTold;
  if (health.state === "down" || isOpen || hasOnlyFailed(endpoint)) {
    return [DOWN, failureOf(endpoint)];
  }
  if (isBarred(member.role)) return [`is ${member.role}, and gets no calls`];
  return hasStopped(member.load) ? ["has stopped replicating"] : undefined;
}

function isWell({ health, circuit }: EndpointState): boolean {
  return health.state === "alive" && circuit.phase !== "halfOpen";
}
