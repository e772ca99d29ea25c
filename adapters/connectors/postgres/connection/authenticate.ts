/**
 * Sets up a connection's authentication, and decides whether the server's identity is verified before the login.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import type { Target } from "../../../shared/postgres/config/options.ts";
import { isLoopback, type TlsPlan } from "../../../shared/postgres/config/tls.ts";
import { type Account, Authentication } from "../../../shared/postgres/protocol/authentication.ts";
import { nodeModule } from "../../../shared/postgres/protocol/node-modules.ts";
import { WEB_CRYPTO } from "../../../shared/postgres/protocol/scram.ts";
import { isWorkerd } from "../../../shared/runtimes/workerd.ts";
import { readCertificate } from "../../../shared/postgres/protocol/certificate.ts";
import { quietly } from "../../../../src/model/quietly.ts";

/** WebCrypto saves a first login 3 ms on workerd and 8 ms on Deno. On Node it is slower, and waits for the thread pool. */
const prefersWebCrypto = isWorkerd || "Deno" in globalThis;

/**
 * Creates the authentication state of a login. `isServerKnown` is true if the server is verified by TLS or is local, so
 * that statements may be sent before authentication ends.
 */
export function beginAuthentication(
  target: Target,
  account: Account,
  socket: Socket,
): { readonly authentication: Authentication; readonly isServerKnown: boolean } {
  const { address: { host, tls }, bindsChannel, authMethods } = target;
  const binding = bindsChannel ? certificateHash(socket) : undefined;
  const isVerified = isCertificateVerified(tls, socket);
  return {
    authentication: new Authentication(
      account,
      bindsChannel === true ? { binding, isVerified, authMethods } : { binding, authMethods },
      prefersWebCrypto ? WEB_CRYPTO : undefined,
    ),
    // With channel binding or `require_auth`, the server counts as verified only after the SCRAM exchange.
    isServerKnown: binding === undefined && authMethods === undefined &&
      (tls.on ? isVerified : isLoopback(host)),
  };
}

/** Whether TLS has verified the certificate and its name. */
function isCertificateVerified(tls: TlsPlan, socket: Socket): boolean {
  // With `prefer`, a loopback server may have declined TLS.
  if (!tls.on || !(socket as Partial<TLSSocket>).encrypted) return false;
  // workerd always verifies the certificate and the host name.
  if (isWorkerd) return true;
  const { rejectUnauthorized, checkServerIdentity } = tls.options;
  return rejectUnauthorized !== false && checkServerIdentity === undefined &&
    (socket as Partial<TLSSocket>).authorized === true;
}

/**
 * The certificate's hash for `tls-server-end-point` (RFC 5929). Returns `undefined` if the runtime does not expose the
 * certificate, or its signature algorithm is unknown.
 */
function certificateHash(socket: Socket): Buffer | undefined {
  return quietly(() => {
    const { raw } = (socket as TLSSocket).getPeerCertificate();
    const { hash } = readCertificate(raw);
    return hash ? nodeModule("crypto").createHash(hash).update(raw).digest() : undefined;
  });
}
