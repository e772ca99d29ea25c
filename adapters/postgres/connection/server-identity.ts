/**
 * Whether it is known who is at the other end of a socket, before any login.
 *
 * @module
 */

import type { Socket } from "node:net";
import { isWorkerd } from "./workerd.ts";
import type { Address } from "./socket.ts";
import { isLoopback } from "../config/tls.ts";

/** True if TLS has verified the certificate and its name, or if there is no TLS and the server is on this machine. */
export function isServerAuthenticated({ host, tls }: Address, socket: Socket): boolean {
  if (!tls.on) return isLoopback(host);
  // workerd verifies both in every mode.
  if (isWorkerd) return true;
  const { rejectUnauthorized, checkServerIdentity } = tls.options;
  return rejectUnauthorized !== false && checkServerIdentity === undefined &&
    "authorized" in socket && socket.authorized === true;
}
