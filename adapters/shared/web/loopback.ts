/**
 * Recognises loopback hosts, to which credentials may be sent without TLS.
 *
 * @module
 */

/** Whether a URL's host name refers to the local machine. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host.endsWith(".localhost") || host === "[::1]" ||
    /^127\.\d+\.\d+\.\d+$/.test(host);
}
