/**
 * The client's messages of a login (PostgreSQL manual, "Start-up"): the startup message, and the replies for a password
 * in clear text, MD5 and SCRAM. A client certificate needs no reply.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { lineFailure } from "./failure.ts";
import type { Target } from "../config/options.ts";
import { Scram } from "./scram.ts";

const [OK, CLEAR_TEXT, MD5, SASL, SASL_CONTINUE, SASL_FINAL] = [0, 3, 5, 10, 11, 12];
const UNSUPPORTED: Readonly<Record<number, string>> = { 2: "Kerberos", 7: "GSSAPI", 9: "SSPI" };
const PROTOCOL_3_0 = 0x30000;

/** Who logs in to which database, with the defaults filled in. */
export interface Account {
  readonly user: string;
  readonly password: string;
  readonly database: string;
}

/** The first message. As in postgres.js, a setting that is empty, 0 or false is left out. */
export function encodeStartup({ user, database }: Account, settings: Target["startup"]): Buffer {
  const pairs = Object.entries({ user, database, client_encoding: "UTF8", ...settings })
    .filter(([, value]) => Boolean(value));
  const body = Buffer.from(`${pairs.flat().join("\0")}\0\0`);
  return Buffer.concat([int32(8 + body.length), int32(PROTOCOL_3_0), body]);
}

/** The authentication of one connection. */
export class Authentication {
  /** `replied`: the client's last message is out. `verified`: the server has sent SCRAM's signature. */
  step: "begun" | "replied" | "verified" | "accepted" = "begun";
  readonly #account: Account;
  readonly #binding: Buffer | undefined;
  #scram: Scram | undefined;

  /** `binding`: the data for channel binding, which is used if the server offers it. */
  constructor(account: Account, binding: Buffer | undefined) {
    this.#account = account;
    this.#binding = binding;
  }

  /** The reply to the body of an authentication message, if it needs one. Throws a `Failure`. */
  reply(body: Buffer): Buffer | undefined {
    if (body.length < 4 || this.step === "accepted") throw lineFailure("PROTOCOL", "connecting");
    const type = body.readUInt32BE(0);
    const data = body.subarray(4);
    if (this.#scram !== undefined) return this.#continueScram(this.#scram, type, data.toString());
    const { user, password } = this.#account;
    switch (type) {
      case OK:
        this.step = "accepted";
        return undefined;
      case CLEAR_TEXT:
        return this.#last(`${password}\0`);
      case MD5:
        return this.#last(`md5${md5(Buffer.concat([Buffer.from(md5(password + user)), data]))}\0`);
      case SASL:
        return this.#beginScram(data.toString().split("\0"));
      case SASL_CONTINUE:
      case SASL_FINAL:
        throw lineFailure("PROTOCOL", "connecting");
      default:
        throw unsupported(UNSUPPORTED[type] ?? `method ${type}`);
    }
  }

  #beginScram(offered: readonly string[]): Buffer {
    const binding = offered.includes("SCRAM-SHA-256-PLUS") ? this.#binding : undefined;
    const mechanism = binding === undefined ? "SCRAM-SHA-256" : "SCRAM-SHA-256-PLUS";
    if (!offered.includes(mechanism)) throw unsupported("another SASL mechanism");
    this.#scram = new Scram(binding);
    const first = Buffer.from(this.#scram.clientFirst());
    return encodeReply(Buffer.concat([Buffer.from(`${mechanism}\0`), int32(first.length), first]));
  }

  #continueScram(scram: Scram, type: number, text: string): Buffer | undefined {
    if (type === SASL_CONTINUE && this.step === "begun") {
      return this.#last(scram.clientFinal(text, this.#account.password));
    }
    if (type === SASL_FINAL && this.step === "replied") {
      scram.verify(text);
      this.step = "verified";
    } else if (type === OK && this.step === "verified") this.step = "accepted";
    else throw lineFailure(type === OK ? "SASL_SIGNATURE_MISMATCH" : "PROTOCOL", "connecting");
    return undefined;
  }

  #last(text: string): Buffer {
    this.step = "replied";
    return encodeReply(Buffer.from(text));
  }
}

function unsupported(method: string): Error {
  return lineFailure(
    "AUTH_TYPE_NOT_IMPLEMENTED",
    "connecting",
    `The server asks for a login by ${method}. Supported in pg_hba.conf: scram-sha-256, md5, password, cert`,
  );
}

function encodeReply(body: Buffer): Buffer {
  return Buffer.concat([Buffer.from("p"), int32(4 + body.length), body]);
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function md5(data: string | Buffer): string {
  return createHash("md5").update(data).digest("hex");
}
