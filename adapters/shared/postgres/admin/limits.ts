/**
 * The limits of health checks and failover.
 *
 * @module
 */

// refusals.ts

/** The catalog is queried again after this time, so that a GRANT takes effect without a restart (our choice). */
export const CATALOG_VALID_MS = 60_000;
/**
 * The maximum number of remembered refusals, chosen to exceed the number of internal queries. At the limit, the oldest
 * refusal is forgotten.
 */
export const MAX_REFUSED = 128;

// replication-lag.ts

/** The maximum number of samples that replay has not reached yet. Above the limit, every second sample is dropped. */
export const MAX_SAMPLES = 32;
/** The maximum number of servers tracked per address. At the limit, the server that was added first is forgotten. */
export const MAX_SERVERS = 16;

// replication.ts

/**
 * The `idle_session_timeout` (PostgreSQL 14 and later) of the session that holds the failover lock. After this idle
 * time the server ends the session, which releases the lock. Otherwise a frozen or partitioned process would block all
 * failovers until TCP keep-alive detects a dead connection, by default after two hours.
 */
export const LOCK_IDLE_TIMEOUT_MS = 15_000;
/**
 * How many times `promote()` polls, about 1 ms apart, for the promotion to finish. Most promotions take 3 to 30 ms. At
 * the limit `promote()` returns without an error, and the caller must poll `view()` for the new role.
 */
export const MAX_PROMOTION_POLLS = 50;
/** `pg_promote` is called again after this many polls. */
export const POLLS_PER_REQUEST = 4;

// server-settings.ts

/** How many times `alterSystem` polls, 1 ms apart, for the configuration reload before it stops waiting. */
export const MAX_RELOAD_POLLS = 50;

// transaction-blocks.ts

/**
 * How long transaction blocks count as refused after a pooler disconnects at BEGIN without an error message (our
 * choice). The assumption expires because the disconnect may also have been a crash.
 */
export const PRESUMED_MS = 3_600_000;
