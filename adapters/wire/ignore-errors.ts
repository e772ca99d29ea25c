/**
 * A listener's error must not reach the driver that parses the server's messages.
 *
 * @module
 */

/** Calls a listener and ignores its exceptions. The driver would otherwise fail the running statement. */
export function ignoreErrors(listener: () => void): void {
  try {
    listener();
  } catch {
    // A listener's error must not affect the connection.
  }
}
