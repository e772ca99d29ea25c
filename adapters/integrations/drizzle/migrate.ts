/**
 * Applies Drizzle migrations from the folder that `drizzle-kit generate` writes.
 *
 * @module
 */

import type { MigrationConfig } from "drizzle-orm/migrator";
import * as core from "drizzle-orm/pg-core";
import { readMigrations } from "./migration-files.ts";
import type { HoldfastMySqlDatabase } from "./mysql.ts";
import type { HoldfastPgDatabase } from "./postgres.ts";
import { isV1, type Schema } from "./release.ts";
import type { HoldfastSession } from "./session.ts";

/**
 * Runs all pending migrations in a single transaction. On MySQL they are not atomic, because DDL commits implicitly.
 *
 * As with Drizzle's own drivers, the transaction has no timeout, whatever the `timeoutMs` of the session. To limit it,
 * give the session a `signal`.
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
  const { session } = database as unknown as { readonly session: HoldfastSession };
  await session.migrate(
    database,
    await readMigrations(config.migrationsFolder, isV1(core)),
    config,
  );
}
