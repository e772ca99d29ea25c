/**
 * Lets `pg` resolve a configuration, so that the URL, the `PG*` variables and `pg.defaults` have its precedence.
 *
 * @module
 */

import type { ConnectionOptions } from "node:tls";
import pg from "pg";
import { OptionError } from "../../../src/errors.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { Session } from "../../../src/session.ts";
import type { ClientConfig } from "./types.ts";

/** Read once, because an application may replace `pg.Client` with our subclass. */
export const PgClient: typeof pg.Client = pg.Client;

/** The members of a `pg.Client` that hold its resolved configuration. */
export interface Resolved {
  readonly host: string;
  readonly port: number;
  readonly user: string | undefined;
  readonly database: string | undefined;
  readonly password: unknown;
  readonly ssl: boolean | ConnectionOptions;
  readonly sslNegotiation?: string;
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

/** Fields that a spread can miss: pg-pool and Knex hide the password, and a class may have getters. */
const FIELDS = ["connectionString", "host", "port", "database", "user", "password", "ssl"] as const;

export function copyConfig<Config extends ClientConfig>(
  given: string | Config | undefined,
): Config {
  if (typeof given === "string") return { connectionString: given } as Config;
  const copy = { ...given } as Config;
  for (const name of FIELDS) if (given?.[name] !== undefined) Reflect.set(copy, name, given[name]);
  return copy;
}

/** Opens nothing. Throws what the constructor of `pg.Client` throws. */
export function resolve(given: ClientConfig): Server {
  const config = copyConfig(given);
  const client = new PgClient({ ...config, connection: {} } as ClientConfig);
  return { config, resolved: client as unknown as Resolved };
}

/** Resolves the replica at `index` of `holdfast.replicas`. */
export function resolveReplica({ config, resolved }: Server, index: number): Server {
  const own = copyConfig(config.holdfast?.replicas?.[index]);
  // Without a host `pg` would take PGHOST or localhost, which may be another database.
  if (!own.connectionString && !own.host) {
    throw new OptionError([{
      path: `holdfast.replicas[${index}]`,
      value: "no host",
      allowed: "a connection string, or a configuration with a host: is the variable set here?",
    }]);
  }
  const { port, password, ssl, sslNegotiation: sslnegotiation } = resolved;
  const merged = {
    ...config,
    ...resolved.getStartupConf(),
    connectionString: undefined,
    port,
    password,
    ssl,
    sslnegotiation,
    ...Object.fromEntries(Object.entries(own).filter(([, value]) => value !== undefined)),
  } as ClientConfig;
  const replica = resolve(merged);
  // In `pg` a connection string also replaces the fields that it leaves out.
  for (const name of missingIn(own.connectionString ?? "")) {
    Object.assign(replica.resolved, { [name]: merged[name] });
    Object.assign(replica.resolved.connectionParameters, { [name]: merged[name] });
  }
  return replica;
}

function missingIn(text: string): readonly ("user" | "password" | "database")[] {
  if (!URL.canParse(text)) return [];
  const { username: user, password, pathname, searchParams } = new URL(text);
  const parts = { user, password, database: pathname.slice(1) };
  return (["user", "password", "database"] as const)
    .filter((name) => parts[name] === "" && !searchParams.has(name));
}

/** The password for one login: the given one, the result of its function, or that of the password file. */
export async function passwordOf(resolved: Resolved): Promise<string> {
  const { password, connectionParameters } = resolved;
  const found: unknown = typeof password === "function"
    ? await Reflect.apply(password, resolved, [connectionParameters])
    : password ?? await fromPasswordFile(resolved);
  if (typeof (found ?? "") !== "string") throw new TypeError("Password must be a string");
  return (found ?? "") as string;
}

/** The private method of `pg.Client` that reads the password file, by its present and its earlier name. */
type ReadsPasswordFile = Partial<
  Record<"_getPassword" | "_checkPgPass", (done: () => void) => void>
>;

function fromPasswordFile({ connectionParameters }: Resolved): Promise<unknown> {
  const { _getPassword, _checkPgPass } = PgClient.prototype as ReadsPasswordFile;
  return new Promise((found) => {
    const done = (): void => found(copy.password);
    // `pg` stores the password, and emits an error where there is no file system.
    const copy = { password: null, connectionParameters: { ...connectionParameters }, emit: done };
    (_getPassword ?? _checkPgPass ?? done).call(copy, done);
  });
}
