/**
 * Tells a connection while Kysely's `Migrator` uses it. The migrator takes its lock on the connection that runs the
 * migrations, and releases it after them.
 *
 * @module
 */

import type { DialectAdapter, Kysely } from "kysely";
import { HoldfastConnection } from "./connection.ts";

/** Changes `adapter` and returns it. It keeps its class, by which other libraries recognise the database. */
export function markingMigrations(adapter: DialectAdapter): DialectAdapter {
  const acquire = adapter.acquireMigrationLock.bind(adapter);
  const release = adapter.releaseMigrationLock.bind(adapter);
  adapter.acquireMigrationLock = async (db, options) => {
    await setMigrating(db, true);
    await acquire(db, options);
  };
  adapter.releaseMigrationLock = async (db, options) => {
    await setMigrating(db, false);
    await release(db, options);
  };
  return adapter;
}

function setMigrating(db: Kysely<unknown>, isMigrating: boolean): Promise<void> {
  return db.getExecutor().provideConnection((connection) => {
    if (connection instanceof HoldfastConnection) connection.isMigrating = isMigrating;
    return Promise.resolve();
  });
}
