/**
 * `Pool` and `Client`: those of `holdfast/pg` on the classes of Neon's driver, and with its types.
 *
 * @module
 */

import * as driver from "@neondatabase/serverless";
import type { ClientOptions } from "../../../../src/entries/connect.ts";
import { UsageError } from "../../../../src/errors.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { Session } from "../../../../src/session.ts";
import { clientClass } from "../../pg/client-class.ts";
import { copyConfig, isHoldfast } from "../../pg/config/config.ts";
import { spansCalls } from "../../pg/open-transaction.ts";
import { poolClass } from "../../pg/pool.ts";
import { neonConfig } from "../neon/config.ts";
import { hasSettings } from "../neon/dropped-options.ts";
import { neon } from "../neon/neon.ts";
import { NEON_DRIVER } from "./driver.ts";

/** The configuration of a `Client`. */
export interface ClientConfig extends driver.ClientConfig {
  /** The options of `connect()`, such as `{ buffer: { windowMs } }`. */
  holdfast?: Omit<ClientOptions, "fresh"> | undefined;
}

/** The configuration of a `Pool`. */
export interface PoolConfig extends driver.PoolConfig, ClientConfig {}

const OwnClient = clientClass(NEON_DRIVER);

/** An instance of `Client`. */
export type Client = driver.Client;
/** The driver's `Client`, with holdfast's retries and waits. It also takes a holdfast client or a session. */
export const Client: {
  readonly prototype: Client;
  new (config?: string | ClientConfig): Client;
  new (db: Holdfast | Session, options?: ClientConfig): Client;
} = OwnClient as never;

type Callback = (error: unknown, result?: unknown) => void;
type Statement = Partial<driver.QueryArrayConfig>;

/** Drizzle sends this to a pool that it takes for a single client. The transactions would then mix. */
function isBeginOfDrizzle(query: unknown): boolean {
  return typeof query === "object" && query !== null && "name" in query && "types" in query &&
    (query as Statement).text?.startsWith("begin ") === true;
}

const UNKNOWN_TO_DRIZZLE =
  "Drizzle has another copy of @neondatabase/serverless than this Pool, and would mix its transactions. " +
  "Install one copy (npm dedupe), and load Drizzle and holdfast both with import or both with require";

class NeonPool extends poolClass(NEON_DRIVER, OwnClient as never) {
  /** `neon()` would apply neither the sessions of a given holdfast client nor the option `holdfast`. */
  readonly #needsOwnClient: boolean;
  /** The driver has none, and its sessions would not apply to `neon()`. Sessions need `new Pool(db)`. */
  override readonly holdfast = undefined as never;

  constructor(first?: PoolConfig | Holdfast | Session, options?: PoolConfig) {
    // The driver ignores the option `Client`.
    const own = (config?: PoolConfig) =>
      ({ ...copyConfig(config as object), Client: undefined }) as never;
    super(isHoldfast(first) ? first : own(first), own(options));
    this.#needsOwnClient = isHoldfast(first) || first?.holdfast !== undefined;
  }

  override query(...args: unknown[]): never {
    const [first, second, third] = args;
    if (isBeginOfDrizzle(first)) return Promise.reject(new UsageError(UNKNOWN_TO_DRIZZLE)) as never;
    const isViaFetch = neonConfig["poolQueryViaFetch"] && !this.#needsOwnClient &&
      !Reflect.get(this, "hasFetchUnsupportedListeners") && typeof first !== "function" &&
      !this.#hasSettings;
    if (!isViaFetch || spansCalls(this, first)) return super.query(...args as [never]) as never;
    const [values, callback] = typeof second === "function" ? [undefined, second] : [second, third];
    const statement = typeof first === "string" ? { text: first } : first as Statement;
    const result = this.#fetch(statement, values as unknown[] | undefined);
    if (callback === undefined) return result as never;
    return void result.then(
      (value) => (callback as Callback)(undefined, value),
      callback as Callback,
    ) as never;
  }

  /** Whether the pool's clients have settings that a request would lack. */
  get #hasSettings(): boolean {
    const { options } = NEON_DRIVER.resolve(this.options).resolved.getStartupConf();
    return hasSettings(options);
  }

  async #fetch(statement: Statement, values = statement.values): Promise<unknown> {
    const { host, user, password, database } = NEON_DRIVER.resolve(this.options).resolved;
    const secret: unknown = typeof password === "function"
      ? await (password as () => unknown)()
      : password;
    const login = [user, secret].map((part) =>
      encodeURIComponent(typeof part === "string" ? part : "")
    ).join(":");
    const sql = neon(`postgresql://${login}@${host}/${encodeURI(database ?? "")}`);
    return await sql.query(statement.text ?? "", values, {
      fullResults: true,
      arrayMode: statement.rowMode === "array",
      types: statement.types ?? this.options.types ?? driver.types,
    });
  }
}

/**
 * Kysely's types ask that `connect()` of a pool's client resolves to the client, and the driver's do not say so.
 *
 * @ignore
 */
type NewPool = { Client: new (config?: ClientConfig) => NewClient } & Pool;
/** @ignore */
type NewClient = { connect(): Promise<NewClient> } & Client;

/** An instance of `Pool`. */
export type Pool = driver.Pool;
/** The driver's `Pool`, with holdfast's retries and waits. It also takes a holdfast client or a session. */
export const Pool: {
  readonly prototype: Pool;
  new (config?: PoolConfig): NewPool;
  new (db: Holdfast | Session, options?: PoolConfig): NewPool;
} = NeonPool as never;
