/**
 * Hooks of every client: a call that no endpoint can take waits in the wait queue. The capabilities add theirs
 * (`src/all-capabilities.ts`).
 *
 * @module
 */

import type { CallHooks } from "../call/hooks.ts";
import { awaitEndpoint } from "../failover/waiting/await-endpoint.ts";
import {
  waitAfterFailure,
  waitBeforeSelection,
  waitWithoutEndpoint,
} from "../failover/waiting/choose-policy.ts";
import { reroute } from "../failover/waiting/reroute.ts";
import { returnTicket } from "../failover/waiting/wait-queue.ts";
import type { FailoverClient, FailoverOperation } from "../failover/state.ts";

export const CALL_HOOKS: CallHooks = {
  beforeSelection: (client: FailoverClient, operation: FailoverOperation) =>
    client.waitQueue.buffer.phase === "buffering"
      ? awaitEndpoint(client, operation, waitBeforeSelection(client, operation))
      : undefined,
  nowhere: (client: FailoverClient, operation: FailoverOperation, nowhere) =>
    awaitEndpoint(client, operation, waitWithoutEndpoint(client, operation, nowhere)),
  afterFailure: (client: FailoverClient, operation: FailoverOperation, failed) =>
    awaitEndpoint(client, operation, waitAfterFailure(client, operation, failed), failed.toError),
  reroute,
  ended({ client }, { ticket }) {
    if (ticket !== undefined) returnTicket(client as FailoverClient, ticket, "answered");
  },
};
