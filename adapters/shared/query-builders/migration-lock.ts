/**
 * Kysely's migrator under kysely-neon, for `holdfast/compat/neon` and the HTTP API's `POST /sql`.
 *
 * @module
 */

import { bareText } from "../../../src/statement/lexer.ts";

/** The key is Kysely's own (its `postgres-adapter.ts`). */
const MIGRATION_LOCK = "select pg_advisory_lock(3853314791062309107)";

/**
 * Makes the migrator's lock one of its transaction. It ends with its request either way, as it does with Neon's driver.
 * Other locks of the session are refused for that, but an application cannot rewrite this one.
 */
export function withMigrationLockOfRequest(text: string): string {
  if (!text.includes(MIGRATION_LOCK)) return text;
  // In a string or a comment it is no call.
  if (!bareText(text, "postgres").includes(bareText(MIGRATION_LOCK, "postgres"))) return text;
  return text.replace(MIGRATION_LOCK, "select pg_advisory_xact_lock(3853314791062309107)");
}
