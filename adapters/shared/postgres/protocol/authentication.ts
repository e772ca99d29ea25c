/**
 * The client's messages of a login (PostgreSQL manual, "Start-up"): the startup message, and the replies for a password
 * in clear text, MD5 and SCRAM. A client certificate needs no reply.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { connectFailure } from "./failure.ts";
import type { MessageWriter } from "./frontend.ts";
import { nodeModule } from "./node-modules.ts";
import { Scram, type ScramCrypto } from "./scram.ts";
import { CLEAR_TEXT, MD5, OK, SASL, SASL_CONTINUE, SASL_FINAL } from "./codes.ts";

const UNSUPPORTED: Readonly<Record<number, string>> = { 2: "Kerberos", 7: "GSSAPI", 9: "SSPI" };
/** The names in `require_auth`, by the server's first request. */
const METHODS: Readonly<Record<number, string>> = {
  [OK]: "none",
  [CLEAR_TEXT]: "password",
  [MD5]: "md5",
  [SASL]: "scram-sha-256",
};

/** On Node the global `crypto` is a second module, whose loading would add 5 % to the time to the first row. */
const NODE_CRYPTO: ScramCrypto = {
  randomBytes: (count) => nodeModule("crypto").randomBytes(count),
  digest: (data) => nodeModule("crypto").createHash("sha256").update(data).digest(),
  hmac: (key, text) => nodeModule("crypto").createHmac("sha256", key).update(text).digest(),
  pbkdf2: (password, salt, iterations) =>
    nodeModule("crypto").pbkdf2Sync(password, salt, iterations, 32, "sha256"),
};

/** The user, password and database of a login, with defaults applied. */
export interface Account {
  readonly user: string;
  readonly password: string;
  readonly database: string;
}

/** The TLS state that channel binding depends on, and what the login has to be like. */
export interface Channel {
  /** The hash of the server's certificate, if the runtime exposes it. */
  readonly binding: Buffer | undefined;
  /** TLS has verified the certificate and its name. Absent if binding is not required. */
  readonly isVerified?: boolean;
  /** The methods that `require_auth` allows. Absent: all. */
  readonly authMethods?: readonly string[] | undefined;
}

/** The authentication of one connection. */
export class Authentication {
  /** `replied`: the client has sent its last message. `verified`: the server's SCRAM signature is valid. */
  step: "begun" | "hashing" | "replied" | "verified" | "accepted" = "begun";
  readonly #account: Account;
  readonly #channel: Channel | undefined;
  readonly #crypto: ScramCrypto;
  #scram: Scram | undefined;

  /**
   * With `channel_binding=require`, cleartext and MD5 passwords are refused, and a login that
   * cannot use channel binding needs a verified certificate.
   */
  constructor(account: Account, channel: Channel | undefined, crypto: ScramCrypto = NODE_CRYPTO) {
    this.#crypto = crypto;
    this.#account = account;
    this.#channel = channel;
  }

  /** Whether the server's SCRAM nonce has PostgreSQL's format. Known once the client has sent its last message. */
  get isLikePostgres(): boolean {
    return this.#scram?.isLikePostgres === true;
  }

  /** Writes the startup message. A setting that is empty is left out. */
  start(settings: Readonly<Record<string, string | number | boolean>>, out: MessageWriter): void {
    const { user, database } = this.#account;
    const pairs = Object.entries<unknown>({ user, database, client_encoding: "UTF8", ...settings })
      .filter(([, value]) => value === 0 || value === false || Boolean(value));
    out.startup(Object.fromEntries(pairs.map(([name, value]) => [name, String(value)])));
  }

  /**
   * Writes the reply to the body of an Authentication message, if it needs one. Throws a `Failure`. With WebCrypto,
   * SCRAM's proof is written later, and a promise is returned.
   */
  reply(body: Buffer, out: MessageWriter): Promise<void> | void {
    if (body.length < 4 || this.step === "accepted") {
      throw connectFailure("PROTOCOL");
    }
    const type = body.readUInt32BE(0);
    const data = body.subarray(4);
    const { user, password } = this.#account;
    if (this.#scram) {
      return this.#continueScram(this.#scram, type, data.toString(), out);
    }
    const method = type === OK && this.step === "replied" ? undefined : METHODS[type];
    if (method !== undefined && this.#channel?.authMethods?.includes(method) === false) {
      throw forbidden(method);
    }
    if (this.#channel?.isVerified !== undefined && (type === CLEAR_TEXT || type === MD5)) {
      throw unbound();
    }
    switch (type) {
      case OK:
        if (this.#channel?.isVerified === false) throw unbound();
        this.step = "accepted";
        return;
      case CLEAR_TEXT:
        out.password(password);
        break;
      case MD5:
        out.password(`md5${md5(Buffer.concat([Buffer.from(md5(password + user)), data]))}`);
        break;
      case SASL:
        return this.#beginScram(data.toString().split("\0"), out);
      case SASL_CONTINUE:
      case SASL_FINAL:
        throw connectFailure("PROTOCOL");
      default:
        throw unsupported(UNSUPPORTED[type] ?? `method ${type}`);
    }
    this.step = "replied";
  }

  #beginScram(offered: readonly string[], out: MessageWriter): void {
    const binding = offered.includes("SCRAM-SHA-256-PLUS") ? this.#channel?.binding : undefined;
    if (!binding && this.#channel?.isVerified === false) throw unbound();
    const mechanism = binding ? "SCRAM-SHA-256-PLUS" : "SCRAM-SHA-256";
    if (!offered.includes(mechanism)) throw unsupported("another SASL mechanism");
    this.#scram = new Scram(this.#crypto, binding);
    out.saslInitialResponse(mechanism, this.#scram.clientFirst());
  }

  #continueScram(
    scram: Scram,
    type: number,
    text: string,
    out: MessageWriter,
  ): Promise<void> | void {
    if (type === SASL_CONTINUE && this.step === "begun") {
      this.step = "hashing";
      const write = (proof: string): void => {
        out.saslResponse(proof);
        this.step = "replied";
      };
      const proof = scram.clientFinal(text, this.#account.password);
      return typeof proof === "string" ? write(proof) : proof.then(write);
    }
    // A pooler such as Supavisor may refuse a login with SCRAM's own error (RFC 5802, section 7).
    if (type === SASL_FINAL && text.startsWith("e=")) {
      const message = "The server refused the login. Check the user and the password";
      throw connectFailure("SASL_SIGNATURE_MISMATCH", message);
    }
    if (type === SASL_FINAL && this.step === "replied" && text.startsWith("v=")) {
      if (!scram.isProof(text)) throw connectFailure("SASL_SIGNATURE_MISMATCH");
      this.step = "verified";
    } else if (type === OK && this.step === "verified") this.step = "accepted";
    else {throw connectFailure(
        type === OK ? "SASL_SIGNATURE_MISMATCH" : "PROTOCOL",
      );}
  }
}

function unsupported(method: string): Error {
  return connectFailure(
    "AUTH_TYPE_NOT_IMPLEMENTED",
    `The server asks for a login by ${method}. Supported in pg_hba.conf: scram-sha-256, md5, password, cert`,
  );
}

function forbidden(method: string): Error {
  return connectFailure(
    "AUTH_METHOD_REFUSED",
    `The server's method of login is "${method}", which require_auth does not allow, so no password was sent. ` +
      "Check the address, and the method in pg_hba.conf",
  );
}

function unbound(): Error {
  return connectFailure(
    "AUTH_TYPE_NOT_IMPLEMENTED",
    "The login cannot be bound to TLS, as channel_binding=require asks, so no password was sent. " +
      "Use TLS, and scram-sha-256 in pg_hba.conf, or leave channel_binding out",
  );
}

function md5(data: string | Buffer): string {
  return nodeModule("crypto").createHash("md5").update(data).digest("hex");
}
