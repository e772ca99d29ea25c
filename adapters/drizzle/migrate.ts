/**
 * Applies Drizzle migrations from the folder that `drizzle-kit generate` writes.
 *
 * @module
 */

import type { MigrationConfig } from "drizzle-orm/migrator";
import type { HoldfastMySqlDatabase } from "./mysql.ts";
import type { HoldfastPgDatabase } from "./postgres.ts";
import type { Schema } from "./release.ts";
import type { HoldfastSession } from "./session.ts";

/**
 * Runs all pending migrations in a single transaction. On MySQL they are not atomic, because DDL commits implicitly.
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
  await session.migrate(database, config);
}
