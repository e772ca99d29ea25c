/**
 * Determines whether a connection uses TLS, whether the certificate is verified, and when the certificate expires.
 *
 * @module
 */

import { TLSSocket } from "node:tls";
import { ConnectDeadline } from "../../../../shared/postgres/connecting/connect-deadline.ts";
import { openSocket } from "../../../../connectors/postgres/connection/socket.ts";
import type { Address } from "../../../../shared/postgres/config/addresses.ts";
import { planTls, type TlsPlan } from "../../../../shared/postgres/config/tls.ts";
import type { Encryption } from "../facts.ts";

/** Inspects the certificate on separate connections, without logging in. Never rejects. */
export async function encryptionOf(address: Address, timeoutMs: number): Promise<Encryption> {
  const { tls, host } = address;
  const expiryBy = (plan: TlsPlan): Promise<number | undefined> =>
    expiryAt({ ...address, tls: plan }, timeoutMs);
  if (tls.on && tls.options.rejectUnauthorized !== false) {
    return { isOn: true, checked: "yes", expiresAt: await expiryBy(tls) };
  }
  const name = tls.on && typeof tls.options.host === "string" ? tls.options.host : host;
  const isDirect = tls.on && tls.direct;
  const trusted = await expiryBy(planTls("verify-full", name, isDirect));
  if (trusted !== undefined) return { isOn: tls.on, checked: "could", expiresAt: trusted };
  const expiresAt = await expiryBy(planTls("require", name, isDirect));
  return { isOn: tls.on, checked: expiresAt === undefined ? "none" : "untrusted", expiresAt };
}

/** The expiry time of the server's certificate; `undefined` if there is no TLS, or the handshake fails. */
async function expiryAt(address: Address, timeoutMs: number): Promise<number | undefined> {
  const deadline = new ConnectDeadline({ timeoutMs });
  try {
    const socket = await openSocket(address, deadline);
    const end = socket instanceof TLSSocket
      ? Date.parse(socket.getPeerCertificate().valid_to)
      : Number.NaN;
    socket.destroy();
    return Number.isNaN(end) ? undefined : end;
  } catch {
    return undefined;
  } finally {
    deadline.stop();
  }
}
