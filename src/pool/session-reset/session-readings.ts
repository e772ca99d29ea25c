/**
 * Reads the role and the settings of a pooler's server session before a caller uses it, so that its reset can restore them.
 *
 * In transaction mode a reset that does not go with the commit (`with-commit.ts`) may reach another session. So a reading
 * names its backend process, and counts until a reset has reached that process. A caller who gets the session before then
 * takes over that reading, because its own may show what the earlier caller has left. Callers in other processes notice that
 * by the session's hash (`baseline.ts`).
 *
 * @module
 */

import type { Failure } from "../../model/failure.ts";
import type { Answer, RawRow } from "../../model/result.ts";
import type { Connection, Step } from "../../ports/connector.ts";
import { endRequest, RAW, type RunRequest, send, sendText } from "../send.ts";
import { BASELINE, hashOf, PRESENT, STORED_HASH, storedHashOr } from "./baseline.ts";
import { isUnsupported } from "./found-settings.ts";
import { afterBegin, own, runAll } from "./steps.ts";

/** The most readings that wait for a reset to reach their session (our choice). Each reset carries them all. */
const MAX_UNRESTORED = 32;

/** So many callers of a new pool get a reading in any case, so that a short-lived client has one for each (our choice). */
export const FIRST_READINGS = 10;
/** With so many first statements that were followed by a reset, every caller gets a reading (our choice). */
const MAX_OPENINGS = 16;
/** After so many other baselines in a row, the `connect_query` has changed or differs by session (our choice). */
const MAX_DOUBTS = 8;

/** Returns the process, the settings, their hash, the hash of the baseline, and whether the role may use PL/pgSQL. */
function readingText(storesHash: boolean): string {
  const baseline = storesHash
    ? `pg_catalog.set_config('${BASELINE}', ${storedHashOr("present")}, false)`
    : STORED_HASH;
  return `select pg_catalog.pg_backend_pid(), present, ${hashOf("present")}, ${baseline}, ` +
    `pg_catalog.has_language_privilege('plpgsql', 'usage') from ${PRESENT}`;
}

/** One caller's use of a connection, from its first statement to its reset. */
export interface Reading {
  /** `settings` is a result of `READ_SETTINGS`. `undefined`: the session was not read, or its baseline is unknown. */
  found: { readonly processId: number; readonly settings: string } | undefined;
  /** Whether the caller has used only that session, because all its statements were in the transaction of the reading. */
  isComplete: boolean;
  /** The text of the caller's first statement, unless that has shown the need for a reset. */
  opening?: string | undefined;
}

/** What decides whether a caller gets a reading, which takes the server longer than a short transaction. */
interface ReadingNeed {
  /** Whether that is known already. If not, earlier callers with the same first statement decide. */
  readonly needsReset: boolean;
  /** Whether its reset usually succeeds without a reading, as one that goes with the commit does. */
  readonly isOptional: boolean;
}

/** A result of `READ_SETTINGS`, and of `hashOf` for it. */
interface HashedSettings {
  readonly settings: string;
  readonly hash: string;
}

/** The readings of one pool. */
export class SessionReadings {
  /** Whether the server can run the reading and the reset. */
  isSupported = true;
  /** The last settings that were a session's baseline. The sessions of a pooler usually have the same. */
  usual: HashedSettings | undefined;
  /** How many readings in a row have shown another baseline than the usual one. It stays at its limit. */
  #doubts = 0;
  #count = 0;
  /** The `opening` of the callers that needed a reset later. */
  readonly #openings = new Set<string>();
  /** Here and in `#unrestored`, readings of one process are equal. */
  readonly #inUse = new Set<Reading>();
  /** The settings of the sessions that their reset has not reached yet, by process. */
  readonly #unrestored = new Map<number, string>();

  /**
   * Sends a caller's first request, after the reading. A deferred BEGIN takes it along, in the same round trip and session.
   */
  async sendFirst(
    connection: Connection,
    request: RunRequest,
    reading: Reading,
    { needsReset, isOptional }: ReadingNeed,
  ): Promise<Answer> {
    const isTransaction = request.kind === "transaction";
    const expectsReset = needsReset || this.#expectsReset(request, reading);
    const isWanted = expectsReset || this.#count < FIRST_READINGS && !isOptional ||
      this.#openings.size === MAX_OPENINGS;
    // RDS Proxy pins a connection for a `set_config`, as it does for a reset. PgBouncer pins none.
    const storesHash = expectsReset && !isOptional || connection.holdsSession === true;
    if (isWanted && isTransaction && this.isSupported) {
      return await this.#sendWithBegin(connection, request, reading, storesHash);
    }
    if (isWanted) await this.read(connection, reading, storesHash);
    return await send(connection, request);
  }

  /** Called before a caller's first request that takes its reset along, and so needs the reading's answer before. */
  async readAhead(
    connection: Connection,
    request: RunRequest,
    reading: Reading,
    isOptional: boolean,
  ): Promise<void> {
    if (isOptional && !this.#expectsReset(request, reading)) return;
    await this.read(connection, reading, !isOptional || connection.holdsSession === true);
  }

  /** Whether earlier callers with the same first statement needed a reading. */
  #expectsReset({ steps }: RunRequest, reading: Reading): boolean {
    reading.opening = (steps[1] ?? steps[0] as Step).text; // never empty
    return this.#openings.has(reading.opening);
  }

  /** Reads in a round trip of its own, outside a transaction. Rejects with a `Failure`. */
  async read(connection: Connection, reading: Reading, storesHash = false): Promise<void> {
    if (!this.isSupported) return;
    const earlier = this.#begin(reading);
    // The check of a replica's position has to be in the transaction of the caller's statement.
    const check = connection.positionCheck;
    connection.positionCheck = undefined;
    try {
      this.#note(reading, earlier, await sendText(connection, readingText(storesHash), RAW));
    } catch (failure) {
      if (!isUnsupported(failure as Failure)) throw failure;
      this.isSupported = false;
    }
    connection.positionCheck = check;
  }

  /** The settings that were read of the sessions in use, and of those that await their reset, by process. */
  get known(): ReadonlyMap<number, string> {
    return this.#byProcess([...this.#inUse]);
  }

  /** Later callers with this first statement get a reading. */
  noteNeeded(opening: string | undefined): void {
    if (opening !== undefined && this.#openings.size < MAX_OPENINGS) this.#openings.add(opening);
  }

  /** Returns the settings that the reset after `reading` has to restore, by the process that it may reach. */
  beginReset({ found, opening }: Partial<Reading> = {}): ReadonlyMap<number, string> {
    this.noteNeeded(opening);
    if (found) this.#unrestored.set(found.processId, found.settings);
    const known = this.known;
    const [oldest] = this.#unrestored.keys();
    if (oldest !== undefined && this.#unrestored.size > MAX_UNRESTORED) {
      this.#unrestored.delete(oldest);
    }
    return known;
  }

  /** Called when a reset has restored the settings of this process. */
  noteRestored(processId: number): void {
    this.#unrestored.delete(processId);
  }

  /** Called when the caller has given up its connection. */
  end(reading: Reading): void {
    this.#inUse.delete(reading);
  }

  async #sendWithBegin(
    connection: Connection,
    request: RunRequest,
    reading: Reading,
    storesHash: boolean,
  ): Promise<Answer> {
    const earlier = this.#begin(reading), check = connection.positionCheck;
    const [begin, ...rest] = request.steps as [Step, ...Step[]];
    const added = afterBegin(own(readingText(storesHash)), rest);
    const { answers, failure } = await runAll(connection, [begin, ...added, ...rest]);
    if (answers.length > added.length) {
      this.#note(reading, earlier, answers[1] as Answer);
      reading.isComplete = true;
      return endRequest(request, { answers: answers.toSpliced(1, added.length), failure });
    }
    if (answers.length > 0 && isUnsupported(failure)) {
      this.isSupported = false;
      await sendText(connection, "rollback");
      connection.positionCheck = check;
      return await send(connection, request);
    }
    // The BEGIN is reported as failed, and must leave no transaction.
    if (answers.length > 0) connection.destroy();
    return endRequest(request, { answers: [], failure });
  }

  /** Returns the earlier readings that still count. Their reset may be answered before this reading is. */
  #begin(reading: Reading): readonly Reading[] {
    const earlier = [...this.#inUse];
    this.#count++;
    this.#inUse.add(reading);
    return earlier;
  }

  #note(reading: Reading, earlier: readonly Reading[], { rows }: Answer<unknown>): void {
    const [pid, present, hash, baseline, hasPlpgsql] = rows[0] as RawRow;
    const processId = Number(pid);
    this.isSupported = hasPlpgsql === "t";
    const settings = this.#byProcess(earlier).get(processId) ??
      this.#baseline({ settings: String(present), hash: String(hash) }, String(baseline));
    reading.found = settings === undefined ? undefined : { processId, settings };
  }

  /**
   * The settings that have the session's `storedHash`. A new session may have been changed before anyone read it, so a
   * baseline that is not the usual one is not believed at once.
   */
  #baseline(present: HashedSettings, storedHash: string): string | undefined {
    const hash = storedHash || present.hash, mayDoubt = this.#doubts < MAX_DOUBTS;
    if (hash === this.usual?.hash) {
      if (mayDoubt) this.#doubts = 0;
    } else if (hash !== present.hash) return undefined;
    else if (this.usual && mayDoubt) {
      this.#doubts++;
      return undefined;
    }
    if (hash === present.hash) this.usual = present;
    return this.usual?.settings;
  }

  #byProcess(readings: readonly Reading[]): Map<number, string> {
    const all = new Map(this.#unrestored);
    for (const { found } of readings) if (found) all.set(found.processId, found.settings);
    return all;
  }
}
