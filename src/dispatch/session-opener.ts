/**
 * Opens the sessions of a client, and runs the work of `withSession` in one.
 *
 * @module
 */

import { sourceOfSession } from "../client/open-scope.ts";
import { BookmarkError } from "../errors.ts";
import type { SessionOptions } from "../options/call.ts";
import type { WithSessionOptions } from "../options/cookie-jar.ts";
import { readSession } from "../options/session.ts";
import type { BookmarkSource } from "./bookmark-cookie.ts";
import { type Capabilities, required } from "./capabilities.ts";
import type { CurrentSession, ScopedSession, SessionInternals } from "./current-session.ts";
import { sessionTerms } from "./session-terms.ts";

type Work<S, T> = (session: S) => T | PromiseLike<T>;

/** `S`: the public class `Session`. */
export class SessionOpener<S extends ScopedSession<S> & BookmarkSource> {
  readonly #root: SessionInternals<S>;
  readonly #has: Capabilities;
  readonly #scoped: CurrentSession<S>;

  constructor(root: S, has: Capabilities, scoped: CurrentSession<S>) {
    this.#root = root["~parts"];
    this.#has = has;
    this.#scoped = scoped;
  }

  /** Without a bookmark of its own, the session shares the writes of `outer`. */
  open(options: SessionOptions, isBound: boolean, outer?: S): S {
    const { waitUntil, context, handed, ...given } = readSession(options);
    const defaults = sessionTerms(this.#has, given, this.#scoped.get()?.["~defaults"]);
    const source = sourceOfSession(this.#root.source, waitUntil, context, isBound);
    if (!handed && (outer !== undefined || !this.#has.readYourWrites)) {
      return this.#root.derive(source, defaults, outer?.["~parts"].bookmarks);
    }
    const { Bookmarks } = required(this.#has, "readYourWrites");
    return this.#root.derive(source, defaults, new Bookmarks(source, handed));
  }

  /** Runs `work` with a new session as the current one. */
  run<T>(work: Work<S, T>, options: WithSessionOptions): Promise<T> {
    if ("cookies" in Object(options)) return this.#runWithCookies(work, options);
    return this.#runIn(this.open(options, false, this.#scoped.get()), work);
  }

  async #runWithCookies<T>(
    work: Work<S, T>,
    { cookies, ...options }: WithSessionOptions,
  ): Promise<T> {
    if (cookies === undefined) return await this.run(work, options);
    return await required(this.#has, "readYourWrites").runWithCookies(await cookies, options, {
      scoped: this.#scoped,
      open: (bookmark) => openForVisitor((all) => this.open(all, false), options, bookmark),
      run: (session) => this.#runIn(session, work),
    });
  }

  async #runIn<T>(session: S, work: Work<S, T>): Promise<T> {
    // Awaited in the session: the query of an ORM begins only then.
    const result = await this.#scoped.run(session, async () => await work(session), true);
    const run = this.#scoped.keeping(session);
    if (run === undefined) return result;
    const body = this.#root.client.runtime.bodyIn?.(run, result) as T | undefined; // of the same kind
    const capability = this.#has.sessionSettings ?? this.#has.readYourWrites;
    return body ?? capability?.readIn(run, result) ?? result;
  }
}

/** Opens a session with the bookmark of an HTTP request, which is ignored if it is invalid. */
export function openForVisitor<S extends ScopedSession<S>>(
  open: (options: SessionOptions) => S,
  options: SessionOptions,
  bookmark: string | undefined,
): S {
  try {
    const session = open(bookmark ? { ...options, bookmark } : options);
    if (bookmark) session["~parts"].bookmarks?.ignoreIfInvalid();
    return session;
  } catch (error) {
    if (error instanceof BookmarkError) return open(options);
    throw error;
  }
}
