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
import { readConnectionString } from "../../../shared/postgres/config/connection-string.ts";
import { readVariable } from "../../../shared/postgres/config/environment.ts";
import { withEscapedPassword } from "../../../shared/postgres/config/hyperdrive.ts";
import { foreignOptions } from "../../../shared/postgres/config/postgres-js-options.ts";
import { readTransform, type Transform } from "../../../shared/postgres/types/transform.ts";
import { sessionOf } from "../../../shared/query-builders/session.ts";
import { type Converters, convertersOf } from "./converters.ts";
import { withOwnOptions } from "./errors.ts";
import { readDirectServer, readServer, secondsToMs, type Server } from "./server.ts";
import type { CustomTypes, Options, ParsedOptions, PostgresType } from "./types.ts";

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
  /** The types that the application converts itself, by their OIDs. */
  readonly customTypes: ReadonlyMap<number, PostgresType>;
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
  target_session_attrs: null,
};

const LEFT_OUT: Readonly<Record<string, string>> = {
  socket: 'Give a host and a port, or use the Pool of "holdfast/pg" with its option stream',
  open: "Give a host and a port",
};

export function readConfig(url: string | undefined, given: Options): Config {
  const problems: OptionProblem[] = Object.entries(LEFT_OUT)
    .filter(([name]) => Reflect.get(given, name) !== undefined)
    .map(([path, advice]) => ({ path, value: "one", allowed: `no value. ${advice}` }));
  const read = (text: string | undefined, into: OptionProblem[]) =>
    new Map(text ? readConnectionString(withEscapedPassword(text), "a URL", into) : []);
  const parts = read(url, problems);
  const hasAddress = Boolean(url || given.host || given.hostname || given.path);
  problems.push(...foreignOptions(given, hasAddress), ...valueProblems(given, parts));
  const merged = { ...withInherited(given), ...settingsOf(given, parts) };
  const hasIdleTimeout = (given.timeout ?? given.idle_timeout ?? undefined) !== undefined ||
    Boolean(parts.get("idle_timeout") || readVariable("PGIDLE_TIMEOUT"));
  for (const name of Object.keys(DEFAULTS)) parts.delete(name);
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

/** The options of postgres.js 4 that would give other values than those of version 3. */
function valueProblems(given: Options, parts: ReadonlyMap<string, string>): OptionProblem[] {
  const problems = Object.entries(given.types ?? {})
    .filter(([, { to, from }]) => [to, from].flat().some((type) => /\D/.test(String(type ?? ""))))
    .map(([name]) => ({
      path: `types.${name}`,
      value: "a type's name",
      allowed: "its OID, from select 'name'::regtype::oid",
    }));
  if (String(given.infer ?? parts.get("infer") ?? readVariable("PGINFER")) === "false") {
    const allowed = 'true. For times in UTC, set timestamp: "utc"';
    problems.push({ path: "infer", value: "false", allowed });
  }
  return problems;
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
  const { column, value, row } = readTransform(withoutUndefined(transform), problems) ?? {};
  if (problems.length > 0) {
    throw new OptionError(
      problems.map((one) => ({ ...one, allowed: withOwnOptions(one.allowed) })),
    );
  }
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
    limit: "server" in target ? target.limit : {},
    toColumn,
    customTypes,
    ...convertersOf(options, customTypes),
  };
}

/** postgres.js also reads the getters of a class, as a Hyperdrive binding may have them. */
function withInherited(given: Options): Options {
  const names = "host hostname port path user username pass password database db ssl".split(" ");
  const inherited = names.filter((name) => name in given)
    .map((name) => [name, Reflect.get(given, name) as unknown] as const);
  return { ...given, ...Object.fromEntries(inherited) };
}

/** The tag applies `transform.undefined` itself, to each statement's values. */
function withoutUndefined(transform: Options["transform"]): Options["transform"] {
  return typeof transform === "string" ? transform : { ...transform, undefined };
}

function settingsOf(
  given: Options,
  parts: ReadonlyMap<string, string>,
): Pick<ParsedOptions, "max"> {
  const aliases = { idle_timeout: given.timeout, prepare: given.no_prepare ? false : undefined };
  const all: Record<string, unknown> = {};
  for (const [name, usual] of Object.entries(DEFAULTS)) {
    const variable = name === "target_session_attrs"
      ? "PGTARGETSESSIONATTRS"
      : `PG${name.toUpperCase()}`;
    const text = parts.get(name) || readVariable(variable) || usual;
    const own: unknown = Reflect.get(aliases, name) ?? Reflect.get(given, name);
    all[name] = own !== undefined ? own : text !== "false" && text !== "disable" && text;
  }
  return { ...all, max: Math.floor(Number(all["max"])) };
}

function poolOf(options: ParsedOptions): PoolOptions {
  return {
    max: options.max,
    maxPipeline: Math.min(Math.max(Number(options.max_pipeline), 1), 1_000),
    pipelineWrites: true,
    idleTimeoutMs: secondsToMs(options.idle_timeout),
    maxLifetimeMs: secondsToMs(options.max_lifetime),
    allowExitOnIdle: true,
    ...Number(options.queue_timeout) > 0 &&
      { acquireTimeoutMs: secondsToMs(options.queue_timeout) },
  };
}
