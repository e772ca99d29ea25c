/**
 * The default output of the query log and of warnings.
 *
 * @module
 */

/** Prints one line. */
export function print(line: string): void {
  // oxlint-disable-next-line no-console -- the application has asked for it with `logQueries`
  console.log(line);
}

export function warn(line: string): void {
  // oxlint-disable-next-line no-console -- `warnings: false` turns it off
  console.warn(line);
}
