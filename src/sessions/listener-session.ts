/**
 * The session in which a listener of the application runs. An event comes in the asynchronous context of whoever opened
 * the socket or started the timer, and a query of the listener would have that caller's role and settings.
 *
 * @module
 */

/** A client's current session, for the folders below the public classes. */
export interface SessionContext {
  /** The session that `withSession` has made the current one, if there is one. */
  get(): object | undefined;
  /** Runs `work` in another session, or in none, if either that or the current one has settings. */
  runAs<T>(session: object | undefined, work: () => T): T;
}

/** The listener, which then has the settings of `session`. Without one it has none. */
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
