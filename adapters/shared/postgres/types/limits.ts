/**
 * The limits and thresholds of the codecs and the decoders of rows.
 *
 * @module
 */

// date-texts.ts

/** `String(date)` is shorter in every language (our choice). */
export const MAX_DATE_TEXT_LENGTH = 200;

// row-decoder.ts

/** The weight of about a hundred RowDescription messages with fifteen columns each (our choice). */
export const MAX_DECODERS_WEIGHT = 65_536;

// rows/compile.ts

/** No reader is compiled for more columns than this (our choice): the engine would take too long to optimize it. */
export const MAX_READER_COLUMNS = 128;
/**
 * The size of the largest buffer whose `DataView` is cached. Caching would keep a larger buffer in memory for no gain,
 * because such a buffer holds only one row.
 */
export const MAX_VIEWED_BYTES = 1_048_576;

// rows/documents.ts

/**
 * The size limit for using `readSmallJson`. For larger documents `JSON.parse` is as fast on Bun, and nearly so on Node.
 */
export const MAX_SMALL_BYTES = 160;

// rows/lazy-values.ts

/** With the 1,664 columns that a row can have, smaller values come to less than 500 kB. */
export const MIN_UNREAD_BYTES = 256;

// rows/small-json.ts

/**
 * The number of slots in the cache of object keys, which is indexed by a hash of a key's bytes. Reusing a key saves the
 * JavaScript engine from interning a new string for each property.
 */
export const MAX_KEYS = 512;
/** A double preserves any number of up to this many characters. */
export const MAX_NUMBER_LENGTH = 15;

// rows/strings.ts

/** From this size on, Deno's `TextDecoder` is faster than its `Buffer`: three times as fast at 5 kB on Deno 2.9.6. */
export const MIN_DECODER_BYTES = 512;
/** A substring may keep its whole window in memory, so a window is limited to this size and to one row. */
export const MAX_WINDOW_BYTES = 256;
/** Only values up to this size are checked for ASCII. For longer values the check costs more than native decoding. */
export const MAX_SHORT_BYTES = 48;

// user-defined-types.ts

/** The maximum number of extra types that one catalog query prefetches. */
export const MAX_PREFETCHED = 2000;

/** The time zones whose rules stay cached, and the days for which each keeps its offset: 45 years (our choices). */
export const MAX_CACHED_ZONES = 32, MAX_CACHED_OFFSETS = 16_384;
