/**
 * The default output of the query log.
 *
 * @module
 */

/** Prints one line. */
export function print(line: string): void {
  // oxlint-disable-next-line no-console -- the application has asked for it with `logQueries`
  console.log(line);
}
