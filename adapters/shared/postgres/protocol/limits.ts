/**
 * The limits and thresholds of messages and of the login.
 *
 * @module
 */

// cancel-request.ts

/** The maximum number of concurrent cancels per endpoint, so that a hanging server is not flooded. */
export const MAX_UNDER_WAY = 16;

// framer.ts

/**
 * The buffer for incomplete messages gets `MIN_PARTIAL_BYTES` of spare room whenever it grows. Once empty, it is freed
 * if it is larger than `MAX_KEPT_BYTES` (both our choice).
 */
export const MIN_PARTIAL_BYTES = 4_096;
export const MAX_KEPT_PARTIAL_BYTES = 65_536;
/** No login message is this long. A larger length means that the peer speaks another protocol. */
export const MAX_STARTUP_MESSAGE_BYTES = 1_048_576;

// frontend.ts

export const SLAB_BYTES = 16_384;
/** A buffer up to this size is reused. It holds a bulk insert of several thousand parameters. */
export const MAX_KEPT_BYTES = 262_144;
/** Up to this length, copying an ASCII string in a loop is faster than `Buffer.write`. */
export const SHORT_TEXT = 40;
/**
 * From this string length on, the exact UTF-8 size is computed. Shorter strings reserve three bytes per UTF-16 unit.
 */
export const MEASURED_FROM = 65_536;

// scram.ts

/** The maximum number of passwords with cached keys. The oldest is evicted. */
export const MAX_CACHED = 64;
/**
 * The login fails if the server requests more PBKDF2 iterations than this, because hashing cannot be cancelled and may
 * block the event loop. PostgreSQL's default is 4096; a million take about a second.
 */
export const MAX_ITERATIONS = 1_000_000;

// backend.ts

/**
 * The number of slots in the cache of command tags. Comparing bytes with a cached tag is cheaper than decoding them.
 */
export const MAX_TAGS = 64;
