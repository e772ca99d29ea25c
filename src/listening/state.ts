/**
 * The parts of a client's state that listening uses.
 *
 * @module
 */

import type { SessionClient, SessionScope } from "../sessions/state.ts";
import type { HoldfastError } from "../errors.ts";
import type { Subscriber } from "./subscriber.ts";
import type { Waiting } from "../async/wait.ts";

/** The subscriptions of one process or request. */
export interface SubscriptionSet extends Waiting {
  /** Why there is no connection. */
  readonly lastError: HoldfastError | undefined;
  add(subscriber: Subscriber): void;
  remove(subscriber: Subscriber, error?: HoldfastError): Promise<void>;
  close(): Promise<void>;
}

/** The part of a client's use that needs no calls. */
export interface ListeningUse {
  /** The number of connections that `db.listen()` maintains. Each has a heartbeat of its own. */
  listens: number;
}

/** The owner of a listening connection: the process, or one request in Workers. */
export interface ListeningScope extends SessionScope {
  readonly client: SessionClient & {
    readonly suspension: { noteCall(): void } | undefined;
    readonly usage: ListeningUse | undefined;
  };
  /** Absent: nothing listens. */
  subscriptions?: SubscriptionSet | undefined;
}
