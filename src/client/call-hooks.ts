/**
 * Hooks of every client: a call that no endpoint can take waits in the wait queue. The capabilities add theirs
 * (`src/entries/all-capabilities.ts`).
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
import type { ClientState } from "./client-state.ts";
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
    probeAfterCall(scope, now);
  },
};

/** The hooks of all capabilities. Of each hook but `ended` only one capability makes use. */
export function combineHooks(client: ClientState): CallHooks {
  const all = [CALL_HOOKS, ...client.capabilities.map((one) => one.callHooks?.(client) ?? {})];
  const hooks = Object.assign({}, ...all) as CallHooks; // `CALL_HOOKS` has what is required
  const ending = all.filter((one) => one.ended !== undefined);
  if (ending.length > 1) {
    hooks.ended = (scope, operation) => {
      for (const one of ending) one.ended?.(scope, operation);
    };
  }
  return hooks;
}
