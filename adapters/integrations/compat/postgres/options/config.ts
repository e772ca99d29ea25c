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
} from "../../../../../mod.ts";
import { readConnectionString } from "../../../../shared/postgres/config/connection-string.ts";
import { readVariable } from "../../../../shared/postgres/config/environment.ts";
import { withEscapedPassword } from "../../../../shared/postgres/config/hyperdrive.ts";
import { foreignOptions } from "../../../../shared/postgres/config/postgres-js-options.ts";
import {
  readTransform,
  type Transform,
  type TransformOption,
} from "../../../../shared/postgres/types/transform.ts";
import { sessionOf } from "../../../../shared/query-builders/session.ts";
import { type Converters, convertersOf, type OwnParsers } from "../values/converters.ts";
import { refusal, withOwnOptions } from "../errors.ts";
import { NamedTypes, namesIn, typesByOid } from "../values/named-types.ts";
import { readDirectServer, readServer, secondsToMs, type Server } from "./server.ts";
import type { CustomTypes, Options, ParsedOptions, PostgresType } from "../types.ts";

export interface Limit {
  readonly timeoutMs?: number;
}

/** The arguments of `connect()`. */
export interface ClientConfig {
  readonly server: Server;
  readonly direct: Server | undefined;
  /** The option `query_timeout`, in the form of a statement's options. */
  readonly limit: Limit;
  readonly pool: PoolOptions;
  readonly connectMs: number;
  /** Whether the application has set `idle_timeout`, even to 0. */
  readonly hasIdleTimeout: boolean;
  readonly buffer: BufferOptions | undefined;
}

export interface Config extends Transform, Converters {
  /** The application's client, or how to make one. */
  readonly target: Holdfast | Session | ClientConfig;
  readonly options: Omit<Options, "host" | "port">;
  readonly limit: Limit;
  /** Converts the names that `sql(…)` is given. */
  readonly toColumn: (name: string) => string;
  /** With `transform.json`: converts the keys of the documents that are sent. */
  readonly toJsonKey: ((key: string) => string) | undefined;
  /** Whether a parameter has the type of its value, as in postgres.js 3. `infer: false` leaves that to the server. */
  readonly infers: boolean;
  /** The types that the application converts itself, by their OIDs. */
  readonly customTypes: ReadonlyMap<number, PostgresType>;
  /** Those that it has given by name. */
  readonly namedTypes?: NamedTypes;
  /** Those of one statement. */
  readonly ownParsers?: OwnParsers | undefined;
  /** Asks for the OIDs of types that were given by name, before a call. `undefined`: they are known. */
  readonly lookUpTypes?: (session: Session) => Promise<void> | undefined;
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
  query_timeout: 0,
  queue_timeout: 0,
  cancel_timeout: null,
  min: 0,
  infer: null,
  target_session_attrs: null,
  // These only tune mechanisms of postgres.js, or belong to `subscribe()`.
  scheduler: true,
  publications: "alltables",
  slot: null,
};

export function readConfig(url: string | undefined, given: Options): Config {
  const problems: OptionProblem[] = Reflect.get(given, "open") === undefined
    ? []
    : [{ path: "open", value: "one", allowed: "no value. Use the option socket" }];
  const read = (text: string | undefined, into: OptionProblem[]) =>
    new Map(text ? readConnectionString(withEscapedPassword(text), "a URL", into) : []);
  const parts = read(url, problems);
  const hasAddress = Boolean(url || given.host || given.hostname || given.path);
  problems.push(...foreignOptions(given, hasAddress));
  const merged = { ...withInherited(given), ...settingsOf(given, parts) };
  const hasIdleTimeout = (given.timeout ?? given.idle_timeout ?? undefined) !== undefined ||
    Boolean(parts.get("idle_timeout") || readVariable("PGIDLE_TIMEOUT"));
  for (const name of [...Object.keys(DEFAULTS), "backoff"]) parts.delete(name);
  const server = readServer(merged, parts, problems), options = { ...merged, ...server.shown };
  const ofDirect: OptionProblem[] = [], timeoutMs = secondsToMs(options.query_timeout);
  const target = {
    server,
    direct: given.directUrl
      ? readDirectServer(merged, read(given.directUrl, ofDirect), server, ofDirect)
      : undefined,
    limit: timeoutMs > 0 ? { timeoutMs } : {},
    pool: poolOf(options),
    hasIdleTimeout,
    connectMs: secondsToMs(Number(options.connect_timeout) || Infinity),
    buffer: options.buffer,
  };
  problems.push(
    ...ofDirect.map((one) => ({ ...one, path: one.path.replace(/^url/, "directUrl") })),
  );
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
  const { column, value, row } = readTransform(forResults(transform), problems) ?? {};
  if (problems.length > 0) {
    throw new OptionError(
      problems.map((one) => ({ ...one, allowed: withOwnOptions(one.allowed) })),
    );
  }
  const customTypes = new Map(
    Object.values(typesByOid(types)).flatMap((one) =>
      [one.to, one.from].flat().map((type) => [Number(type), one] as const)
    ),
  );
  const { to } = { ...transform?.column as { to?: (name: string) => string } };
  const config = {
    target,
    options,
    column,
    value,
    row,
    limit: "server" in target ? target.limit : {},
    toColumn: to ?? ((name: string) => name),
    toJsonKey: transform?.json === true ? to : undefined,
    infers: options.infer !== false,
    customTypes,
    ...convertersOf(options, customTypes),
  };
  return { ...config, ...namedTypesOf(config) };
}

function namedTypesOf(config: Config): Pick<Config, "namedTypes" | "lookUpTypes"> {
  const { options: { types, fetch_types: fetches }, limit } = config;
  const named = Object.values(types ?? {}).filter((one) => namesIn(one).length > 0);
  if (named.length === 0) return {};
  if (!fetches) {
    throw refusal(
      "TYPE_NOT_FOUND",
      "A type that is given by name cannot be looked up with fetch_types: false",
      ": remove that option, or give the type's OID",
    );
  }
  const namedTypes = new NamedTypes(named, config, limit);
  return { namedTypes, lookUpTypes: namedTypes.lookUp };
}

/** postgres.js also reads the getters of a class, as a Hyperdrive binding may have them. */
function withInherited(given: Options): Options {
  const names = "host hostname port path user username pass password database db ssl".split(" ");
  const inherited = names.filter((name) => name in given)
    .map((name) => [name, Reflect.get(given, name) as unknown] as const);
  return { ...given, ...Object.fromEntries(inherited) };
}

/** The tag applies `transform.undefined` and `json: true` itself, to each statement's values. */
function forResults(transform: Options["transform"]): TransformOption {
  if (typeof transform === "string") return transform;
  const { json, value } = transform ?? {}, from = typeof value === "function" ? value : value?.from;
  // Only `postgres.camel` and its relatives have that mark. A function of the program's own stays.
  const leavesKeys = json === false && Reflect.get(Object(from), "keys") === true;
  return { ...transform, undefined, json: undefined, value: leavesKeys ? undefined : value };
}

function settingsOf(
  given: Options,
  parts: ReadonlyMap<string, string>,
): Pick<ParsedOptions, "max"> & Record<string, unknown> {
  const aliases = { idle_timeout: given.timeout, prepare: given.no_prepare ? false : undefined };
  const all: Record<string, unknown> = {};
  for (const [name, usual] of Object.entries(DEFAULTS)) {
    const variable = name === "target_session_attrs"
      ? "PGTARGETSESSIONATTRS"
      : `PG${name.toUpperCase()}`;
    const text = parts.get(name) || readVariable(variable) || usual;
    const own: unknown = Reflect.get(aliases, name) ?? Reflect.get(given, name);
    const value = own !== undefined ? own : text !== "false" && text !== "disable" && text;
    all[name] = typeof usual === "number" && typeof value === "string" ? Number(value) : value;
  }
  const infer = all["infer"] === null
    ? undefined
    : all["infer"] === true || all["infer"] === "true";
  return {
    ...all,
    max: Math.floor(Number(all["max"])),
    max_pipeline: Math.max(Number(all["max_pipeline"]), 1),
    infer,
    ...all["target_session_attrs"] === "any" && { target_session_attrs: null },
    // postgres.js 4 then reads and writes a `timestamp` in UTC.
    ...infer === false && { timestamp: given.timestamp ?? "utc" },
  };
}

function poolOf(options: Omit<ParsedOptions, "user">): PoolOptions {
  const min = Math.min(Number(options.min), options.max);
  return {
    max: options.max,
    ...min !== 0 && { min },
    maxPipeline: Math.min(Number(options.max_pipeline), 1_000),
    pipelineWrites: true,
    idleTimeoutMs: secondsToMs(options.idle_timeout),
    maxLifetimeMs: secondsToMs(options.max_lifetime),
    allowExitOnIdle: true,
    ...Number(options.queue_timeout) > 0 &&
      { acquireTimeoutMs: secondsToMs(options.queue_timeout) },
  };
}
