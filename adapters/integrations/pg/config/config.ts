/**
 * The configuration of a pool or a `pg` client, as given and as resolved.
 *
 * @module
 */

import type { ConnectionOptions } from "node:tls";
import type pg from "pg";
import { UsageError } from "../../../../src/errors.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { Session } from "../../../../src/session.ts";
import type { ClientOptions } from "../../../connectors/postgres/connect.ts";
import type { PostgresOptions } from "../../../shared/postgres/config/options.ts";
import { isTransactionOrReserved } from "../../../shared/query-builders/session.ts";
import type { HoldfastPgOptions } from "../client-group.ts";

/** The members of a `pg.Client` that hold its resolved configuration. */
export interface Resolved {
  readonly host: string;
  readonly port: number;
  readonly user: string | undefined;
  readonly database: string | undefined;
  readonly password: unknown;
  readonly ssl: boolean | ConnectionOptions;
  readonly sslNegotiation?: string | undefined;
  readonly replication?: unknown;
  readonly connectionParameters: { query_timeout?: number | string | false };
  getStartupConf(): Record<string, string>;
}

/** One server's configuration, as given and as resolved. */
export interface Server {
  readonly config: ClientConfig;
  readonly resolved: Resolved;
}

/** Whether the first argument of `Pool` or `Client` is a holdfast client or session. */
export function isHoldfast(given: unknown): given is Holdfast | Session {
  return typeof given === "object" && given !== null && "reserve" in given &&
    "transaction" in given;
}

/** Throws for the `tx` of a transaction, or a reserved connection. `pg` would read it as an empty configuration. */
export function refuseTransaction(given: unknown): void {
  if (!isTransactionOrReserved(given)) return;
  throw new UsageError(
    "A Pool or a Client cannot join a transaction or a reserved connection, so its statements would run outside it. " +
      "Pass the holdfast client, and send begin and commit on one client of the pool",
  );
}

/** `pg` drops the fields that it does not know, and a pool without this one would run every call. */
export function refuseMisplacedGuard(config: object): void {
  if (Reflect.get(config, "requireTenant") === undefined) return;
  throw new UsageError("requireTenant has no effect there. Write holdfast: { requireTenant }");
}

/**
 * Whether a client gets a real connection of `pg`. The replication protocol and a socket given as `stream` can be
 * neither routed nor retried.
 */
export function needsOwnConnection({ config: { stream }, resolved }: Server): boolean {
  return Boolean(resolved.replication || stream && typeof stream !== "function");
}

export const NO_SESSIONS: string =
  "With `replication`, or a socket as `stream`, a client uses a connection of pg itself, where neither sessions nor " +
  "requireTenant apply. Give `stream` a function that returns the socket, and replication a client of its own";

/** Fields that a spread can miss: pg-pool and Knex hide the password, and a class may have getters. */
const FIELDS = ["connectionString", "host", "port", "database", "user", "password", "ssl"] as const;

export function copyConfig<Config extends ClientConfig>(
  given: string | Config | undefined,
): Config {
  if (typeof given === "string") return { connectionString: given } as Config;
  refuseTransaction(given);
  const copy = { ...given } as Config;
  for (const name of FIELDS) if (given?.[name] !== undefined) Reflect.set(copy, name, given[name]);
  return copy;
}

/** The field `holdfast` of a configuration: replicas, and the options of `connect()`. */
export interface HoldfastConfig
  extends
    Omit<ClientOptions, "fresh">,
    Pick<HoldfastPgOptions, "prepare" | "redactErrors">,
    Pick<PostgresOptions, "scalesToZero"> {
  /**
   * The replicas, as connection strings or configurations of `pg`. Each must name its host, and takes from the primary
   * what it leaves out. `readPreference` decides whether reads go there.
   */
  readonly replicas?: readonly (string | pg.ClientConfig | undefined)[];
}

/** The configuration of a `pg.Client`. */
export interface ClientConfig extends pg.ClientConfig {
  /** Replicas and holdfast's options. */
  holdfast?: HoldfastConfig | undefined;
}

/** The configuration of a `pg.Pool`. */
export interface PoolConfig extends pg.PoolConfig {
  /** Replicas and holdfast's options. */
  holdfast?: HoldfastConfig | undefined;
}
