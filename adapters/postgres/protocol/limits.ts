/**
 * The limits and thresholds of messages and of the login.
 *
 * @module
 */

// cancel-request.ts

/** The maximum number of concurrent cancels per endpoint, so that a hanging server is not flooded. */
export const MAX_UNDER_WAY = 16;

// framer.ts

/** No login message is this long. A larger length means that the peer speaks another protocol. */
export const MAX_STARTUP_MESSAGE_BYTES = 1_048_576;

// frontend.ts

/**
 * From this string length on, the exact UTF-8 size is computed. Shorter strings reserve three bytes per UTF-16 unit.
 */
export const MEASURED_FROM = 65_536;

// scram.ts

/**
 * The login fails if the server requests more PBKDF2 iterations than this, because hashing cannot be cancelled and may
 * block the event loop. PostgreSQL's default is 4096; a million take about a second.
 */
export const MAX_ITERATIONS = 1_000_000;
