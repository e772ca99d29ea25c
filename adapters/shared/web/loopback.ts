/**
 * Recognises loopback hosts, to which credentials may be sent without TLS, and for which a new client does not wait.
 *
 * @module
 */

/** Whether a URL's host name refers to the local machine. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host.endsWith(".localhost") || host === "[::1]" ||
    /^127\.\d+\.\d+\.\d+$/.test(host);
}

/** Whether a URL names another machine. An invalid one is refused elsewhere. */
export function isRemoteUrl(url: string): boolean {
  return URL.canParse(url) && !isLoopback(new URL(url).hostname);
}
