/**
 * Kysely's migrator under kysely-neon.
 *
 * @module
 */

/** The key is Kysely's own (its `postgres-adapter.ts`). */
const MIGRATION_LOCK = /\bselect pg_advisory_(?:un)?lock\(3853314791062309107\)/;

/**
 * Whether a text takes or releases the migrator's lock. It ends with its request, as it does with Neon's driver. Other
 * locks are refused for that, but an application cannot rewrite this one.
 */
export function isMigrationLock(text: string): boolean {
  return MIGRATION_LOCK.test(text);
}
