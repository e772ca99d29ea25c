/**
 * The limits and thresholds of a connection and its statements.
 *
 * @module
 */

// cancel.ts

/** How long a cancel is repeated if the statement's socket is closed, so that the statement's end cannot be seen. */
export const UNCONFIRMED_MS = 500;
/** The maximum lifetime of a cancel socket. PgBouncer drops a cancel after 10 s (`cancel_wait_timeout`). */
export const SOCKET_TIMEOUT_MS = 15_000;

// deno-chain.ts

/** Limits the work that a server can cause (our choice). */
export const MAX_CHAIN_LENGTH = 16;

// pipeline.ts

/** Under a `ResultLimit`, a longer error or notice is truncated: either can quote a value of any size (our choice). */
export const MAX_REPORT_BYTES = 1_048_576;

// socket.ts

/** The size of the shared read buffer (our choice). */
export const READ_BUFFER_BYTES = 262_144;
/** The smallest chunk that `freeChunk` frees. Freeing smaller chunks brings no measurable gain. */
export const MIN_FREED_BYTES = 65_536;
/** How long a graceful close may take before the socket is destroyed. */
export const CLOSE_TIMEOUT_MS = 1000;

// startup.ts

/**
 * The connection fails if a pipelined identity query has no response this long after the login, because a proxy may
 * have dropped the query (our choice). Applies only without `sendEarly`.
 */
export const UNANSWERED_MS = 1_000;

// statements/descriptions.ts

/** After this time a statement is described and parsed again (our choice). */
export const MAX_AGE_MS = 60_000;

// statements/statement-cache.ts

/**
 * The maximum number and total weight of prepared statements behind a pooler. Supavisor closes a connection that
 * prepares more than 100 statements or 1 MB (`protocol/prepared_statements/storage.ex`); a character takes up to three
 * bytes.
 */
export const MAX_POOLED = 100;
export const MAX_POOLED_WEIGHT = 325_000;
/** The most server memory for the prepared statements of a connection, as `sql/plan-size.ts` estimates it (our choice). */
export const MAX_PLAN_BYTES = 16_777_216;
/** A statement that takes more, such as a bulk insert, is evicted before the others (our choice). */
export const LARGE_PLAN_BYTES = 65_536;
/**
 * The capacity for described statements, in characters plus a fixed overhead per statement (`weightOf`). It holds about
 * 500 short statements (our choice).
 */
export const MAX_DESCRIBED_WEIGHT = 163_840;
/** The maximum number of statements per text, each for another combination of parameter types. */
export const MAX_PER_TEXT = 4;
/**
 * In a full cache, a statement evicts another after this many runs (our choice). Preparing pays off only from the sixth
 * run, when the server may switch to a generic plan (`choose_custom_plan` in `plancache.c`).
 */
export const RUNS_TO_DISPLACE = 16;

// statements/cache-nonce.ts

/** The protocol counts parameters with 16 bits. */
export const MAX_PARAMS = 65_535;

// statements/trial.ts

/** The most trials in a transaction (our choice). Beyond 64 subtransactions that wrote, every snapshot gets slower. */
export const MAX_SAVEPOINTS = 16;

// write-buffer.ts

/**
 * A waiting buffer with at least this many bytes is flushed as soon as another connection starts buffering, so that the
 * server can work in the meantime.
 */
export const WORTH_A_WRITE = 256;

// statements/statement-sender.ts

/** The row limit of an Execute has 32 bits. */
export const MAX_ROW_LIMIT = 0x7fffffff;
