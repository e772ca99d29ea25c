/**
 * Keeps a statement from running with the database role and settings of another session, which
 * under row-level security would expose another tenant's rows.
 *
 * `withSession` stores the current session in the asynchronous context (`AsyncLocalStorage`). That
 * is not enough in two places: an event listener inherits the context of unrelated code
 * (`inSession`), and a transaction or reserved connection keeps the settings that it began with
 * (`settingsGuard`).
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import { OTHER_SETTINGS, type SessionSettings } from "../model/session-settings.ts";

/** The options of a session that determine the privileges of its calls. */
export interface SessionIdentity {
  readonly settings?: SessionSettings | undefined;
  readonly withoutTenant?: boolean;
  readonly request?: RequestIdentity | undefined;
}

/** What the sessions of one request share. */
export interface RequestIdentity {
  /** If the request's tenant is unknown: the error for the calls of a session that has none of its own. */
  readonly tenantRefusal: TenantRefusal | undefined;
}

/** Returns the error for the calls of a session, or `undefined` if they may run. */
export type TenantRefusal = (session: SessionIdentity) => Error | undefined;

/**
 * Access to a client's current session, for folders that may not import the class `Session`.
 * `dispatch/current-session.ts` implements it.
 */
export interface SessionContext {
  /** The session of the enclosing `withSession`, if there is one. */
  get(): { readonly "~defaults": SessionIdentity } | undefined;
  /**
   * Runs `work` with `session` as the current session; `undefined`: with none. The context stays
   * unchanged if neither `session` nor the current session has a `SessionIdentity` option.
   */
  runAs<T>(session: object | undefined, work: () => T): T;
}

/**
 * Wraps a listener so that its queries have the settings of `session`, or no settings if `session`
 * is omitted. The runtime delivers an event in the asynchronous context of the code that opened the
 * socket or started the timer, so an unwrapped listener would query with that code's settings.
 */
export function inSession<Args extends unknown[], T>(
  client: { readonly currentSession: SessionContext | undefined },
  listener: (...args: Args) => T,
  session?: object,
): (...args: Args) => T {
  return (...args) =>
    client.currentSession
      ? client.currentSession.runAs(session, () => listener(...args))
      : listener(...args);
}

/**
 * Creates the check for each statement of a transaction or reservation that begins now. The check
 * returns an error if the statement is made inside a later `withSession` with different settings,
 * because the connection would run the statement without them.
 *
 * @param own the settings of the transaction or reservation
 */
export function settingsGuard(
  { currentSession }: { readonly currentSession: SessionContext | undefined },
  own: SessionSettings | undefined,
): () => UsageError | undefined {
  const atFirst = currentSession?.get()?.["~defaults"].settings?.key;
  return () => {
    const key = currentSession?.get()?.["~defaults"].settings?.key;
    const isOther = key !== undefined && key !== atFirst && key !== own?.key;
    return isOther ? new UsageError(OTHER_SETTINGS) : undefined;
  };
}
