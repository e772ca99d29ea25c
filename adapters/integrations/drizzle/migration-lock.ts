/**
 * The lock that keeps two runs of the same migrations apart: its key, and the wait for it.
 *
 * Nobody waits in the server. CREATE INDEX CONCURRENTLY waits for every statement with an older snapshot, and so would
 * deadlock with a waiter. A waiter would also keep a pooler's session, and run into the timeouts of its role.
 *
 * @module
 */

import type { MigrationConfig } from "drizzle-orm/migrator";
import { AbortedError, ClosedError, type RawRow, type Session } from "../../../mod.ts";
import { wait } from "../../../src/async/wait.ts";
import type { Dialect } from "../../../src/model/statement.ts";
import { backoffMs } from "../../../src/time/backoff.ts";
import { sha256Of } from "../../shared/web/hex.ts";

/** The pauses between two attempts (our choice). */
const PAUSES = { firstMs: 20, maxMs: 500 };

/** One key for each history table. Other releases of holdfast have to arrive at the same. */
export async function keyOf(config: MigrationConfig, dialect: Dialect): Promise<bigint> {
  // These are Drizzle's defaults. It ignores the schema on MySQL.
  const schema = dialect === "mysql" ? "" : config.migrationsSchema ?? "drizzle";
  const hash = await sha256Of(`${schema}.${config.migrationsTable ?? "__drizzle_migrations"}`);
  return BigInt(`0x${hash.slice(0, 15)}`);
}

/** A PostgreSQL query that takes the lock if it is free. */
export function tryLock(key: bigint, lastsFor: "transaction" | "session"): string {
  const name = lastsFor === "session" ? "pg_try_advisory_lock" : "pg_try_advisory_xact_lock";
  return `select pg_catalog.${name}(${key})::int`;
}

/** Whether the raw row of that query, or of MySQL's `get_lock()` or `is_free_lock()`, says that another session has it. */
export function isLocked(row: RawRow | undefined): boolean {
  return row?.[0] === "0" || row?.[0] === null;
}

/** Repeats `attempt` until it has another result than `locked`, the session's signal fires, or the client is closed. */
export async function retryWhileLocked<T>(
  session: Session,
  attempt: () => Promise<T | "locked">,
): Promise<T> {
  const { scope, defaults: { signal } } = session["~parts"];
  for (let failures = 1;; failures++) {
    const result = await attempt();
    if (result !== "locked") return result;
    const how = await wait(scope, signal, backoffMs(failures, scope.runtime.random(), PAUSES));
    const when = "while migrate() waited for another one to finish: it has applied nothing";
    if (how === "closed") throw new ClosedError(`The client was closed ${when}`);
    if (how === "aborted") {
      throw new AbortedError(`The session's signal fired ${when}`, { cause: signal?.reason });
    }
  }
}
