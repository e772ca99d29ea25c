/**
 * The client's side of SCRAM-SHA-256 (RFC 5802, RFC 7677).
 *
 * @module
 */

import { connectFailure } from "./failure.ts";
import { saslprep } from "./saslprep.ts";
import { evictOldest } from "./evict-oldest.ts";
import { MAX_CACHED, MAX_ITERATIONS } from "./limits.ts";

const SERVER_FIRST = /^r=([^,]+),s=([A-Za-z0-9+/=]+),i=([1-9]\d{0,6})(?:,|$)/;

/**
 * Matches the server's part of the nonce as PostgreSQL and PgBouncer create it: 18 random bytes in Base64
 * (`SCRAM_RAW_NONCE_LEN`). Supavisor's part is longer (`protocol/server.ex`).
 */
const POSTGRES_NONCE = /^[A-Za-z0-9+/]{24}$/;

type Bytes = Uint8Array<ArrayBuffer>;
type Hash = Bytes | Promise<ArrayBuffer>;
/** A computation that yields each hash, and is resumed with its bytes. */
type Hashing<T> = Generator<Hash, T, Bytes>;

/** The functions that SCRAM needs. All hashes are SHA-256. */
export interface ScramCrypto {
  randomBytes(count: number): Uint8Array;
  digest(data: Bytes): Hash;
  hmac(key: Bytes, text: string): Hash;
  pbkdf2(password: string, salt: Bytes, iterations: number): Hash;
}

const utf8 = (text: string): Bytes => new Uint8Array(new TextEncoder().encode(text));

export const WEB_CRYPTO: ScramCrypto = {
  randomBytes: (count) => crypto.getRandomValues(new Uint8Array(count)),
  digest: (data) => crypto.subtle.digest("SHA-256", data),
  async hmac(secret, text) {
    const algorithm = { name: "HMAC", hash: "SHA-256" };
    const key = await crypto.subtle.importKey("raw", secret, algorithm, false, ["sign"]);
    return await crypto.subtle.sign("HMAC", key, utf8(text));
  },
  async pbkdf2(password, salt, iterations) {
    const name = "PBKDF2";
    const key = await crypto.subtle.importKey("raw", utf8(password), name, false, ["deriveBits"]);
    return await crypto.subtle.deriveBits({ name, hash: "SHA-256", salt, iterations }, key, 256);
  },
};

/** The keys that RFC 5802 derives from a salted password. */
type Keys = Readonly<Record<"clientKey" | "storedKey" | "serverKey", Bytes>>;

const cache = new Map<string, Keys>();

/** One SCRAM exchange. Its methods throw a `Failure` for an invalid server message. */
export class Scram {
  /** Whether the server's nonce has PostgreSQL's format. */
  isLikePostgres = false;
  readonly #crypto: ScramCrypto;
  readonly #nonce: string;
  readonly #header: string;
  readonly #binding: string;
  #expected: string | undefined;

  /** `binding`: the hash of the server's certificate, for channel binding. */
  constructor(crypto: ScramCrypto, binding?: Uint8Array) {
    this.#crypto = crypto;
    this.#nonce = base64(crypto.randomBytes(18));
    this.#header = binding ? "p=tls-server-end-point,," : "n,,";
    this.#binding = String.fromCharCode(...binding ?? []);
  }

  clientFirst(): string {
    return this.#header + this.#bare;
  }

  /** Returns a promise only if the hash functions do. */
  clientFinal(serverFirst: string, password: string): string | Promise<string> {
    const hashing = this.#prove(serverFirst, password);
    const proceed = (step: IteratorResult<Hash, string>): string | Promise<string> => {
      if (step.done) return step.value;
      if (!("then" in step.value)) return proceed(hashing.next(step.value));
      return step.value.then((hash) => proceed(hashing.next(new Uint8Array(hash))));
    };
    return proceed(hashing.next());
  }

  *#prove(serverFirst: string, password: string): Hashing<string> {
    const [, nonce = "", salt = "", iterations] = SERVER_FIRST.exec(serverFirst) ?? [];
    const added = nonce.slice(this.#nonce.length);
    if (!nonce.startsWith(this.#nonce) || added === "" || Number(iterations) > MAX_ITERATIONS) {
      throw connectFailure("PROTOCOL");
    }
    this.isLikePostgres = POSTGRES_NONCE.test(added);
    const keys = yield* this.#keysOf(saslprep(password), salt, Number(iterations));
    const withoutProof = `c=${btoa(this.#header + this.#binding)},r=${nonce}`;
    const transcript = `${this.#bare},${serverFirst},${withoutProof}`;
    const signature = yield this.#crypto.hmac(keys.storedKey, transcript);
    this.#expected = `v=${base64(yield this.#crypto.hmac(keys.serverKey, transcript))}`;
    const proof = keys.clientKey.map((byte, i) => byte ^ (signature[i] ?? 0));
    return `${withoutProof},p=${base64(proof)}`;
  }

  /** Whether the server's last message proves that it knows the password too. */
  isProof(serverFinal: string): boolean {
    return serverFinal.split(/[,\0]/)[0] === this.#expected;
  }

  /**
   * The `client-first-message-bare`. Its user name is a placeholder: PostgreSQL uses the name in the startup message.
   */
  get #bare(): string {
    return `n=*,r=${this.#nonce}`;
  }

  /**
   * Derives the keys from a password, and caches them as RFC 5802 allows. The keys stay the same until the password
   * changes, and a Cloudflare Worker would otherwise repeat the hashing for the login of every request.
   */
  *#keysOf(password: string, saltText: string, iterations: number): Hashing<Keys> {
    const crypto = this.#crypto;
    const salt = Uint8Array.from(atob(saltText), (one) => one.charCodeAt(0));
    const key = `${iterations} ${base64(yield crypto.hmac(salt, password))}`;
    const known = cache.get(key);
    if (known !== undefined) return known;
    const salted = yield crypto.pbkdf2(password, salt, iterations);
    const clientKey = yield crypto.hmac(salted, "Client Key");
    const storedKey = yield crypto.digest(clientKey);
    const keys = { clientKey, storedKey, serverKey: yield crypto.hmac(salted, "Server Key") };
    cache.set(key, keys);
    evictOldest(cache, MAX_CACHED);
    return keys;
  }
}

function base64(bytes: Uint8Array): string {
  return btoa(String.fromCharCode(...bytes));
}
