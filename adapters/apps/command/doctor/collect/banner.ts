/**
 * Identifies a service other than PostgreSQL by its banner. MySQL, SSH and mail servers send a banner when a client
 * connects, whereas PostgreSQL waits for the client's first message.
 *
 * @module
 */

import { connect } from "node:net";

/** How many bytes of a banner are examined. The start is enough to identify the service. */
const MAX_BANNER_BYTES = 200;
/** MySQL's handshake packet: 3 length bytes, sequence number 0, protocol version 10, NUL-terminated server version. */
const MYSQL = /^[^]{3}\0\n([\x20-\x7e]{3,80})\0/;

/** The name of the service at the address; `undefined` if no banner arrives in time. Never rejects. */
export function identifyService(
  host: string,
  port: number,
  timeoutMs: number,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: timeoutMs });
    const end = (name?: string): void => {
      socket.destroy();
      resolve(name);
    };
    socket.on("timeout", () => end());
    socket.on("error", () => end());
    socket.on("close", () => end());
    socket.on("data", (bytes) => end(nameOf(bytes.toString("latin1", 0, MAX_BANNER_BYTES))));
  });
}

function nameOf(banner: string): string {
  const [, version] = MYSQL.exec(banner) ?? [];
  if (version !== undefined) return /mariadb/i.test(version) ? "MariaDB" : "MySQL";
  return banner.startsWith("SSH-") ? "an SSH server" : "not PostgreSQL: it sent an unknown banner";
}
