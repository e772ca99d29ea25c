/**
 * A listener's error must not reach the driver that parses the server's messages.
 *
 * @module
 */

/** Calls a listener and ignores its exceptions. The driver would otherwise fail the running statement. */
export function ignoreErrors<T>(listener: ((event: T) => void) | undefined, event?: T): void {
  try {
    listener?.(event as T);
  } catch {
    // A listener's error must not affect the connection.
  }
}
