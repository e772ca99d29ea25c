/**
 * Applies Drizzle migrations from the folder that `drizzle-kit generate` writes.
 *
 * @module
 */

import type { MigrationConfig } from "drizzle-orm/migrator";
import * as core from "drizzle-orm/pg-core";
import type { RawRow, Transaction } from "../../../mod.ts";
import { psqlError } from "../../../src/statement/psql-commands.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import { MAX_TIMEOUT_MS, timeoutOf } from "../../shared/query-builders/session.ts";
import type { SendStatement } from "./batch.ts";
import { migrateOnConnection } from "./migration-connection.ts";
import { type Migration, readMigrations } from "./migration-files.ts";
import { isLocked, keyOf, retryWhileLocked, tryLock } from "./migration-lock.ts";
import type { HoldfastMySqlDatabase } from "./mysql.ts";
import type { HoldfastPgDatabase } from "./postgres.ts";
import { isV1, type Schema } from "./release.ts";
import type { HoldfastSession, Migrator } from "./session.ts";

/**
 * Runs all pending migrations in a single transaction, unless a file has a `COMMIT`. On MySQL they are not atomic,
 * because DDL commits implicitly.
 *
 * It holds a lock for the history table, so of several processes that start together one applies the migrations, and
 * the others wait for it.
 *
 * As with Drizzle's own drivers, the migrations have no timeout, whatever the `timeoutMs` of the session. To limit them
 * and the wait, give the session a `signal`.
 *
 * @example
 * ```ts
 * await migrate(orm, { migrationsFolder: "drizzle" });
 * ```
 */
export async function migrate<F extends Schema>(
  database: HoldfastPgDatabase<F> | HoldfastMySqlDatabase<F>,
  config: MigrationConfig,
): Promise<void> {
  // `session` exists at run time but is missing from Drizzle's public types.
  const migrator = (database as unknown as { readonly session: HoldfastSession }).session
    .migrator(database, config);
  const { session } = migrator;
  const migrations = await readMigrations(config.migrationsFolder, isV1(core));
  const key = await keyOf(config, session.dialect);
  if (session.dialect === "mysql") return await migrateOnConnection(migrator, migrations, key, []);
  const pending = await findPending(migrator, migrations, key);
  if (pending.length === 0) return;
  const plans = pending.flatMap(({ sql }) => sql.map((text) => session["~planOf"](text)));
  for (const { psqlCommand } of plans) if (psqlCommand) throw psqlError(psqlCommand);
  if (!plans.some(controlsTransaction)) {
    return await inLockedTransaction(
      migrator,
      key,
      MAX_TIMEOUT_MS,
      (send) => migrator.run(migrations, { send, atomically: (work) => work() }),
    );
  }
  await migrateOnConnection(migrator, migrations, key, plans);
}

/** Has Drizzle create or upgrade the history table, and returns the migrations whose statements it then asks for. */
async function findPending(
  migrator: Migrator,
  migrations: readonly Migration[],
  key: bigint,
): Promise<Migration[]> {
  const pending: Migration[] = [];
  const watched = migrations.map((migration) => ({
    ...migration,
    get sql(): string[] {
      pending.push(migration);
      return [];
    },
  }));
  const skips = (): boolean => pending.length > 0;
  await inLockedTransaction(
    migrator,
    key,
    timeoutOf(migrator.session),
    (send) => migrator.run(watched, { send, atomically: (work) => work(), skips }),
  );
  return pending;
}

/**
 * The lock ends with the transaction, so this works behind any pooler. At a stricter isolation level the snapshot
 * would be older than the lock, and could lack the history that the lock's last holder has written.
 */
async function inLockedTransaction(
  { session, options }: Migrator,
  key: bigint,
  timeoutMs: number,
  work: (send: SendStatement) => Promise<void>,
): Promise<void> {
  // It rolls the transaction back. A COMMIT that is cut off would be reported as ambiguous.
  const locked = new Error("Another migrate() has the lock");
  const attempt = async (tx: Transaction): Promise<void> => {
    const { rows } = await tx.query<RawRow>(tryLock(key, "transaction"), [], { raw: true });
    if (isLocked(rows[0])) throw locked;
    await work(async (text, params) => await tx.query<RawRow>(text, params, options));
  };
  await retryWhileLocked(
    session,
    () =>
      session.transaction(attempt, { isolation: "read committed", timeoutMs, exactlyOnce: false })
        .catch((error: unknown) => {
          if (error !== locked) throw error;
          return "locked";
        }),
  );
}

/** SET TRANSACTION counts, because it has to come before the query that takes the lock. */
function controlsTransaction({ control }: Plan): boolean {
  return control !== undefined &&
    (control.movesBoundary || control.commands.includes("set transaction"));
}
