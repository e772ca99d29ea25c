/**
 * Runs migrations that commit on their way: those with a `COMMIT` in a file, and all on MySQL. They get a reserved
 * connection, and a lock that outlasts their transactions.
 *
 * @module
 */

import { isHoldfastError, type RawRow, type Result } from "../../../mod.ts";
import {
  knownLending,
  lendingFor,
  NativeSession,
  poolerError,
  type Reservation,
} from "../../../src/entries/native-session.ts";
import { driverOptions } from "../../../src/options/call.ts";
import { isConcurrentDdl } from "../../../src/statement/partial-commits.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import { afterCommit } from "../../shared/query-builders/partial-commit.ts";
import { MAX_TIMEOUT_MS } from "../../shared/query-builders/session.ts";
import type { Migration } from "./migration-files.ts";
import { isLocked, retryWhileLocked, tryLock } from "./migration-lock.ts";
import { SeparateLock } from "./separate-lock.ts";
import type { MigrationTarget, Migrator } from "./session.ts";

/** @param plans of the pending statements, on PostgreSQL */
export async function migrateOnConnection(
  migrator: Migrator,
  migrations: readonly Migration[],
  key: bigint,
  plans: readonly Plan[],
): Promise<void> {
  const { session } = migrator, native = new NativeSession(session);
  const written = (isDoubtful: boolean): void => native.noteWrite(isDoubtful);
  const reservation = await native.reserve({ timeoutMs: MAX_TIMEOUT_MS }, undefined, written);
  let lock: SeparateLock | undefined;
  try {
    const isOwn = session.dialect === "postgres" && await hasOwnSession(reservation, native, plans);
    if (isOwn && !plans.some(releasesLocks)) {
      await retryWhileLocked(session, async () => {
        const attempt = { text: tryLock(key, "session"), params: [], options: { raw: true } };
        return isLocked((await reservation.run<RawRow>(attempt)).rows[0]) ? "locked" : "taken";
      });
    } else lock = await SeparateLock.take(session, reservation, key);
    // Settings for one transaction would put CREATE INDEX CONCURRENTLY into a transaction.
    for (const params of isOwn ? native.settings?.entries ?? [] : []) {
      await reservation.run({ text: "select pg_catalog.set_config($1, $2, false)", params });
    }
    const settings = isOwn ? undefined : native.settings;
    const call = { options: driverOptions(migrator.options), settings };
    await migrator.run(migrations, new ReservedTarget(reservation, call, lock));
  } finally {
    // In this order, an open transaction is rolled back before the next holder reads the history.
    await reservation.release(false);
    await lock?.release();
  }
}

/**
 * Whether the connection is known to keep its server session. Throws if a pooler would stop the migrations halfway.
 * Only then is the pooler's mode worth a test.
 */
async function hasOwnSession(
  reservation: Reservation,
  { settings }: NativeSession,
  plans: readonly Plan[],
): Promise<boolean> {
  const { endpoint, connection } = reservation;
  if (!endpoint || !connection) return false;
  const problem = plans.map((plan) => poolerProblem(plan, settings !== undefined)).find(Boolean);
  if (problem === undefined) {
    const known = knownLending(endpoint, connection);
    if (known !== undefined) return known === "kept";
    return await connection.hasOwnSession?.().catch(() => false) === true;
  }
  const lending = await lendingFor(endpoint, connection, reservation);
  if (lending === "kept") return true;
  throw poolerError(endpoint, lending, `${problem}. No migration was applied`);
}

function poolerProblem(
  { left, control, classification, text }: Plan,
  hasSettings: boolean,
): string | undefined {
  if (left) {
    return `what ${left.by} leaves in a migration would stay there, for the next client of the session`;
  }
  const isMixed = control?.movesBoundary === true &&
    (classification.statements > 1 || control.endsOther && control.leavesOpen);
  return hasSettings && (isMixed || isConcurrentDdl(text))
    ? "the session's role and settings end with each transaction there, and a migration has a statement that would run without them"
    : undefined;
}

function releasesLocks({ effects = [] }: Plan): boolean {
  return effects.some(({ verb, calls }) =>
    verb === "discard" || calls.includes("pg_advisory_unlock_all")
  );
}

type CallOptions = Pick<Parameters<Reservation["run"]>[0], "options" | "settings">;

/** Sends BEGIN, the statements and COMMIT as Drizzle's drivers do, whatever a statement does to that transaction. */
class ReservedTarget implements MigrationTarget {
  readonly #reservation: Reservation;
  readonly #call: CallOptions;
  readonly #lock: SeparateLock | undefined;
  /** `due`: the migrator's transaction has no statement yet, and may get none. */
  #transaction: "none" | "due" | "begun" = "none";
  /** Of the statements in the migrator's transaction. */
  #work: "none" | "uncommitted" | "committed" = "none";

  constructor(reservation: Reservation, call: CallOptions, lock: SeparateLock | undefined) {
    this.#reservation = reservation;
    this.#call = call;
    this.#lock = lock;
  }

  readonly send = async (text: string, params: readonly unknown[]): Promise<Result<RawRow>> => {
    if (this.#transaction === "none") return await this.#run(text, params);
    if (this.#transaction === "due") await this.#run("begin", []);
    this.#transaction = "begun";
    const { control, commitsOpen, classification } = this.#reservation.planOf({ text, params });
    // MySQL commits before the statement, even if that then fails.
    if (commitsOpen && this.#work !== "none") this.#work = "committed";
    const result = await this.#run(text, params);
    const isWork = classification.statements > 0 && classification.intent !== "transaction";
    if (isWork && this.#work === "none") this.#work = "uncommitted";
    const hasCommitted = this.#reservation.transactionState === "idle" ||
      control?.commands.includes("commit") === true;
    if (hasCommitted && this.#work !== "none") this.#work = "committed";
    return result;
  };

  /** After a failure, the connection's release rolls back. */
  async atomically<T>(work: () => Promise<T>): Promise<T> {
    this.#transaction = "due";
    const result = await work();
    if (this.#reservation.transactionState !== "idle") await this.#run("commit", []);
    this.#transaction = "none";
    this.#work = "none";
    return result;
  }

  async #run(text: string, params: readonly unknown[]): Promise<Result<RawRow>> {
    try {
      if (this.#transaction !== "none") await this.#lock?.confirm();
      return await this.#reservation.run<RawRow>({ text, params, ...this.#call });
    } catch (thrown) {
      if (!isHoldfastError(thrown)) throw thrown;
      const error = this.#lock?.lossError(thrown.executed) ?? thrown;
      throw this.#work === "committed" ? afterCommit(error, PARTLY_COMMITTED) : error;
    }
  }
}

const PARTLY_COMMITTED =
  "Earlier statements of the migrations are committed, by a COMMIT in a file or by MySQL at a schema change. " +
  "The next migrate() runs a file that is not recorded from its start, so undo what it has done first";
