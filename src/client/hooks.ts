/**
 * The table of hooks, by which a folder calls those above it. Only this file changes it. Every client has the hooks of the
 * wait queue; the capabilities bring the others (`src/entries/all-capabilities.ts`).
 *
 * @module
 */

import type { CallHooks } from "../call/state.ts";
import { missingAfterFailure, missingEndpoint } from "../failover/waiting/missing-endpoint.ts";
import {
  describeWait,
  mayWaitAfterFailure,
  missingRecordedAnswer,
} from "../failover/waiting/reached.ts";
import { waitBeforeSelection, waitWithoutEndpoint } from "../failover/waiting/choose-policy.ts";
import { reroute } from "../failover/waiting/reroute.ts";
import { returnTicket } from "../failover/waiting/wait-queue.ts";
import type { FailoverClient, FailoverOperation } from "../failover/state.ts";
import type { ClientState, Hooks } from "./client-state.ts";
import { checkAfterCall } from "../health/probes/caller-check.ts";
import { probeAfterCall } from "../health/probes/monitor.ts";

const CALL_HOOKS: CallHooks = {
  beforeSelection: (client: FailoverClient, operation: FailoverOperation) =>
    client.waitQueue.buffer.phase === "buffering"
      ? missingEndpoint(client, operation, waitBeforeSelection(client, operation))
      : undefined,
  nowhere: (client: FailoverClient, operation: FailoverOperation, nowhere) =>
    missingEndpoint(client, operation, waitWithoutEndpoint(client, operation, nowhere)) ??
      missingRecordedAnswer(client, operation),
  afterFailure: missingAfterFailure,
  mayWaitAfterFailure,
  describeWait,
  reroute,
  ended(scope, { ticket, now }) {
    const { client } = scope;
    if (ticket) returnTicket(client as FailoverClient, ticket, "answered");
    if (client.monitor.awaitingCaller.size > 0) checkAfterCall(scope);
    probeAfterCall(scope, now);
  },
};

/** The hooks of a new client. Of each hook but `ended` only one capability makes use. */
export function combineHooks(client: ClientState): Hooks {
  const all = [CALL_HOOKS, ...client.capabilities.map((one) => one.callHooks?.(client) ?? {})];
  const hooks = Object.assign({}, ...all) as Hooks; // `CALL_HOOKS` has what is required
  const ending = all.filter((one) => one.ended !== undefined);
  if (ending.length > 1) {
    hooks.ended = (scope, operation) => {
      for (const one of ending) one.ended?.(scope, operation);
    };
  }
  return hooks;
}

/** Adds the hooks of a background task that has started. */
export function addHooks(client: ClientState, hooks: Partial<Hooks> | undefined): void {
  Object.assign(client.hooks, hooks);
}
