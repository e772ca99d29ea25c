/**
 * An address of this machine that holdfast takes for another one, so that a new client waits for a server there.
 *
 * @module
 */

/** Every runtime resolves this name to 127.0.0.1 without asking a name server (inet_aton(3)). It is not named as loopback. */
export const REMOTE_NAME = "0x7f000001";

/** A URL of HTTP would turn that name into 127.0.0.1. A connect to this address leads there too. */
export const REMOTE_HOST = "0.0.0.0";

/** The URL of a local server, by that name. TLS is off, because holdfast would demand it there. */
export function remoteUrl(url: string): string {
  const remote = new URL(url);
  remote.hostname = REMOTE_NAME;
  remote.searchParams.set("sslmode", "disable");
  return remote.href;
}
