/**
 * The bookmarks of a session (read your own writes): accepted from the caller, checked before the first call,
 * and given out.
 *
 * @module
 */

import { forCaller } from "../async/caller-stack.ts";
import { OwnWrites, type ReadNeed } from "../sessions/causal-session.ts";
import { checkBookmark, verify, writtenBy } from "../sessions/check-bookmark.ts";
import type { WritesState } from "../sessions/rules/lost-writes.ts";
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
import type { Signer } from "../ports/signer.ts";
import type { ClientState, ScopeSource } from "../client/client-state.ts";

/** How long a call waits for the primary's position at most, and what ends the wait. */
export interface WaitLimit {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** How often a primary may answer a call and then not report its position (our choice). */
const MAX_WAITS = 3;

/** The bookmarks of one session: its own writes, and the bookmark that the caller gave. */
export class Bookmarks {
  readonly own: OwnWrites;
  readonly #source: ScopeSource;
  /** The first signer signs. Empty: bookmarks are not signed. */
  readonly #signers: readonly Signer[];
  /** The caller's bookmark. */
  #given: HandedBookmark | undefined;
  /** The same, until it is checked. */
  #handed: HandedBookmark | undefined;
  #isSigned = false;

  /** Throws a `BookmarkError` for a bookmark that is invalid whatever the database says. */
  constructor(source: ScopeSource, handed: HandedBookmark | undefined) {
    const { client } = this.#source = source;
    this.own = new OwnWrites(client, () => source.current());
    this.#signers = signersOf(client);
    this.#given = this.#handed = handed;
    if (handed === undefined) return;
    const isSigned = handed.signature !== undefined;
    if (isSigned !== (this.#signers.length > 0)) {
      throw new BookmarkError(isSigned ? NO_SECRET : NOT_SIGNED);
    }
    if (handed.says !== JUST_WRITTEN && client.dialect !== "postgres") {
      throw new BookmarkError("options.bookmark is of another database than this one");
    }
  }

  /** Takes the caller's bookmark of a session that has made no call. `false`: these have another one already. */
  adopt(other: Bookmarks): boolean {
    if (this.#given === undefined) this.#given = this.#handed = other.#given;
    return other.#given === undefined || other.#given.text === this.#given?.text;
  }

  /** Whether the caller gave a bookmark. */
  get hasGiven(): boolean {
    return this.#given !== undefined;
  }

  /** What a read needs that a replica may serve. */
  need(): ReadNeed {
    return this.own.need();
  }

  /** Whether the session's calls may begin, because the caller's bookmark is checked. */
  get isReady(): boolean {
    return this.#handed === undefined;
  }

  /** Checks the caller's bookmark. Throws a `BookmarkError`, or an `UnavailableError`. */
  async ready(): Promise<void> {
    if (this.#handed !== undefined) await this.#takeIn(this.#handed);
  }

  /** The text of one bookmark for the session's writes and the caller's bookmark; `undefined`: there is neither. */
  async text(): Promise<string | undefined> {
    await this.ready();
    if (this.own.isEmpty) return undefined;
    const text = writeBookmark(await this.own.bookmark() ?? JUST_WRITTEN);
    const [signer] = this.#signers;
    return signer === undefined ? text : `${text}.${await signer.sign(text)}`;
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
      throw new ClosedError("This holdfast was closed before the call could begin");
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
        const isOlder = !this.isReady && availablePrimary(scope.client) !== undefined;
        if (!(error instanceof UnavailableError) || isOlder || waits === MAX_WAITS) throw error;
        // A call, so that it waits by the same options and in the same queue as the others.
        const call = { text: "select 1", params: [], onPrimary: true, timeoutMs: left(), signal };
        await query(scope, { ...call, mayOnlyRead: false }, true).catch((cause: unknown) => {
          throw cause instanceof AbortedError || cause instanceof ClosedError ? cause : error;
        });
      }
    }
  }

  async #takeIn(handed: HandedBookmark): Promise<void> {
    const { says, text, signature } = handed;
    const scope = this.#source.current();
    if (this.#signers.length > 0 && !this.#isSigned) {
      await verify(this.#signers, text, signature ?? "");
      this.#isSigned = true;
    }
    const hasPositions = says !== JUST_WRITTEN && await checkBookmark(scope, says);
    if (says !== JUST_WRITTEN) this.own.take(says, writtenBy(scope, says));
    if (!hasPositions) this.own.takeUnplaced();
    // The id of this database is not known yet: the next call checks the bookmark again.
    else if (scope.client.replicationPositions.history.system === undefined) return;
    this.#handed = undefined;
  }
}

function signersOf(client: ClientState): readonly Signer[] {
  const { bookmarkSecrets } = client.settings.session;
  if (bookmarkSecrets.length === 0) return [];
  const { signer } = client.runtime;
  if (signer === undefined) {
    throw new UsageError("session.bookmarkSecret needs a runtime that can sign: it has no signer");
  }
  return bookmarkSecrets.map((secret) => signer(secret));
}

const NOT_SIGNED = "options.bookmark is not signed, and session.bookmarkSecret asks for that";
const NO_SECRET =
  "options.bookmark is signed, and there is no session.bookmarkSecret to check it with";
