/**
 * The limits of a connection string.
 *
 * @module
 */

/**
 * Longer connection strings are rejected. The limit is about twice the longest token that PostgreSQL accepts as a
 * password (65,535 bytes).
 */
export const MAX_LENGTH = 131_072;
/** The maximum edit distance that counts as a misspelling. */
export const MAX_TYPOS = 2;
