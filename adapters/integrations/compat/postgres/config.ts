/**
 * Reads the arguments of `postgres()` as postgres.js does: an option, else the URL, else the environment, else its default.
 *
 * @module
 */

import {
  type BufferOptions,
  type Holdfast,
  OptionError,
  type OptionProblem,
  type PoolOptions,
  type Session,
} from "../../../../mod.ts";
import { quietly } from "../../../../src/model/quietly.ts";
import { readConnectionString } from "../../../shared/postgres/config/connection-string.ts";
import { accountOf, readVariable } from "../../../shared/postgres/config/environment.ts";
import {
  isHyperdriveHost,
  withEscapedPassword,
} from "../../../shared/postgres/config/hyperdrive.ts";
import type { PostgresOptions } from "../../../shared/postgres/config/options.ts";
import { readTransform, type Transform } from "../../../shared/postgres/types/transform.ts";
import { sessionOf, toMs } from "../../../shared/query-builders/session.ts";
import { type Converters, convertersOf } from "./converters.ts";
import type { CustomTypes, Options, ParsedOptions, PostgresType } from "./types.ts";

/** The arguments of `connect()`. */
export interface ClientConfig {
  readonly server: PostgresOptions & { readonly url: string };
  readonly pool: PoolOptions;
  readonly connectMs: number;
  readonly buffer: BufferOptions | undefined;
}

export interface Config extends Transform, Converters {
  /** The application's client, or how to make one. */
  readonly target: Holdfast | Session | ClientConfig;
  readonly options: Omit<Options, "host" | "port">;
  /** Converts the names that `sql(…)` is given. */
  readonly toColumn: (name: string) => string;
  /** The types that the application converts itself, by their OIDs. */
  readonly customTypes: ReadonlyMap<number, PostgresType>;
}

/** These may also be parameters of the URL, and variables such as `PGMAX`. */
const DEFAULTS = {
  max: 10,
  max_pipeline: 100,
  idle_timeout: 0,
  connect_timeout: 30,
  max_lifetime: 3_600,
  keep_alive: 60,
  prepare: true,
  fetch_types: true,
  debug: false,
  ssl: false,
  sslnegotiation: null,
  target_session_attrs: null,
};

const LEFT_OUT: Readonly<Record<string, string>> = {
  socket: 'Give a host and a port, or use the Pool of "holdfast/pg" with its option stream',
  onclose: 'Pass a holdfast client, and use db.on("connection", listener)',
  onnotify: "Use sql.listen()",
  onparameter: "Use select current_setting(…)",
};

export function readConfig(url: string | undefined, given: Options): Config {
  const problems: OptionProblem[] = Object.entries(LEFT_OUT)
    .filter(([name]) => Reflect.get(given, name) !== undefined)
    .map(([path, advice]) => ({ path, value: "one", allowed: `no value. ${advice}` }));
  const parts = new Map(
    url ? readConnectionString(withEscapedPassword(url), "a URL", problems) : [],
  );
  const options = {
    ...given,
    ...settingsOf(given, parts),
    ...addressOf(given, parts),
    ...loginOf(given, parts),
  };
  // What remains of the URL is for the connector: settings of the server, and certificates.
  for (const name of [...Object.keys(DEFAULTS), "sslmode", "user", "password", "dbname"]) {
    parts.delete(name);
  }
  const target = {
    server: serverOf(options, parts),
    pool: poolOf(options),
    connectMs: secondsToMs(Number(options.connect_timeout) || Infinity),
    buffer: options.buffer,
  };
  return configOf(target, options, problems);
}

/** The options that shape a client are the client's own. */
export function configOfClient(db: Holdfast | Session, given: Options): Config {
  const problems = Object.entries(given)
    .filter(([name, value]) => value !== undefined && name !== "transform" && name !== "debug")
    .map(([path]) => ({
      path,
      value: "one",
      allowed: "no value beside a holdfast client. Configure that with connect()",
    }));
  const connectors = [...sessionOf(db)["~parts"].client.endpoints.values()].map(({ connector }) =>
    connector
  );
  // These write a parameter without knowing its type, or in another process.
  if (connectors.some((one) => one.transport === "http" || "servedAs" in one)) {
    const allowed =
      'a client of "holdfast/postgres" without pooled(). For this one use lazySql(db), or "holdfast/compat/neon"';
    problems.push({
      path: "db",
      value: "a client that would give other values than postgres.js",
      allowed,
    });
  }
  return configOf(
    db,
    { ...given, fetch_types: true, types: connectors[0]?.types as CustomTypes },
    problems,
  );
}

function configOf(
  target: Config["target"],
  options: Config["options"],
  problems: OptionProblem[],
): Config {
  const { transform, types } = options;
  const { column, value, row } = readTransform(transform ?? undefined, problems) ?? {};
  if (problems.length > 0) throw new OptionError(problems);
  const customTypes = new Map(
    Object.values(types ?? {}).flatMap((one) =>
      [one.to, one.from].flat().map((type) => [Number(type), one] as const)
    ),
  );
  const { to: toColumn = (name: string) => name } = {
    ...transform?.column as { to?: (name: string) => string },
  };
  return {
    target,
    options,
    column,
    value,
    row,
    toColumn,
    customTypes,
    ...convertersOf(options, customTypes),
  };
}

function settingsOf(
  given: Options,
  parts: ReadonlyMap<string, string>,
): Pick<ParsedOptions, "max"> {
  const aliases = { idle_timeout: given.timeout, prepare: given.no_prepare ? false : undefined };
  const sslmode = parts.get("sslrootcert") === "system" ? "verify-full" : parts.get("sslmode");
  const all: Record<string, unknown> = {};
  for (const [name, usual] of Object.entries(DEFAULTS)) {
    const variable = name === "target_session_attrs"
      ? "PGTARGETSESSIONATTRS"
      : `PG${name.toUpperCase()}`;
    const text = name === "ssl" && sslmode || parts.get(name) || readVariable(variable) || usual;
    const own: unknown = Reflect.get(aliases, name) ?? Reflect.get(given, name);
    all[name] = own !== undefined ? own : text !== "false" && text !== "disable" && text;
  }
  return { ...all, max: Math.floor(Number(all["max"])) };
}

function addressOf(
  given: Options,
  parts: ReadonlyMap<string, string>,
): Pick<ParsedOptions, "host" | "port"> {
  const [, folder, socketPort] = /^(.*)\/\.s\.PGSQL\.(\d+)$/.exec(given.path ?? "") ?? [];
  const hosts = folder || given.path || given.hostname || given.host || parts.get("host") ||
    readVariable("PGHOST");
  const ports = String(socketPort || given.port || parts.get("port") || "").split(",");
  const all = String(hosts || "localhost").split(",").map((one, at) => {
    const [, host = one, own] = /^([^:]+):(\d+)$/.exec(one) ?? [];
    return { host, port: Number(own || (ports[at] ?? ports[0]) || readVariable("PGPORT") || 5432) };
  });
  return { host: all.map(({ host }) => host), port: all.map(({ port }) => port) };
}

function loginOf(
  given: Options,
  parts: ReadonlyMap<string, string>,
): Pick<ParsedOptions, "user" | "pass" | "database"> {
  const user = given.user || given.username || parts.get("user") || "";
  const database = given.database || given.db || parts.get("dbname") || "";
  // Without a valid user, the first login fails and says why.
  const account = quietly(() => accountOf({ user, password: undefined }, database)) ??
    { user, database, password: "" };
  const pass = given.pass || given.password || parts.get("password") || account.password;
  return { user: account.user, database: account.database, pass };
}

function serverOf(options: ParsedOptions, parts: Map<string, string>): ClientConfig["server"] {
  const {
    host,
    port,
    user,
    pass: password = "",
    database,
    types = {},
    target_session_attrs: wanted,
  } = options;
  parts.set("host", host.join()).set("port", port.join());
  if (wanted) parts.set("target_session_attrs", wanted);
  const settings = {
    application_name: readVariable("PGAPPNAME") || "postgres.js",
    ...options.connection,
  };
  return {
    url: `postgres://?${new URLSearchParams([...parts]).toString()}`,
    user,
    password,
    database,
    types,
    tls: tlsOf(options.ssl),
    tlsNegotiation: options.sslnegotiation || "postgres",
    prepare: Boolean(options.prepare),
    keepAliveMs: secondsToMs(options.keep_alive),
    connection: Object.fromEntries(
      Object.entries(settings).filter(([name, value]) => value && !parts.has(name)),
    ),
    onNotice: options.onnotice as PostgresOptions["onNotice"] || logNotice,
    // Two options of holdfast, which its warnings and errors name.
    ...options.timestamp && { timestamp: options.timestamp },
    ...options.directUrl && { directUrl: options.directUrl },
    // postgres.js does nothing to bypass Hyperdrive's cache.
    ...host.some(isHyperdriveHost) && { cached: false },
  };
}

function logNotice(notice: object): void {
  // oxlint-disable-next-line no-console -- as postgres.js does
  console.log(notice);
}

/** postgres.js verifies the certificate for every word that it does not know, `verify-ca` too. */
function tlsOf(ssl: unknown): NonNullable<PostgresOptions["tls"]> {
  if (!ssl) return "disable";
  if (typeof ssl === "object" || ssl === "prefer") return ssl;
  return ssl === "require" || ssl === "allow" ? "require" : "verify-full";
}

function poolOf(options: ParsedOptions): PoolOptions {
  return {
    max: options.max,
    maxPipeline: Math.min(Math.max(Number(options.max_pipeline), 1), 1_000),
    pipelineWrites: true,
    idleTimeoutMs: secondsToMs(options.idle_timeout),
    maxLifetimeMs: secondsToMs(options.max_lifetime),
    allowExitOnIdle: true,
  };
}

export function secondsToMs(seconds: unknown): number {
  return toMs(Number(seconds) * 1000);
}
