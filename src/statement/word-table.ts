/**
 * Tables in which many words have one value.
 *
 * @module
 */

/** Words with spaces between them, and their value. */
export type WordRow<T> = readonly [words: string, value: T];

/** The value of each word. */
export function byWord<T>(rows: readonly WordRow<T>[]): ReadonlyMap<string, T> {
  return new Map(rows.flatMap(([words, value]) => words.split(" ").map((word) => [word, value])));
}
