/**
 * The public types of `db.listen()`.
 *
 * @module
 */

import type { Notification } from "../ports.ts";

/** Gets each notification of a channel, in the order of the commits. A promise that it returns is not waited for. */
export type NotificationListener = (payload: string, notification: Notification) => unknown;

/** The options of `listen()`. */
export interface ListenOptions {
  /**
   * Called each time the primary begins to listen: before `listen()` resolves, and after each reconnect. PostgreSQL keeps
   * no notification for later, so look up here what has changed. `mayHaveMissed` is false only the first time.
   */
  readonly onListen?: (event: { readonly mayHaveMissed: boolean }) => unknown;
  /**
   * Gets a `HoldfastError` when the connection is lost and for each reconnect that fails, and whatever the listener or
   * `onListen` throws or rejects with. The subscription goes on.
   */
  readonly onError?: (error: unknown) => unknown;
  /** Ends the subscription when it fires. */
  readonly signal?: AbortSignal;
  /** How long `listen()` may take. Reconnecting has no limit. @default {`execution.timeout.queryMs`} */
  readonly timeoutMs?: number;
}

/** One listener on one channel. It keeps the process alive until it ends. */
export interface Subscription extends AsyncDisposable {
  readonly channel: string;
  /** Ends the subscription: its listener is not called from now on. Never rejects. */
  readonly unlisten: () => Promise<void>;
}
