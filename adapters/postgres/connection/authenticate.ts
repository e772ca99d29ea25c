/**
 * How a connection authenticates, and whether it is known before that who is at the other end of its socket.
 *
 * @module
 */

import type { Socket } from "node:net";
import type { Target } from "../config/options.ts";
import { isLoopback } from "../config/tls.ts";
import { type Account, Authentication } from "../protocol/authentication.ts";
import { certificateHash } from "./channel-binding.ts";
import type { Address } from "./socket.ts";
import { isWorkerd } from "./workerd.ts";

/** `isServerKnown`: a statement may be sent before the authentication is over. */
export function beginAuthentication(
  target: Target,
  account: Account,
  socket: Socket,
): { readonly authentication: Authentication; readonly isServerKnown: boolean } {
  const binding = target.bindsChannel ? certificateHash(socket) : undefined;
  return {
    authentication: new Authentication(account, binding),
    // A caller that asks for channel binding does not rely on the certificate alone.
    isServerKnown: binding === undefined && isServerAuthenticated(target.address, socket),
  };
}

/** True if TLS has verified the certificate and its name, or if there is no TLS and the server is on this machine. */
function isServerAuthenticated({ host, tls }: Address, socket: Socket): boolean {
  if (!tls.on) return isLoopback(host);
  // workerd verifies both in every mode.
  if (isWorkerd) return true;
  const { rejectUnauthorized, checkServerIdentity } = tls.options;
  return rejectUnauthorized !== false && checkServerIdentity === undefined &&
    "authorized" in socket && socket.authorized === true;
}
