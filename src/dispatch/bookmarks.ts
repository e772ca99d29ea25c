/**
 * The bookmarks of a session (read your own writes): accepted from the caller, checked when a call needs
 * that, and given out.
 *
 * @module
 */

import { forCaller } from "../async/caller-stack.ts";
import { OwnWrites, type ReadNeed } from "../sessions/causal-session.ts";
import {
  checkBookmark,
  isUndecided,
  OlderPrimaryError,
  verify,
  writtenBy,
} from "../sessions/check-bookmark.ts";
import type { WritesState } from "../sessions/rules/lost-writes.ts";
import { type Call, timeoutOf } from "../call/prepare-operation.ts";
import { startBackgroundTasks } from "../client/background-tasks.ts";
import { query } from "../call/query.ts";
import { wait } from "../async/wait.ts";
import {
  AbortedError,
  BookmarkError,
  ClosedError,
  DeadlineError,
  UnavailableError,
  UsageError,
} from "../errors.ts";
import { availablePrimary } from "../failover/waiting/primary-availability.ts";
import { type HandedBookmark, JUST_WRITTEN, writeBookmark } from "../options/bookmark.ts";
import { messageOf } from "../model/failure.ts";
import type { Bookmark } from "../model/replication-position.ts";
import { mayHaveReplayed } from "../topology/replication-positions.ts";
import type { Signer } from "../ports/signer.ts";
import type { ScopeSource } from "../client/client-state.ts";

/** How long a call waits for the primary's position at most, and what ends the wait. */
export interface WaitLimit {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

export type BookmarkedCall = Pick<Call, "timeoutMs" | "signal" | "bulk" | "bookmark">;

/** How often a primary may answer a call and then not report its position (our choice). */
const MAX_WAITS = 3;

/** The bookmarks of one session: its own writes, and the bookmark that the caller gave. */
export class Bookmarks {
  readonly own: OwnWrites;
  /** Whether a wrapper of the request is to set the bookmark, so that those inside it need not. */
  isCarried = false;
  readonly #source: ScopeSource;
  /** The first signer signs. Empty: bookmarks are not signed. */
  readonly #signers: readonly Signer[];
  /** The caller's bookmark. */
  #given: HandedBookmark | undefined;
  /** The same, until it is checked. */
  #handed: HandedBookmark | undefined;
  /** The same, as calls carry it meanwhile. */
  #unchecked: Bookmark | undefined;
  #isSigned = false;
  /** The last bookmark that was given out, without its signature. */
  #issued: string | undefined;

  /** Throws a `BookmarkError` for a bookmark that is invalid whatever the database says. */
  constructor(source: ScopeSource, handed: HandedBookmark | undefined) {
    this.#source = source;
    const { client } = source;
    this.own = new OwnWrites(client, () => source.current());
    const { signer } = client.runtime;
    this.#signers = client.settings.session.bookmarkSecrets.map((secret) => {
      if (signer !== undefined) return signer(secret);
      throw new UsageError(
        "session.bookmarkSecret needs a runtime that can sign: it has no signer",
      );
    });
    this.#given = handed;
    this.#handed = handed;
    if (!handed) return;
    const isSigned = handed.signature !== undefined;
    if (isSigned !== (this.#signers.length > 0)) {
      throw new BookmarkError(isSigned ? NO_SECRET : NOT_SIGNED);
    }
    if (handed.says !== JUST_WRITTEN && client.dialect !== "postgres") {
      throw new BookmarkError("options.bookmark is from another database");
    }
  }

  /** Takes the caller's bookmark of a session that has made no call. `false`: these have another one already. */
  adopt(other: Bookmarks): boolean {
    if (!other.#given || other.#given.text === this.#issued) return true;
    if (!this.#given) {
      this.#given = other.#given;
      this.#handed = other.#given;
    }
    return other.#given.text === this.#given.text;
  }

  /** From now on the caller's bookmark is dropped if it is invalid, and fails no call. */
  ignoreIfInvalid(): void {
    if (this.#given) this.#given.isOptional = true;
  }

  /** Whether the caller gave a bookmark. */
  get hasGiven(): boolean {
    return this.#given !== undefined;
  }

  /** What a read needs that a replica may serve. */
  need(): ReadNeed {
    return this.own.need() ?? this.unchecked();
  }

  /** The caller's bookmark for a call that has it checked on its way; `undefined`: there is no position left to check. */
  unchecked(): Bookmark | undefined {
    const says = this.#handed?.says;
    if (typeof says !== "object") return undefined;
    return this.#unchecked ??= {
      ...says,
      check: (timeoutMs, signal) => this.awaitingPrimary({ timeoutMs, signal }, () => this.ready()),
    };
  }

  /** Whether the caller's bookmark is checked. */
  get isReady(): boolean {
    return !this.#handed;
  }

  /**
   * Checks the caller's bookmark. Throws a `BookmarkError`, or an `UnavailableError`.
   *
   * @param mayDefer if a server has to be asked, the bookmark stays unchecked
   */
  async ready(mayDefer = false): Promise<void> {
    const handed = this.#handed;
    if (!handed) return;
    const { says, text, signature = "", isOptional } = handed;
    const scope = this.#source.current();
    try {
      if (this.#signers.length > 0 && !this.#isSigned) {
        await verify(this.#signers, text, signature);
        this.#isSigned = true;
      }
      if (says === JUST_WRITTEN) this.own.takeUnplaced();
      else if (mayDefer && isUndecided(scope, says)) return;
      else {
        startBackgroundTasks(scope.client);
        const hasPositions = await checkBookmark(scope, says, isOptional);
        this.own.take(says, writtenBy(scope, says));
        if (!hasPositions) this.own.takeUnplaced();
      }
    } catch (error) {
      if (!isOptional || !(error instanceof BookmarkError)) throw error;
      if (this.#handed !== handed) return;
      this.#given = undefined;
      this.#isSigned = false;
      if (this.#unchecked) {
        this.#unchecked.isDropped = true;
        this.#unchecked.pinnedUntil = 0;
      }
    }
    if (this.#unchecked) this.#unchecked.check = undefined;
    this.#handed = undefined;
    this.#unchecked = undefined;
  }

  /** Makes a call, with the time that the check has left it. One that carries the bookmark has it checked on its way. */
  async readyFor<C extends BookmarkedCall>(make: () => C): Promise<C> {
    const { client } = this.#source;
    const { clock } = client.runtime;
    let call = make();
    const { signal } = call;
    const timeoutMs = timeoutOf(client, call);
    const deadlineAt = clock.now() + timeoutMs;
    // A write of the session meanwhile gives the call another bookmark. Only one of the rounds asks a server.
    do {
      await this.awaitingPrimary({ timeoutMs, signal }, () => this.ready(!!call.bookmark?.check));
      call = make();
    } while (!this.isReady && !call.bookmark?.check);
    return { ...call, timeoutMs: Math.max(1, deadlineAt - clock.now()) };
  }

  /** The text of one bookmark for the session's writes and the caller's bookmark; `undefined`: there is neither. */
  async text(): Promise<string | undefined> {
    const { client } = this.#source;
    const unchecked = this.#unchecked;
    const isReached = unchecked &&
      [...client.endpoints.values()].some((one) => mayHaveReplayed(client, one, unchecked));
    await this.ready(this.own.isEmpty && (isReached || this.#handed?.isOptional));
    const bookmark = this.own.isEmpty
      ? this.#handed?.says
      : await this.own.bookmark() ?? JUST_WRITTEN;
    return bookmark && await this.issue(bookmark);
  }

  /** The text of a bookmark, with its signature. */
  async issue(bookmark: HandedBookmark["says"]): Promise<string> {
    const text = writeBookmark(bookmark);
    this.#issued = text;
    const [signer] = this.#signers;
    return signer ? `${text}.${await signer.sign(text)}` : text;
  }

  /** Whether the primary has the session's writes, and those of the caller's bookmark. */
  async check(): Promise<WritesState> {
    await this.ready();
    return await this.own.check();
  }

  /** Settles as `asked` does, or throws the call's error at the limit; nothing was sent then. */
  async within<T>({ timeoutMs, signal }: WaitLimit, asked: Promise<T>): Promise<T> {
    const how = await wait(this.#source.current(), signal, timeoutMs, asked);
    if (how === "done") return await forCaller(asked);
    if (how === "closed") {
      throw new ClosedError("The client was closed before the call could begin");
    }
    if (how === "aborted") {
      const message = "The signal fired while the primary was asked for its replication position";
      throw new AbortedError(message, { cause: signal?.reason });
    }
    throw new DeadlineError(
      `The primary did not report its replication position within ${timeoutMs} ms, which a bookmark needs`,
      timeoutMs,
    );
  }

  /** Runs `ask` within the limit, and again after waiting for a primary if it found none. */
  async awaitingPrimary<T>({ timeoutMs, signal }: WaitLimit, ask: () => Promise<T>): Promise<T> {
    const scope = this.#source.current();
    const { clock } = scope.client.runtime;
    const deadlineAt = clock.now() + timeoutMs;
    const left = (): number => Math.max(1, Math.round(deadlineAt - clock.now()));
    for (let waits = 0;; waits++) {
      try {
        return await this.within({ timeoutMs: waits === 0 ? timeoutMs : left(), signal }, ask());
      } catch (error) {
        // A primary that is older than the caller's bookmark is sent nothing.
        const isOlder = error instanceof OlderPrimaryError &&
          availablePrimary(scope.client) !== undefined;
        if (!(error instanceof UnavailableError) || isOlder || waits === MAX_WAITS) throw error;
        // A call, so that it waits by the same options and in the same queue as the others.
        const call = {
          text: "select 1",
          params: [],
          onPrimary: true,
          timeoutMs: left(),
          signal,
          mayOnlyRead: false,
        };
        await query(scope, call, true).catch((cause: unknown) => {
          if (cause instanceof AbortedError || cause instanceof ClosedError) throw cause;
          // The cause says how long the call has waited, and what to do.
          const { kind, message } = error;
          throw new UnavailableError(`${message}. ${messageOf(cause)}`, { kind, cause });
        });
      }
    }
  }
}

const NOT_SIGNED = "options.bookmark is not signed, and session.bookmarkSecret asks for that";
const NO_SECRET =
  "options.bookmark is signed, and there is no session.bookmarkSecret to check it with";
