/**
 * Supports `attachDatabasePool(pool)` of `@vercel/functions`, which delays the suspension of an instance until
 * `idleTimeoutMillis` has ended the pool's clients. The holdfast client owns the real connections, including those of
 * health checks, and must close them within that time.
 *
 * @module
 */

import type { Pool } from "pg";
import { type NativeSession, suspensionOf } from "../../src/entries/native-session.ts";
import { type PgPool, removeIdle } from "./waiting/checkouts.ts";

/**
 * Arranges for idle connections to close before Vercel suspends the instance, if the application calls
 * `attachDatabasePool`. Has no effect outside a Vercel request.
 *
 * Every version of `attachDatabasePool` adds a `release` listener, so any `release` listener beside the pool's own one
 * is treated as that call.
 */
export function followSuspension(pool: Pool, client: NativeSession["client"]): void {
  // Remove all idle clients before suspension. The pool's idle timer would leave up to `min` clients, and each may
  // still hold a connection to preserve its settings.
  const removeAllIdle = (): void => {
    for (const idle of (pool as PgPool)._idle.slice()) removeIdle(pool, idle.client);
  };
  pool.on("release", () => {
    client.suspension?.onPause.add(removeAllIdle);
    client.suspension?.noteCall();
  });
  pool.on("remove", () => {
    if (pool.totalCount === 0) client.suspension?.onPause.delete(removeAllIdle);
  });
  const attach = (event: unknown): void => {
    const suspension = event === "release" ? suspensionOf(client) : undefined;
    if (suspension === undefined) return;
    suspension.idleMs = pool.options.idleTimeoutMillis || suspension.idleMs;
    suspension.attach();
  };
  if (pool.listenerCount("release") > 2) attach("release");
  (pool as NodeJS.EventEmitter).on("newListener", attach);
}
