/**
 * The parts of a client's state that listening uses.
 *
 * @module
 */

import type { SessionClient, SessionScope } from "../sessions/state.ts";
import type { Subscriptions } from "./subscriptions.ts";

/** The owner of a listening connection: the process, or one request in Workers. */
export interface ListeningScope extends SessionScope {
  readonly client: SessionClient & { readonly suspension?: { noteCall(): void } };
  /** Absent: nothing listens. */
  subscriptions?: Subscriptions | undefined;
}

/** Ends the subscriptions of a client that closes. */
export function stopListening(client: { readonly scope: ListeningScope }): Promise<void> | void {
  return client.scope.subscriptions?.close();
}
