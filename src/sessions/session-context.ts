/**
 * The current session, where its role and settings may be the wrong ones: in a listener, and on a pinned connection.
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import { OTHER_SETTINGS, type SessionSettings } from "../model/session-settings.ts";

/** What decides the rights of a session's calls. */
export interface SessionIdentity {
  readonly settings?: SessionSettings | undefined;
  readonly withoutTenant?: boolean;
}

/** A client's current session, for the folders below the public classes. */
export interface SessionContext {
  /** The session that `withSession` has made the current one, if there is one. */
  get(): { readonly defaults: SessionIdentity } | undefined;
  /** Runs `work` in another session, or in none, if either that or the current one has settings. */
  runAs<T>(session: object | undefined, work: () => T): T;
}

/**
 * The listener, which then has the settings of `session`, or none. An event comes in the asynchronous context of whoever
 * opened the socket or started the timer, and a query of the listener would have that caller's.
 */
export function inSession<Args extends unknown[], T>(
  client: { readonly currentSession?: SessionContext },
  listener: (...args: Args) => T,
  session?: object,
): (...args: Args) => T {
  return (...args) =>
    client.currentSession === undefined
      ? listener(...args)
      : client.currentSession.runAs(session, () => listener(...args));
}

/**
 * For a transaction or reservation that begins now, with `own`. The function returns the error for a statement that is made
 * in a later `withSession` with other settings, which it could not have.
 */
export function settingsGuard(
  { currentSession }: { readonly currentSession?: SessionContext },
  own: SessionSettings | undefined,
): () => UsageError | undefined {
  const atFirst = currentSession?.get()?.defaults.settings?.key;
  return () => {
    const key = currentSession?.get()?.defaults.settings?.key;
    const isOther = key !== undefined && key !== atFirst && key !== own?.key;
    return isOther ? new UsageError(OTHER_SETTINGS) : undefined;
  };
}
