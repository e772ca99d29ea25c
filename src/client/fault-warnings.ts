/**
 * Warns when this client finds that an endpoint has a fault, and when the fault ends. What it learns from the store was
 * logged by another client: otherwise each new isolate would repeat it.
 *
 * @module
 */

import { hasStopped } from "../health/rules/replication-lag.ts";
import {
  codeOf,
  failureOf,
  isLoginError,
  lastErrorOf,
  refusalOf,
} from "../health/unavailable-reason.ts";
import { isBarred, type ObservedRole } from "../model/role-event.ts";
import { warn } from "../observability/warnings.ts";
import { entryOf } from "../sharing/shared-state.ts";
import { whyOtherDatabase } from "../topology/rules/other-database.ts";
import { explainDispute } from "../topology/rules/rejoin-status.ts";
import { answeredAt } from "../topology/last-answer.ts";
import type { ClientState, EndpointState, Hooks } from "./client-state.ts";
import { hasOnlyFailed } from "../health/server-status.ts";
import { CHECK_ADDRESS, isUnheardOf, mayWaitAfterFailure } from "../failover/waiting/reached.ts";

const DOWN = "is down";
const STOPPED = "has stopped replicating";
const DISPUTED = "is disputed";

type Fault =
  | typeof DOWN
  | typeof STOPPED
  | "refuses logins"
  | "is overloaded"
  | typeof DISPUTED
  | `is ${ObservedRole}, and gets ${string}`;

/** Starts to watch the client's events. */
export function watchFaults(client: ClientState): Partial<Hooks> {
  const warned = new WeakMap<EndpointState, Fault | undefined>();
  const { sharedState } = client;
  const check = (answeredBy?: string): void => {
    // The first snapshot may show that the fault is known.
    if (sharedState?.counts.syncs === 1 && sharedState.syncingSince !== undefined) return;
    for (const endpoint of client.endpoints.values()) {
      warnIfChanged(client, endpoint, warned, answeredBy);
    }
  };
  client.bus.on("*", (event) => {
    if (sharedState?.isApplying) return;
    if (event.type === "history") warn(client, event.because);
    if (event.type === "role" && event.from === "replica" && event.to === "primary") {
      warn(client, `endpoint "${event.endpoint}" is now the primary`);
    }
    check(event.type === "probe" && event.ok ? event.endpoint : undefined);
  });
  return { checkFaults: check };
}

/** `warned`: the last known fault of each endpoint. */
function warnIfChanged(
  client: ClientState,
  endpoint: EndpointState,
  warned: WeakMap<EndpointState, Fault | undefined>,
  answeredBy: string | undefined,
): void {
  const { id, shared: { downSince } } = endpoint;
  const [fault, because] = faultOf(client, endpoint) ?? [];
  const before = warned.has(endpoint) || downSince === undefined ? warned.get(endpoint) : DOWN;
  const hasAnswered = id === answeredBy || answeredAt(endpoint) > (downSince ?? -Infinity);
  // Without its primary, a replica's stop is no fault, and has not ended either.
  const isBack = hasAnswered && isWell(endpoint) &&
    !(before === STOPPED && hasStopped(endpoint.member.load));
  if (fault === before || (fault === undefined && !isBack)) return;
  // The server that an operator has chosen stays barred until its next report.
  const isChosen = before === DISPUTED && client.topology.assignment?.to === id;
  if (isChosen && fault !== undefined && isBarred(endpoint.member.role)) return;
  warned.set(endpoint, fault);
  if (isKnownToStore(client, endpoint, fault, hasAnswered)) return;
  if (fault === DISPUTED) return warn(client, explainDispute(client.topology));
  const recovery = before === DISPUTED && endpoint.member.role === "primary"
    ? "is now the primary"
    : "is back";
  warn(client, `endpoint "${id}" ${fault ?? recovery}${because ? `: ${because}` : ""}`);
}

function faultOf(
  client: ClientState,
  endpoint: EndpointState,
): readonly [fault: Fault, because?: string | undefined] | undefined {
  const { endpoints, topology } = client;
  const { health, circuit, member, lastError } = endpoint;
  if (isLoginError(lastError)) return ["refuses logins", refusalOf(lastError)];
  const isOpen = circuit.phase === "open" && !circuit.wasOpenedElsewhere;
  const isOut = health.state === "down" || isOpen;
  const error = lastErrorOf(endpoint);
  // A server that says it is full has answered.
  const isFull = error?.kind === "overloaded";
  if (isFull && isOut) {
    return ["is overloaded", `it refuses calls (${codeOf(error) ?? error.kind})`];
  }
  if (!isFull && (isOut || hasOnlyFailed(endpoint))) return [DOWN, whyDown(client, endpoint)];
  if (isBarred(member.role) && topology.disputed?.includes(endpoint.id) === true) {
    return [DISPUTED];
  }
  if (isBarred(member.role)) {
    return [`is ${member.role}, and gets no calls`, whyOtherDatabase(topology, member)];
  }
  // Without its primary a replica has nothing to replicate.
  const hasSource = (): boolean =>
    [...endpoints.values()].some((one) => one.member.role === "primary" && isWell(one));
  return hasStopped(member.load) && hasSource() ? [STOPPED] : undefined;
}

/** A wrong port shows in an error only after the wait, so the warning names that possibility. */
function whyDown(client: ClientState, endpoint: EndpointState): string | undefined {
  const failure = failureOf(endpoint);
  const mayBeMistake = isUnheardOf(client, endpoint) && mayWaitAfterFailure(client, endpoint);
  return failure !== undefined && mayBeMistake ? `${failure}. ${CHECK_ADDRESS}` : failure;
}

function isKnownToStore(
  { sharedState }: ClientState,
  { id, shared: { suspicion } }: EndpointState,
  fault: Fault | undefined,
  hasAnswered: boolean,
): boolean {
  if (fault === DOWN) return !hasAnswered && suspicion !== undefined;
  return fault === STOPPED && sharedState !== undefined &&
    entryOf(sharedState, id)?.lag?.stoppedForMs !== undefined;
}

function isWell({ health, circuit }: EndpointState): boolean {
  return health.state === "alive" && circuit.phase !== "halfOpen";
}
