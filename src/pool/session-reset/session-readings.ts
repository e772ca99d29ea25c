/**
 * Reads the role and the settings of a pooler's server session before a caller uses it, so that its reset can restore them.
 *
 * In transaction mode the reset may reach another session. So a reading names its backend process, and counts until a reset
 * has reached that process. A caller who gets the session before then takes over that reading, because its own may show
 * what the earlier caller has left.
 *
 * @module
 */

import type { Failure } from "../../model/failure.ts";
import type { Answer, RawRow } from "../../model/result.ts";
import type { Connection, Step } from "../../ports/connector.ts";
import { endRequest, RAW, type RunRequest, send, sendText } from "../send.ts";
import { isUnsupported, READ_SETTINGS } from "./found-settings.ts";
import { afterBegin, own, runAll } from "./steps.ts";

/** The most readings that wait for a reset to reach their session (our choice). Each reset carries them all. */
const MAX_MISSED = 32;

const READ = `select pg_catalog.pg_backend_pid(), (${READ_SETTINGS}), ` +
  "pg_catalog.has_language_privilege('plpgsql', 'usage')";

/** One caller's use of a connection, from its first statement to its reset. */
export interface Reading {
  /** `settings` is a result of `READ_SETTINGS`. `undefined`: the session was not read. */
  found: { readonly processId: number; readonly settings: string } | undefined;
  /** Whether the caller has used only that session, because all its statements were in the transaction of the reading. */
  isComplete: boolean;
}

/** The readings of one pool. */
export class SessionReadings {
  /** Whether the server can run the reading and the reset. */
  isSupported = true;
  #hasRead = false;
  #hasReset = false;
  /** Here and in `#missed`, readings of one process are equal. */
  readonly #inUse = new Set<Reading>();
  /** The settings of the sessions whose reset has reached another one, by process. */
  readonly #missed = new Map<number, string>();

  /**
   * Sends a caller's first request, after the reading. A deferred BEGIN takes it along, in the same round trip and session.
   *
   * @param needsReset whether that is known already. If not, a pool that has never needed a reset reads only once.
   */
  async sendFirst(
    connection: Connection,
    request: RunRequest,
    reading: Reading,
    needsReset: boolean,
  ): Promise<Answer> {
    const isTransaction = request.kind === "transaction";
    const isWanted = needsReset || this.#hasReset || !this.#hasRead;
    if (isWanted && isTransaction && this.isSupported) {
      return await this.#sendWithBegin(connection, request, reading);
    }
    if (isWanted) await this.read(connection, reading);
    return await send(connection, request);
  }

  /** Reads in a round trip of its own, outside a transaction. Rejects with a `Failure`. */
  async read(connection: Connection, reading: Reading): Promise<void> {
    if (!this.isSupported) return;
    const earlier = this.#begin(reading);
    // The check of a replica's position has to be in the transaction of the caller's statement.
    const check = connection.positionCheck;
    connection.positionCheck = undefined;
    try {
      this.#note(reading, earlier, await sendText(connection, READ, RAW));
    } catch (failure) {
      if (!isUnsupported(failure as Failure)) throw failure;
      this.isSupported = false;
    }
    connection.positionCheck = check;
  }

  /** The settings that a reset has to restore, by the process that it may reach. */
  beginReset(reading: Reading | undefined): ReadonlyMap<number, string> {
    this.#hasReset = true;
    return this.#byProcess(reading ? [reading] : []);
  }

  /** Records the process that the reset has reached, which should have restored `found`. */
  noteReset(found: Reading["found"], processId: number): void {
    if (found) this.#missed.set(found.processId, found.settings);
    this.#missed.delete(processId);
    const [oldest] = this.#missed.keys();
    if (oldest !== undefined && this.#missed.size > MAX_MISSED) this.#missed.delete(oldest);
  }

  /** Called when the caller has given up its connection. */
  end(reading: Reading): void {
    this.#inUse.delete(reading);
  }

  async #sendWithBegin(
    connection: Connection,
    request: RunRequest,
    reading: Reading,
  ): Promise<Answer> {
    const earlier = this.#begin(reading), check = connection.positionCheck;
    const [begin, ...rest] = request.steps as [Step, ...Step[]];
    const added = afterBegin(own(READ), rest);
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
    this.#hasRead = true;
    this.#inUse.add(reading);
    return earlier;
  }

  #note(reading: Reading, earlier: readonly Reading[], { rows }: Answer<unknown>): void {
    const [pid, present, hasPlpgsql] = rows[0] as RawRow;
    const processId = Number(pid);
    this.isSupported = hasPlpgsql === "t";
    const settings = this.#byProcess(earlier).get(processId) ?? String(present);
    reading.found = { processId, settings };
  }

  #byProcess(readings: readonly Reading[]): Map<number, string> {
    const all = new Map(this.#missed);
    for (const { found } of readings) if (found) all.set(found.processId, found.settings);
    return all;
  }
}
