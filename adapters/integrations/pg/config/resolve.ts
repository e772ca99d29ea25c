/**
 * Resolves a configuration with the code of `pg`, so that the URL, the `PG*` variables and `pg.defaults` have their usual
 * precedence. Also computes the keys that decide which clients may share connections.
 *
 * @module
 */

import pg from "pg";
import { OptionError } from "../../../../src/errors.ts";
import { createHash } from "node:crypto";
import { configKey } from "../../../shared/query-builders/config-key.ts";
import { type ClientConfig, copyConfig, type Resolved, type Server } from "./config.ts";

/** Read once, because an application may replace `pg.Client` with our subclass. */
export const PgClient: typeof pg.Client = pg.Client;

/** Resolves a configuration without connecting. Throws the errors of the constructor of `pg.Client`. */
export function resolve(given: ClientConfig): Server {
  const config = copyConfig(given);
  const client = new PgClient({ ...config, connection: {} } as ClientConfig);
  return { config, resolved: client as unknown as Resolved };
}

/**
 * Copies what the application's client has resolved, so that a holdfast client that outlives it does not keep it in memory.
 * A password function needs that client: `pg` calls it as a method.
 */
export function detached(server: Server): Server {
  const { host, port, user, database, password, ssl, connectionParameters } = server.resolved;
  if (typeof password === "function") return server;
  const { sslNegotiation } = server.resolved, startup = server.resolved.getStartupConf();
  const login = { user, database, password, ssl, sslNegotiation, connectionParameters };
  const resolved = { host, port, ...login, getStartupConf: () => startup };
  return { config: server.config, resolved };
}

/** Resolves the replica at `index` of `holdfast.replicas`. */
export function resolveReplica({ config, resolved }: Server, index: number): Server {
  const own = copyConfig(config.holdfast?.replicas?.[index]);
  // Without a host `pg` would take PGHOST or localhost, which may be another database.
  if (!own.connectionString && !own.host) {
    throw new OptionError([{
      path: `holdfast.replicas[${index}]`,
      value: "no host",
      allowed:
        "a connection string, or a configuration with a host. Check that the variable is set",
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
  // In `pg` a connection string overrides even the fields that it omits, so restore the inherited values of those fields.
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

function fromPasswordFile({ connectionParameters }: Resolved): Promise<unknown> {
  // The private method that reads the password file, by its present and its earlier name.
  const read: unknown = Reflect.get(PgClient.prototype, "_getPassword") ??
    Reflect.get(PgClient.prototype, "_checkPgPass");
  return new Promise((found) => {
    const done = (): void => found(copy.password);
    // The method runs on a stand-in, because it stores the password on its client, and emits an error without a file
    // system.
    const copy = { password: null, connectionParameters: { ...connectionParameters }, emit: done };
    Reflect.apply(typeof read === "function" ? read : done, copy, [done]);
  });
}

/** A key for the database and the startup settings of a configuration. It ignores credentials and certificates. */
export function destinationKey({ config, resolved }: Server): string {
  const { host, port } = resolved;
  const startup = { ...resolved.getStartupConf(), user: undefined };
  return keyOf([host, port, startup, config.stream]);
}

/** A key that adds the credentials, the replicas and the options. Clients with equal keys share one holdfast client. */
export function sharingKey(server: Server): string {
  const { config, resolved: { user, password, ssl, sslNegotiation } } = server;
  const { store, tracer, ...options } = config.holdfast ?? {};
  return keyOf([
    [destinationKey(server), user, password, ssl, sslNegotiation, config.enableChannelBinding],
    [config.keepAlive, config.keepAliveInitialDelayMillis, config.connectionTimeoutMillis],
    [configKey(store, 0), configKey(tracer, 0)],
    options,
  ]);
}

function keyOf(parts: readonly unknown[]): string {
  return createHash("sha256").update(configKey(parts)).digest("base64");
}
