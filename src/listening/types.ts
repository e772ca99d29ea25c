/**
 * The public types of `db.listen()`.
 *
 * @module
 */

import type { Notification } from "../ports/connector.ts";

/** Receives each notification of a channel, in commit order. A returned promise is not awaited. */
export type NotificationListener = (payload: string, notification: Notification) => unknown;

/** The options of `listen()`. */
export interface ListenOptions {
  /**
   * Called each time `LISTEN` has run: before `listen()` resolves, and after each reconnect. PostgreSQL does not replay
   * missed notifications, so query for changes here. `mayHaveMissed` is false only the first time.
   */
  readonly onListen?: (event: { readonly mayHaveMissed: boolean }) => unknown;
  /**
   * Receives a `HoldfastError` when the connection is lost and for each reconnect that fails, and whatever the listener
   * or `onListen` throws or rejects with. The subscription continues. Without `onError`, the errors of those
   * callbacks are logged with `console.warn`, as those of `onError` itself are.
   */
  readonly onError?: (error: unknown) => unknown;
  /** @internal Gets the id of the server process before each `onListen`. Not enumerable. */
  readonly onProcess?: (processId: number | undefined) => void;
  /** Ends the subscription when it fires. */
  readonly signal?: AbortSignal;
  /** How long `listen()` may take. Reconnecting has no limit. @default {`execution.timeout.queryMs`} */
  readonly timeoutMs?: number;
}

/** One listener on one channel. It keeps the process alive until it ends. */
export interface Subscription extends AsyncDisposable {
  /** The channel's name. */
  readonly channel: string;
  /** Ends the subscription: its listener is not called from now on. Never rejects. */
  readonly unlisten: () => Promise<void>;
}
