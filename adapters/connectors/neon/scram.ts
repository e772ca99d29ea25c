/**
 * SCRAM-SHA-256 (RFC 5802) with WebCrypto. The driver's own awaits each of the 4,096 iterations, which exceeds the connect
 * timeout in a busy process. That of `holdfast/postgres` needs Node's modules.
 *
 * @module
 */

import type { DriverConnection } from "./driver.ts";

const EVENTS = ["authenticationSASL", "authenticationSASLContinue", "authenticationSASLFinal"];
/** The iteration count has at most seven digits, since the derivation cannot be cancelled. */
const SERVER_FIRST = /^r=([^,]+),s=([^,]+),i=([1-9]\d{0,6})(?:,|$)/;

type Bytes = Uint8Array<ArrayBuffer>;

const utf8 = (text: string): Bytes => new Uint8Array(new TextEncoder().encode(text));
const base64 = (bytes: Bytes): string => btoa(String.fromCodePoint(...bytes));

/** Takes SCRAM over from the driver. Calls `refuse` if the server does not prove that it knows the password. */
export function answerScram(wire: DriverConnection, password: string, refuse: () => void): void {
  let nonce = "";
  /** Set while the server's proof is due. */
  let expected: string | undefined;
  for (const event of EVENTS) wire.removeAllListeners(event);
  wire.on("message", (message) => {
    if (message.name === "authenticationSASL") {
      nonce = base64(crypto.getRandomValues(new Uint8Array(18)));
      expected = "";
      wire.sendSASLInitialResponseMessage("SCRAM-SHA-256", `n,,n=*,r=${nonce}`);
    } else if (message.name === "authenticationSASLContinue") {
      finalMessages(password, nonce, message.data).then(([ofClient, ofServer]) => {
        expected = ofServer;
        wire.sendSCRAMClientFinalMessage(ofClient);
      }).catch(refuse);
    } else if (message.name === "authenticationSASLFinal") {
      if (expected && message.data.split(",")[0] === expected) expected = undefined;
      else refuse();
    } else if (message.name === "readyForQuery" && expected !== undefined) refuse();
  });
}

async function finalMessages(
  password: string,
  own: string,
  first: string,
): Promise<[string, string]> {
  const [, nonce = "", encodedSalt = "", count] = SERVER_FIRST.exec(first) ?? [];
  if (!nonce.startsWith(own) || nonce === own) throw new Error("An invalid SCRAM message");
  const salt = Uint8Array.from(atob(encodedSalt), (one) => one.charCodeAt(0));
  const key = await crypto.subtle.importKey("raw", utf8(password), "PBKDF2", false, ["deriveBits"]);
  const terms = { name: "PBKDF2", hash: "SHA-256", salt, iterations: Number(count) };
  const salted = await crypto.subtle.deriveBits(terms, key, 256);
  const signed = `n=*,r=${own},${first},c=biws,r=${nonce}`;
  const clientKey = await hmac(salted, "Client Key");
  const signature = await hmac(await crypto.subtle.digest("SHA-256", clientKey), signed);
  const proof = clientKey.map((byte, at) => byte ^ (signature[at] ?? 0));
  const serverSignature = await hmac(await hmac(salted, "Server Key"), signed);
  return [`c=biws,r=${nonce},p=${base64(proof)}`, `v=${base64(serverSignature)}`];
}

async function hmac(secret: ArrayBuffer | Bytes, text: string): Promise<Bytes> {
  const algorithm = { name: "HMAC", hash: "SHA-256" };
  const key = await crypto.subtle.importKey("raw", secret, algorithm, false, ["sign"]);
  return new Uint8Array(await crypto.subtle.sign("HMAC", key, utf8(text)));
}
