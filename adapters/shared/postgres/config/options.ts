/**
 * The connector's options and their validation.
 *
 * @module
 */

import { readUrl, type SessionType, type UrlParts } from "./url.ts";
import type { Failure } from "../../../../src/model/failure.ts";
import type { Answer } from "../../../../src/model/result.ts";
import type { ConnectionOptions } from "node:tls";
import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import type { ServerFields } from "../protocol/error-fields.ts";
import { temporalProblems } from "../types/temporal.ts";
import { timestampProblems } from "../types/timestamp-zone.ts";
import { readTransform, type Transform, type TransformOption } from "../types/transform.ts";
import type { CustomType } from "../types/type-map.ts";
import { readRawOptions, UNSET } from "./raw-options.ts";
import {
  bindingProblems,
  type HyperdriveBinding,
  type HyperdriveTarget,
  isHyperdriveHost,
  warnOfCache,
  withEscapedPassword,
} from "./hyperdrive.ts";
import { formatHostPort, parseHostPort } from "./primary-conninfo.ts";
import { type Address, addressesOf, isKnownToScaleToZero } from "./addresses.ts";
import { defaultsFor } from "./environment.ts";
import { isTlsMode, planTls, type Refuse, TLS_MODES, type TlsMode } from "./tls.ts";
import type { GivenValues } from "./value-options.ts";
import type { Rules } from "../../../../src/ports/inspector.ts";

/**
 * A password, or a function that returns it. The function is called for each connection, within the connect timeout.
 */
export type Password = string | (() => string | Promise<string>);

/**
 * A user name, or a function that returns it. The function is called for each connection, before a `password` function.
 */
export type User = string | (() => string | Promise<string>);

/** A user and its password. `username`, the spelling of Vault and AWS, is an alias of `user`. */
export type Credentials =
  | {
    /** The user name. */
    readonly user: string;
    /** The user's password. */
    readonly password: string;
  }
  | {
    /** The user name. */
    readonly username: string;
    /** The user's password. */
    readonly password: string;
  };

/** A function that returns the user and the password together. */
export type CredentialsSource = () => Credentials | Promise<Credentials>;

/** A notice of the server, for `onNotice`. */
export type PostgresNotice = ServerFields;

/**
 * How to reach one PostgreSQL server. These options override the URL, and both override `PGHOST` and libpq's other
 * variables. Give `types`, `transform`, `timestamp` and `connection` to all servers at once, in the second argument of
 * `connect`.
 */
export interface PostgresOptions {
  /**
   * `postgres://user:password@host:port/database`, or `host=… dbname=…`, with libpq's parameters (docs/connectors.md
   * lists them) and server settings such as `search_path`. Parameters of other libraries that decide nothing are
   * ignored, and so are connect timeouts, because holdfast's own apply. `channel_binding=require` raises TLS to `verify-full`, binds SCRAM
   * to the certificate if the server and the runtime support that, and refuses other password methods.
   */
  readonly url?: string | undefined;
  /** An alias of `url`, as in `pg`. */
  readonly connectionString?: string;
  /**
   * The server's direct URL, if `url` or `hyperdrive` leads through a pooler. Failover and `db.listen()` use it,
   * because they need a dedicated session. All options except `host`, `port` and `hyperdrive` apply to both URLs.
   */
  readonly directUrl?: string;
  /**
   * A Hyperdrive binding, such as `env.HYPERDRIVE`, which provides the address and credentials instead of `url`. It is
   * read at connect time, so it may be passed at module scope.
   */
  readonly hyperdrive?: HyperdriveBinding;
  /**
   * Whether Hyperdrive's query cache is on, which the binding does not expose. **Set this or `fresh`**, or a warning is
   * logged once. With only a cached binding, reads that must be fresh are sent in a form that Hyperdrive currently does
   * not cache, but Cloudflare does not guarantee that. The cache serves only reads that may be stale: those with a read
   * preference other than `primary` and without `maxLagMs`.
   * @default {true}, as in Hyperdrive
   */
  readonly cached?: boolean;
  /**
   * A second Hyperdrive binding to the same database, with its cache off (`--caching-disabled`). Reads that may be
   * stale use the binding in `hyperdrive`, and all other statements use this binding.
   */
  readonly fresh?: HyperdriveBinding;
  /**
   * A host name, an IP address or a Unix socket's folder. In a comma-separated list, each host has its own health
   * checks and role, and writes go to the primary.
   * @default `PGHOST`, else `"localhost"`
   */
  readonly host?: string;
  /** The server's port. @default `PGPORT` if no host is given, else `5432` */
  readonly port?: number;
  /** The database name. @default `PGDATABASE`, else the user name */
  readonly database?: string;
  /** The user name, or a function that returns it. @default `PGUSER`, else the system's user name */
  readonly user?: User;
  /** The password, or a function that returns it. @default `PGPASSWORD` */
  readonly password?: Password;
  /**
   * Returns a user and its password together, for example from a Vault lease. Called for every connection. Replaces
   * `user` and `password`, and overrides the URL.
   */
  readonly credentials?: CredentialsSource;
  /**
   * A libpq `sslmode` (see {@link TlsMode}), or options for Node's `tls.connect`. With options, the certificate is
   * verified unless they disable that.
   * @default {"verify-full"}; `"disable"` on loopback and Unix sockets
   */
  readonly tls?: TlsMode | ConnectionOptions;
  /** `direct` starts TLS without an SSLRequest, which saves a round trip (PostgreSQL 17). @default {"postgres"} */
  readonly tlsNegotiation?: "postgres" | "direct";
  /** Keep statements prepared on their connection, also behind a pooler. @default {true} */
  readonly prepare?: boolean;
  /**
   * Whether the database scales to zero. If so, it gets no periodic health checks, which would keep it running. Set it
   * for hosts that are not recognised, such as Aurora Serverless with a minimum of 0.
   * @default true for hosts of Neon, Vercel Postgres, Koyeb, Xata, Prisma Postgres and Databricks Lakebase with
   *   autoscaling
   */
  readonly scalesToZero?: boolean;
  /**
   * The `host:port` at which replicas reach this server, if the application uses another address (as with a private
   * network). A failover points the replicas there.
   * @default {the connector's host and port; none for a Unix socket or Hyperdrive}
   */
  readonly followAt?: string;
  /**
   * The server's `statement_timeout` in milliseconds; 0 disables it. Poolers refuse or drop it (docs/pgbouncer.md).
   * @default the role's or database's setting
   */
  readonly statementTimeoutMs?: number;
  /** The session's `application_name`. @default {"holdfast"} */
  readonly applicationName?: string;
  /** Idle time before the first TCP keep-alive probe, in milliseconds; 0: none. @default {60000} (postgres.js) */
  readonly keepAliveMs?: number;
  /** Custom parsers and serializers, in the format of postgres.js, for example `{ bigint: postgres.BigInt }`. */
  readonly types?: Readonly<Record<string, CustomType>>;
  /**
   * The time zone in which a `Date` is both stored in and read from a `timestamp` or `date` column: UTC, or that of the
   * process.
   * @default a `timestamp` is in the zone of the server session, and a `date` is midnight in UTC
   */
  readonly timestamp?: "utc" | "local";
  /**
   * Reads `timestamptz` as `Temporal.Instant`, `timestamp` as `Temporal.PlainDateTime` and `date` as `Temporal.PlainDate`,
   * with microseconds. The runtime must have a global `Temporal`.
   * @default {false}
   */
  readonly temporal?: boolean;
  /** Transforms column names, values or rows: `"camelColumns"`, or functions in the format of postgres.js. */
  readonly transform?: TransformOption;
  /** Run-time settings sent at login, for example `{ search_path: "app" }`. */
  readonly connection?: Readonly<Record<string, string | number | boolean>>;
  /** Receives the server's notices, which are dropped otherwise. Its errors are logged. */
  readonly onNotice?: (notice: PostgresNotice) => void;
}

/** The resolved options, merged with the URL and the defaults. */
export interface Target {
  readonly user: User | undefined;
  readonly password: Password | undefined;
  readonly credentials: CredentialsSource | undefined;
  /** Set if `credentials` is not the application's own function: whether it calls one. */
  readonly mayNeedCaller?: boolean;
  readonly address: Address;
  /** Further hosts to try, if `address` is unreachable or does not match `sessionType`. */
  readonly others: readonly Address[];
  /** The required kind of server (`target_session_attrs`). */
  readonly sessionType: SessionType | undefined;
  /**
   * Set if the connection leads through Hyperdrive. A binding supplies `address` and the credentials at connect time.
   */
  readonly hyperdrive: HyperdriveTarget | undefined;
  readonly database: string | undefined;
  /** Whether `channel_binding=require` is set. `prefer`: bind if possible, and accept any login. */
  readonly bindsChannel: boolean | "prefer";
  /** The methods of a login that `require_auth` allows. Absent: all. */
  readonly authMethods?: readonly string[] | undefined;
  readonly prepare: boolean;
  readonly scalesToZero: boolean;
  readonly followAt: string | undefined;
  /** The startup parameters, except user and database. */
  readonly startup: Readonly<Record<string, string | number | boolean>>;
  /** @internal Is sent with each login, until the server refuses it. */
  readonly loginQuery?: LoginQuery | undefined;
  readonly types: NonNullable<PostgresOptions["types"]>;
  readonly timestamp: PostgresOptions["timestamp"];
  readonly temporal?: boolean | undefined;
  readonly transform: Transform | undefined;
  readonly onNotice: PostgresOptions["onNotice"];
  /** The options that shape values, as they were written. */
  readonly givenValues?: GivenValues;
}

/** @internal An extra query in the same request as the identity query, because not every pooler accepts two requests at once. */
export interface LoginQuery {
  readonly text: string;
  answered(answer: Answer | Failure, elapsedMs: number): void;
}

export const KINDS: Rules<PostgresOptions> = {
  url: "string",
  connectionString: "string",
  directUrl: "string",
  hyperdrive: "object",
  cached: "boolean",
  fresh: "object",
  host: "string",
  port: "number",
  database: "string",
  user: "string function",
  password: "string function",
  credentials: "function",
  // A boolean, which other clients accept, passes here so that `checkValues` can list the valid modes.
  tls: "string object boolean",
  tlsNegotiation: "string",
  prepare: "boolean",
  scalesToZero: "boolean",
  followAt: "string",
  // PostgreSQL stores `statement_timeout` as a signed 32-bit integer.
  statementTimeoutMs: { unit: "count", range: [0, 2_147_483_647] },
  applicationName: "string",
  keepAliveMs: { unit: "count", range: [0, 86_400_000] },
  types: "object",
  timestamp: "string",
  temporal: "boolean",
  transform: "string object",
  connection: "object",
  onNotice: "function",
};

const NOTHING: ConnectorProblem = {
  path: "",
  value: UNSET,
  allowed: "a URL, options, or a Hyperdrive binding in the Worker's configuration",
};

/** Resolves the options. Never throws: invalid options are listed in `problems`. */
export function readOptions(
  given: string | PostgresOptions,
): { readonly target: Target; readonly problems: readonly ConnectorProblem[] } {
  const problems: ConnectorProblem[] = given === undefined ? [NOTHING] : [];
  const options = readRawOptions<PostgresOptions>(
    given === undefined ? {} : given,
    KINDS,
    problems,
  );
  if (problems.length === 0) problems.push(...missingAddress(given, options));
  const isBound = options.hyperdrive !== undefined;
  const text = options.url ?? options.connectionString;
  const url = readUrl(
    text && withEscapedPassword(text),
    problems,
    // A binding provides the address and TLS.
    (conninfo) =>
      defaultsFor(conninfo, options).filter(({ name }) => !isBound || name === "options"),
  );
  const target = targetOf(options, url, problems);
  // A URL alone has been checked by now.
  if (typeof given !== "string") {
    checkValues(options, (path, value, allowed) => problems.push({ path, value, allowed }));
    problems.push(...timestampProblems(options.timestamp), ...temporalProblems(options.temporal));
  }
  if (target.hyperdrive !== undefined) warnOfCache(options);
  const isMissing = problems.some(({ path }) => path === "hyperdrive");
  problems.push(...bindingProblems(options, isMissing || target.hyperdrive !== undefined));
  return { target, problems };
}

/** The options for a connector that bypasses the pooler, or `undefined` without a `directUrl`. */
export function directOptions(given: string | PostgresOptions): PostgresOptions | undefined {
  if (typeof given !== "object" || typeof given?.directUrl !== "string") return undefined;
  const { directUrl: url, host: _h, port: _p, hyperdrive: _b, cached: _c, fresh: _f, ...rest } =
    given;
  const { connectionString: _s, ...others } = rest;
  return { ...others, url };
}

/** Reports `{ url: env.DATABASE_URL }` with an unset variable, which must not fall back to localhost. */
function missingAddress(
  given: string | PostgresOptions,
  { url, connectionString, hyperdrive, host }: PostgresOptions,
): readonly ConnectorProblem[] {
  if (typeof given === "string" || (url ?? connectionString ?? hyperdrive ?? host) !== undefined) {
    return [];
  }
  return (["url", "hyperdrive"] as const)
    .filter((path) => Object.hasOwn(given, path))
    .map((path) => ({
      path,
      value: path === "hyperdrive" ? UNBOUND : UNSET,
      allowed: "a value",
    }));
}

const UNBOUND = "undefined (is the binding in the Worker's configuration, for this environment?)";

/** Reports values that have the right type but are invalid. */
function checkValues(options: PostgresOptions, refuse: Refuse): void {
  const { host, tls, tlsNegotiation = "postgres", followAt, credentials } = options;
  if (host === "") refuse("host", "none", "a host name, IP address or socket directory");
  if (options.url !== undefined && options.connectionString !== undefined) {
    refuse("connectionString", "both", "url or connectionString");
  }
  if (tls !== undefined && typeof tls !== "object" && !isTlsMode(tls)) {
    const value = typeof tls === "string" ? "an unknown value" : JSON.stringify(tls);
    refuse("tls", value, `${TLS_MODES.join(", ")} or an object for tls.connect`);
  }
  if (tlsNegotiation !== "postgres" && tlsNegotiation !== "direct") {
    refuse("tlsNegotiation", "an unknown value", "postgres or direct");
  }
  if (followAt !== undefined && parseHostPort(followAt) === undefined) {
    refuse("followAt", "an invalid value", "host:port or [ipv6]:port");
  }
  for (const path of ["user", "password"] as const) {
    const isConflict = credentials !== undefined && options[path] !== undefined;
    if (isConflict) refuse(path, "one", "no value with credentials");
  }
  refuseNul(options, refuse);
}

/** In the startup message a NUL ends a value, and what follows would be read as another parameter. */
function refuseNul(options: PostgresOptions, refuse: Refuse): void {
  const { host, database, user, password, applicationName } = options;
  const connection = Object.entries(options.connection ?? {}).flat().map(String).join();
  const texts = { host, database, user, password, applicationName, connection };
  for (const [path, text] of Object.entries(texts)) {
    if (String(text).includes("\0")) refuse(path, "a NUL character", "plain text");
  }
}

function targetOf(
  options: PostgresOptions,
  url: UrlParts,
  problems: ConnectorProblem[],
): Target {
  const { keepAliveMs = url.keepAliveMs ?? 60_000 } = options;
  const planFor = tlsPlanner(options, url);
  const hosts = options.host === undefined ? url : { host: options.host };
  const port = String(options.port ?? url.port ?? "");
  const [address, ...others] = addressesOf({ ...hosts, port }, keepAliveMs, planFor, problems);
  const isHyperdrive = options.hyperdrive !== undefined ||
    [address, ...others].some(({ host }) => isHyperdriveHost(host));
  const isFollowed = !isHyperdrive && others.length === 0 && !address.host.startsWith("/");
  const hostPort = formatHostPort({ host: address.host, port: String(address.port) });
  const { hyperdrive: binding, cached = true, fresh } = options;
  return {
    address,
    others,
    // `target_session_attrs` does not apply if the option `host` selects one of the URL's hosts.
    sessionType: others.length === 0 && url.host?.includes(",") ? undefined : url.sessionType,
    hyperdrive: isHyperdrive ? { binding, cached, fresh } : undefined,
    database: options.database ?? url.dbname,
    user: options.user ?? url.user,
    password: options.password ?? url.password,
    credentials: options.credentials,
    bindsChannel: url.bindsChannel === true,
    authMethods: url.authMethods,
    prepare: options.prepare ?? url.prepare ?? true,
    scalesToZero: options.scalesToZero ?? isKnownToScaleToZero(hosts.host ?? ""),
    followAt: options.followAt ?? (isFollowed ? hostPort : undefined),
    startup: startupOf(options, url),
    types: options.types ?? {},
    timestamp: options.timestamp,
    temporal: options.temporal,
    transform: readTransform(options.transform, problems),
    onNotice: options.onNotice,
    givenValues: {
      types: options.types,
      transform: options.transform,
      timestamp: options.timestamp,
      temporal: options.temporal,
    },
  };
}

/** Returns the function that chooses the TLS settings for each host. */
function tlsPlanner(
  options: PostgresOptions,
  url: UrlParts,
): (host: string) => ReturnType<typeof planTls> {
  const { tls = url.tls } = options;
  const known = typeof tls === "object" || isTlsMode(tls) ? tls : undefined;
  const isDirect = (options.tlsNegotiation ?? url.tlsNegotiation) === "direct";
  return (host) =>
    planTls(
      known ?? (isHyperdriveHost(host) ? "disable" : undefined),
      host,
      isDirect,
      url.credentials,
    );
}

/** The settings of the startup message. The options take precedence over the URL. */
function startupOf(options: PostgresOptions, url: UrlParts): Target["startup"] {
  const { statementTimeoutMs } = options;
  return {
    application_name: options.applicationName ?? url.applicationName ?? "holdfast",
    ...(url.options === undefined ? {} : { options: url.options }),
    ...url.settings,
    ...(statementTimeoutMs === undefined ? {} : { statement_timeout: statementTimeoutMs }),
    ...options.connection,
  };
}
