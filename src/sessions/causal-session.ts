/**
 * Causal consistency (MongoDB: causally consistent session): a session reads its own writes, also from replicas.
 *
 * After a write the primary is asked for its replication position, while the caller goes on. Until it has answered, the
 * session reads from the primary; after that from every replica that has replayed this position. If the database reports no
 * positions, the session reads from the primary for `session.pinAfterWriteMs`.
 *
 * @module
 */

import { wait } from "../async/wait.ts";
import { UnavailableError } from "../errors.ts";
import { type Bookmark, later } from "../model/replication-position.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import { isWriter } from "../topology/replication-positions.ts";
import type { ClusterHistory } from "../topology/state.ts";
import { askAnyPrimary, askPrimary, lacksPrimary, presumedPrimary } from "./ask-primary.ts";
import type { PositionAnswer, SessionClient, SessionScope } from "./state.ts";
import { searchPrimary } from "../failover/waiting/find-primary.ts";
import { stateOfWrites, worse, type WritesState, type Written } from "./rules/lost-writes.ts";
import { loneReplica } from "../routing/rules/lone-replica.ts";

/** What a read of the session needs: an endpoint that has replayed this bookmark, the primary, or any endpoint. */
export type ReadNeed = Bookmark | "primary" | undefined;

/** Of how many former primaries a session remembers its writes (our choice). */
const MAX_EARLIER = 8;

/** No primary is replaced in less time (our choice). */
const FAILOVER_MS = 100;

/** A question whose request was cut off gets no answer: the next one is asked after this time (our choice). */
const ASK_AGAIN_MS = 5_000;

/** How often, and how many times, a request's question looks for a pause between its statements (our choices). */
const PAUSE_MS = 5, MAX_PAUSES = 100;

/** The writes of several clients' sessions to one database, which each of them has to read like its own. */
export interface SharedWrites {
  count: number;
  /** The latest position that one of them has received, and how many writes it covers. */
  covered?: { readonly count: number; readonly bookmark: Bookmark } | undefined;
  /** Whether one of them reads from replicas, so that all ask for the position after a write. */
  isWanted?: boolean;
}

/** The writes of one session. */
export class OwnWrites {
  readonly #client: SessionClient;
  /** The scope of the caller. A session that requests share asks the primary in each one's own. */
  readonly #scope: () => SessionScope;
  readonly #pinMs: number;
  /** The cluster that the positions below are of. */
  #history: ClusterHistory;
  #bookmark: Bookmark | undefined;
  #pinnedUntil = -Infinity;
  /** The number of writes, and how many of them the bookmark covers. */
  #written = 0;
  #covered = 0;
  #writtenAt = -Infinity;
  #running = 0;
  #askedAt = -Infinity;
  /** The last question, how many writes it covers, and the scope that may wait for it. */
  #question: {
    readonly scope: SessionScope;
    readonly upTo: number;
    readonly answer: Promise<unknown>;
  } | undefined;
  /** The request whose question waits for a pause. */
  #dueIn: SessionScope | undefined;
  /** The database reports no replication positions. */
  #hasNoPositions = false;
  /** Where the primary was last seen before the last write, while the bookmark does not cover that. */
  #uncovered: Written | undefined;
  /** The writes on former primaries, and what is settled of those that are no longer among them. */
  readonly #earlier: Written[] = [];
  #settled: WritesState = "kept";
  shared: SharedWrites | undefined;
  #sharedSeen = 0;

  constructor(client: SessionClient, scope: () => SessionScope) {
    this.#client = client;
    this.#scope = scope;
    this.#pinMs = client.settings.session.pinAfterWriteMs;
    this.#history = client.replicationPositions.history;
  }

  get hasWritten(): boolean {
    return this.#written > 0;
  }

  /** Whether the session has written nothing and has no bookmark. */
  get isEmpty(): boolean {
    return this.#written === 0 && !this.#bookmark && !this.#isPinned();
  }

  /** Adds a bookmark whose writes have to be visible as well. They had been made at `writtenAt`. */
  take(bookmark: Bookmark, writtenAt: number): void {
    this.#followCluster();
    const before = this.#bookmark;
    if (before && before.timeline < bookmark.timeline) this.#addEarlier(before);
    const { system, timeline, position } = later(before, bookmark);
    const pinnedUntil = Math.max(before?.pinnedUntil ?? -Infinity, writtenAt + this.#pinMs);
    this.#bookmark = { system, timeline, position, pinnedUntil };
  }

  /** Adds writes of another session whose position cannot be compared. */
  takeUnplaced(): void {
    this.#settled = worse(this.#settled, "unknown");
    this.#pin();
  }

  /**
   * The session has written. `isDoubtful`: it may have, and the write may still be committed later. A bookmark taken now
   * would not cover that, so the session reads from the primary for a while as well.
   */
  note(isDoubtful: boolean, usual: ReadPreference): void {
    // What a replica has committed was no write.
    if (!isDoubtful && loneReplica(this.#client.topology)) return;
    this.#followCluster();
    this.#written++;
    if (this.shared) {
      this.shared.count++;
      this.#sharedSeen = this.shared.count;
    }
    const { timeline } = this.#history;
    let position = 0;
    for (const { member, positionHistory } of this.#client.endpoints.values()) {
      if (isWriter(member)) position = positionHistory[0]?.value ?? 0;
    }
    this.#coverUpTo(timeline);
    this.#uncovered = { timeline, position, isBefore: true };
    this.#writtenAt = this.#client.runtime.clock.now();
    const isWanted = this.shared?.isWanted;
    if (this.#pinMs === 0 && !isWanted) return;
    if (isDoubtful || this.#hasNoPositions) this.#pin();
    // Without reads from replicas no position is needed.
    const isOfUse = isWanted || usual.mode !== "primary" && this.#client.endpoints.size > 1;
    if (isOfUse && !this.#hasNoPositions) this.#askSoon();
  }

  /** What the next read needs, if its preference allows a replica. */
  need(): ReadNeed {
    this.#followCluster();
    const { shared } = this;
    if (shared) shared.isWanted ||= this.#client.endpoints.size > 1 && this.#pinMs > 0;
    if (shared && shared.count > this.#sharedSeen) {
      this.#sharedSeen = shared.count;
      this.#written++;
      this.#writtenAt = this.#client.runtime.clock.now();
      if (this.#hasNoPositions) this.#pin();
    }
    if (this.#isPinned()) return "primary";
    if (this.#covered === this.#written || this.#hasNoPositions || this.#pinMs === 0) {
      return this.#bookmark;
    }
    const known = this.#sharedBookmark();
    const isAsked = (this.#running > 0 || known !== undefined) &&
      this.#client.runtime.clock.now() < this.#askedAt + ASK_AGAIN_MS;
    if (!isAsked) this.#askSoon();
    return known ?? "primary";
  }

  /** Another session's bookmark that covers all writes. It may be of a former cluster, so it is not kept. */
  #sharedBookmark(): Bookmark | undefined {
    const covered = this.shared?.covered;
    if (covered?.count !== this.#sharedSeen) return undefined;
    const { bookmark } = covered;
    if (bookmark.system !== (this.#history.system ?? bookmark.system)) return undefined;
    return { ...later(this.#bookmark, bookmark), pinnedUntil: this.#writtenAt + this.#pinMs };
  }

  /** Makes `bookmark()` ask the primary again, so that it also covers what others have written meanwhile. */
  expireBookmark(): void {
    this.#written++;
  }

  /** The bookmark that covers all writes of the session; `undefined`: the database reports no positions. */
  async bookmark(): Promise<Bookmark | undefined> {
    const question = this.#question;
    if (question?.upTo === this.#written && question.scope === this.#scope()) await question.answer;
    this.#followCluster();
    const mustAsk = this.#covered !== this.#written && !this.#hasNoPositions;
    if (mustAsk && lacksPrimary(await this.#updateBookmark(askAnyPrimary))) {
      throw new UnavailableError(`No bookmark could be taken, ${NO_PRIMARY}`);
    }
    return this.#bookmark;
  }

  /** Whether the present primary has the session's writes. */
  async check(): Promise<WritesState> {
    if (this.#written === 0 && !this.#bookmark) return this.#settled;
    const isCovered = this.#covered === this.#written;
    const primary =
      await (isCovered ? askAnyPrimary(this.#scope()) : this.#updateBookmark(askAnyPrimary));
    if (lacksPrimary(primary)) {
      throw new UnavailableError(`The session's writes could not be checked, ${NO_PRIMARY}`);
    }
    this.#followCluster();
    if (primary === "unsupported") return worse(this.#settled, "unknown");
    const all = this.#earlier.concat(this.#bookmark ?? []);
    const { forks } = this.#history;
    // A health check tells where the primary's timeline has forked.
    if (all.some(({ timeline }) => timeline < primary.timeline) && !forks.has(primary.timeline)) {
      await searchPrimary(this.#scope());
    }
    return all.map((one) => stateOfWrites(one, primary, forks)).reduce(worse, this.#settled);
  }

  #pin(): void {
    this.#pinnedUntil = this.#client.runtime.clock.now() + this.#pinMs;
  }

  #isPinned(): boolean {
    return this.#client.runtime.clock.now() < this.#pinnedUntil;
  }

  /** After an upgrade or a restore the session reads from the new primary, until it has a bookmark of that one. */
  #followCluster(): void {
    const { history } = this.#client.replicationPositions;
    if (history === this.#history) return;
    const last = this.#uncovered ?? this.#bookmark;
    const isRestored = (history.system ?? this.#history.system) === this.#history.system;
    this.#history = history;
    this.#hasNoPositions = false;
    if (this.shared) this.shared.covered = undefined;
    if (!last) return;
    const { timeline, primary = { timeline, position: Infinity } } = history;
    const isLost = isRestored && timeline > 0 &&
      stateOfWrites(last, primary, history.forks) === "lost";
    this.#settled = worse(this.#settled, isLost ? "lost" : "unknown");
    this.#bookmark = undefined;
    this.#uncovered = undefined;
    this.#earlier.length = 0;
    this.#written++;
    this.#writtenAt = this.#client.runtime.clock.now();
  }

  /** A position on this timeline says nothing of a write on an earlier one. */
  #coverUpTo(timeline: number): void {
    const write = this.#uncovered;
    if (!write || write.timeline >= timeline || timeline === 1) return;
    // Before the first health check no timeline is known. A failover takes longer than this.
    const isJustNow = this.#client.runtime.clock.now() - this.#writtenAt < FAILOVER_MS;
    if (write.timeline > 0 || !isJustNow) this.#addEarlier(write);
    this.#uncovered = undefined;
  }

  #addEarlier(write: Written): void {
    if (this.#earlier.length < MAX_EARLIER) this.#earlier.push(write);
    else this.#settled = worse(this.#settled, "unknown");
  }

  /** In a request, the next statement would wait behind the question, and open another connection. */
  #askSoon(): void {
    const scope = this.#scope();
    if (!scope.isRequest) void this.#updateBookmark(askPrimary);
    else if (this.#dueIn !== scope) {
      this.#dueIn = scope;
      scope.keep(this.#askInPause(scope));
    }
  }

  async #askInPause(scope: SessionScope): Promise<void> {
    for (let left = MAX_PAUSES; left > 0; left--) {
      await wait(scope, undefined, PAUSE_MS);
      const primary = presumedPrimary(this.#client);
      if (scope.over || !primary || scope.poolOf(primary).permits.inUse === 0) break;
    }
    this.#dueIn = undefined;
    const isAsked = this.#running > 0 && this.#question?.scope === scope &&
      this.#question.upTo === this.#written;
    if (!isAsked && this.#covered < this.#written) await this.#updateBookmark(askPrimary, scope);
  }

  #updateBookmark(ask: typeof askPrimary, scope = this.#scope()): Promise<PositionAnswer> {
    const upTo = this.#written;
    const { shared } = this;
    const count = shared?.count ?? 0;
    const writtenAt = this.#writtenAt;
    this.#running++;
    this.#askedAt = this.#client.runtime.clock.now();
    const asked = ask(scope).then((answer) => {
      this.#running--;
      const isLast = upTo === this.#written;
      if (answer === "unsupported") {
        this.#hasNoPositions = true;
        this.#pinnedUntil = Math.max(this.#pinnedUntil, this.#writtenAt + this.#pinMs);
      } else if (typeof answer === "object") {
        this.take(answer, writtenAt);
        if (shared && count >= (shared.covered?.count ?? 0)) {
          shared.covered = { count, bookmark: answer };
        }
        this.#coverUpTo(answer.timeline);
        this.#covered = isLast ? this.#written : Math.max(this.#covered, upTo);
        if (isLast) this.#uncovered = undefined;
      }
      return answer;
    });
    this.#question = { scope, upTo, answer: asked };
    scope.keep(asked);
    return asked;
  }
}

const NO_PRIMARY =
  "because no primary reported its replication position. What the session wrote is not affected";
