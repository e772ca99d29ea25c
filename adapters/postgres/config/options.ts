/**
 * The connector's options, and what is wrong with them.
 *
 * @module
 */

import type { ConnectionOptions } from "node:tls";
import type { ConnectorProblem } from "../../../src/ports.ts";
import type { ServerFields } from "../protocol/error-fields.ts";
import { readTransform, type Transform, type TransformOption } from "../types/transform.ts";
import type { CustomType } from "../types/type-map.ts";
import { type OptionTypes, readRawOptions, UNSET } from "./raw-options.ts";
import {
  bindingProblems,
  type HyperdriveBinding,
  type HyperdriveTarget,
  isHyperdriveHost,
  warnOfCache,
  withEscapedPassword,
} from "./hyperdrive.ts";
import { readPlace, writePlace } from "./primary-conninfo.ts";
import { type Address, addressesOf, isKnownToSleep } from "./addresses.ts";
import { defaultsFor } from "./environment.ts";
import { isTlsMode, planTls, type Refuse, TLS_MODES, type TlsMode } from "./tls.ts";
import { readUrl, type SessionType, type UrlParts } from "./url.ts";

/** A password, or how to get one: asked anew for every connection, under the connect's deadline. */
export type Password = string | (() => string | Promise<string>);

/** A user's name, or how to get it: asked anew for every connection, before the password. */
export type User = string | (() => string | Promise<string>);

/** A user and the password that belongs to it; `username` is the same as `user`, as Vault and AWS write it. */
export type Credentials =
  | { readonly user: string; readonly password: string }
  | { readonly username: string; readonly password: string };

/** How to get both at once. */
export type CredentialsSource = () => Credentials | Promise<Credentials>;

/** A notice of the server, for `onNotice`. */
export type PostgresNotice = ServerFields;

/** How to reach one PostgreSQL server. These options override the URL, and both override `PGHOST` and libpq's other variables. */
export interface PostgresOptions {
  /**
   * `postgres://user:password@host:port/database`, or `host=… dbname=…`, with the parameters of libpq (docs/connectors.md
   * lists them) and settings of the server's, such as `search_path`. What other libraries put there has no effect,
   * nor have time limits on connecting: holdfast's own rules. `channel_binding=require` raises TLS to `verify-full`,
   * binds SCRAM to the certificate where the server and the runtime can, and sends no password in another way.
   */
  readonly url?: string;
  /** The same as `url`, under the name that `pg` has for it. */
  readonly connectionString?: string;
  /**
   * The server's own URL, where `url` (or `hyperdrive`) leads through a pooler: a failover and `db.listen()` use it, which
   * need a session of their own. Other options hold for both, but for `host`, `port` and `hyperdrive`.
   */
  readonly directUrl?: string;
  /**
   * A Hyperdrive binding, such as `env.HYPERDRIVE`: it says where to and with what password, in place of `url` and the
   * like. Read when connecting, so that it may be given at module scope.
   */
  readonly hyperdrive?: HyperdriveBinding;
  /**
   * Whether that Hyperdrive has its query cache on; the binding does not tell. **Say it**, or give `fresh`: with a cache
   * alone, reads that have to be fresh are sent in a form that Hyperdrive has not kept so far, which Cloudflare does not
   * promise; a warning says so once. Only reads that may be of an older state are left to the cache: those that go
   * elsewhere than to the primary and have no `maxLagMs`. @default {true}, as Hyperdrive's own
   */
  readonly cached?: boolean;
  /**
   * A second binding of the same database, whose cache is off (`--caching-disabled`): whatever must be fresh goes by it.
   * `hyperdrive` then answers the reads that may be old.
   */
  readonly fresh?: HyperdriveBinding;
  /**
   * A name, an IP or a Unix socket's folder. Of several with commas between, each has its own health checks and
   * role, and writes go to the one that is the primary. @default PGHOST, or "localhost"
   */
  readonly host?: string;
  /** @default 5432; PGPORT where no host is named */
  readonly port?: number;
  /** @default PGDATABASE, or the user's name */
  readonly database?: string;
  /** @default PGUSER or the system's user name */
  readonly user?: User;
  readonly password?: Password;
  /**
   * A user and its password from one answer, such as a lease of Vault's: called again for every connection, in place of
   * `user` and `password`, and stronger than what the URL says.
   */
  readonly credentials?: CredentialsSource;
  /**
   * One of libpq's words (see {@link TlsMode} for what each does) or options of Node's `tls.connect`,
   * which keep checking the certificate unless they say otherwise.
   * @default {"verify-full"} On loopback and Unix sockets: `"disable"`.
   */
  readonly tls?: TlsMode | ConnectionOptions;
  /** `direct` starts TLS without asking first and saves a round trip (PostgreSQL 17). @default {"postgres"} */
  readonly tlsNegotiation?: "postgres" | "direct";
  /** Keep statements prepared on their connection, also behind a pooler. @default {true} */
  readonly prepare?: boolean;
  /**
   * The database scales to zero: it gets no periodic health checks, which would keep it awake. @default whether the host is known for it: those of Neon, Vercel Postgres, Koyeb, Xata, Prisma Postgres
   * and Databricks Lakebase with autoscaling. Say it for others, such as Aurora Serverless with a minimum of 0
   */
  readonly scalesToZero?: boolean;
  /**
   * Where replicas reach this server, `host:port`, where that is not where the application does (a private
   * network): a failover points them there. @default {the host and port that it connects to; none by a Unix socket or Hyperdrive}
   */
  readonly followAt?: string;
  /** The server's own limit on a statement, in milliseconds; 0: none. @default that of the role or the database */
  readonly statementTimeoutMs?: number;
  /** @default {"holdfast"} */
  readonly applicationName?: string;
  /** Idle time before the first TCP keep-alive probe, in milliseconds; 0: none. @default {60000} (postgres.js) */
  readonly keepAliveMs?: number;
  /** Other ways to read and write types, in the shape of postgres.js, for example `{ bigint: postgres.BigInt }`. */
  readonly types?: Readonly<Record<string, CustomType>>;
  /** Changes the names of columns, values or rows: `"camel"`, or functions in the shape of postgres.js. */
  readonly transform?: TransformOption;
  /** Run-time settings sent at login, for example `{ search_path: "app" }`. */
  readonly connection?: Readonly<Record<string, string | number | boolean>>;
  /** Receives the server's notices, which are dropped otherwise. Its exceptions are ignored. */
  readonly onNotice?: (notice: PostgresNotice) => void;
}

/** The options in the shape the connector works with. */
export interface Target {
  readonly user: User | undefined;
  readonly password: Password | undefined;
  readonly credentials: CredentialsSource | undefined;
  readonly address: Address;
  /** Where to go if nobody answers there, or not who is wanted. */
  readonly others: readonly Address[];
  /** Of which kind the server is to be. */
  readonly sessionType: SessionType | undefined;
  /** Set behind Hyperdrive. With a binding, `address` and the credentials come from there. */
  readonly hyperdrive: HyperdriveTarget | undefined;
  readonly database: string | undefined;
  /** `channel_binding=require`. */
  readonly bindsChannel: boolean;
  readonly prepare: boolean;
  readonly scalesToZero: boolean;
  readonly followAt: string | undefined;
  /** Everything sent at login but user and database. */
  readonly startup: Readonly<Record<string, string | number | boolean>>;
  readonly types: NonNullable<PostgresOptions["types"]>;
  readonly transform: Transform | undefined;
  readonly onNotice: PostgresOptions["onNotice"];
}

const KINDS: OptionTypes<PostgresOptions> = {
  url: "string",
  connectionString: "string",
  directUrl: "string",
  hyperdrive: "object",
  cached: "boolean",
  fresh: "object",
  host: "string",
  port: "number",
  database: "string",
  user: ["string", "function"],
  password: ["string", "function"],
  credentials: "function",
  // A boolean, as other clients have it, is refused with the words that are there instead.
  tls: ["string", "object", "boolean"],
  tlsNegotiation: "string",
  prepare: "boolean",
  scalesToZero: "boolean",
  followAt: "string",
  statementTimeoutMs: "number",
  applicationName: "string",
  keepAliveMs: "number",
  types: "object",
  transform: ["string", "object"],
  connection: "object",
  onNotice: "function",
};

const NOTHING: ConnectorProblem = {
  path: "",
  value: UNSET,
  allowed: "a URL, options, or a Hyperdrive binding (is it in the Worker's configuration?)",
};

/** Reads options without ever throwing: what is wrong is listed. */
export function readOptions(
  given: string | PostgresOptions,
): { readonly target: Target; readonly problems: readonly ConnectorProblem[] } {
  const problems: ConnectorProblem[] = given === undefined ? [NOTHING] : [];
  const options = readRawOptions<PostgresOptions>(
    given === undefined ? {} : given,
    KINDS,
    problems,
  );
  if (problems.length === 0) problems.push(...missingPlace(given, options));
  const isBound = options.hyperdrive !== undefined;
  const text = options.url ?? options.connectionString;
  const url = readUrl(
    text && withEscapedPassword(text),
    problems,
    (said) => isBound ? [] : defaultsFor(said, options),
  );
  const target = targetOf(options, url, problems);
  checkValues(options, (path, value, allowed) => problems.push({ path, value, allowed }));
  if (target.hyperdrive !== undefined) warnOfCache(options);
  const isMissing = problems.some(({ path }) => path === "hyperdrive");
  problems.push(...bindingProblems(options, isMissing || target.hyperdrive !== undefined));
  return { target, problems };
}

/** The options of the same connector past the pooler; `undefined`: it has no address of its own. */
export function directOptions(given: string | PostgresOptions): PostgresOptions | undefined {
  if (typeof given !== "object" || typeof given?.directUrl !== "string") return undefined;
  const { directUrl: url, host: _h, port: _p, hyperdrive: _b, cached: _c, fresh: _f, ...rest } =
    given;
  const { connectionString: _s, ...others } = rest;
  return { ...others, url };
}

/** `{ url: env.DATABASE_URL }` where nobody set it means no server on this machine. */
function missingPlace(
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
      allowed: "a value, or no such option",
    }));
}

const UNBOUND = "undefined (is the binding in the Worker's configuration, for this environment?)";

/** Refuses what has the right type, and is wrong all the same. */
function checkValues(options: PostgresOptions, refuse: Refuse): void {
  const { host, tls, tlsNegotiation = "postgres", followAt, credentials } = options;
  if (host === "") refuse("host", "none", "a name, an IP or a socket's folder");
  if (options.url !== undefined && options.connectionString !== undefined) {
    refuse("connectionString", "given beside url", "one of the two");
  }
  // The server keeps its timeout in 32 bits.
  const limits = [["keepAliveMs", 86_400_000], ["statementTimeoutMs", 2_147_483_647]] as const;
  for (const [path, max] of limits) {
    const value = options[path] ?? 0;
    const isInside = Number.isInteger(value) && value >= 0 && value <= max;
    if (!isInside) refuse(path, String(value), `a whole number from 0 to ${max}`);
  }
  if (tls !== undefined && typeof tls !== "object" && !isTlsMode(tls)) {
    const value = typeof tls === "string" ? "another word" : JSON.stringify(tls);
    refuse("tls", value, `${TLS_MODES.join(", ")} or an object for tls.connect`);
  }
  if (tlsNegotiation !== "postgres" && tlsNegotiation !== "direct") {
    refuse("tlsNegotiation", "another word", "postgres, direct");
  }
  if (followAt !== undefined && readPlace(followAt) === undefined) {
    refuse("followAt", "another text", "host:port or [ipv6]:port");
  }
  for (const path of ["user", "password"] as const) {
    const isTwice = credentials !== undefined && options[path] !== undefined;
    if (isTwice) refuse(path, "given beside credentials", "nothing: credentials provides it");
  }
  // In the startup message a NUL ends a value, and what follows would be read as another parameter.
  const { database, user, password, applicationName } = options;
  const connection = Object.entries(options.connection ?? {}).flat().map(String).join();
  const texts = { host, database, user, password, applicationName, connection };
  for (const [path, text] of Object.entries(texts)) {
    if (String(text).includes("\0")) refuse(path, "a NUL character", "a text without one");
  }
}

function targetOf(
  options: PostgresOptions,
  url: UrlParts,
  problems: ConnectorProblem[],
): Target {
  const { keepAliveMs = url.keepAliveMs ?? 60_000, statementTimeoutMs, tls = url.tls } = options;
  const known = typeof tls === "object" || isTlsMode(tls) ? tls : undefined;
  const isDirect = (options.tlsNegotiation ?? url.tlsNegotiation) === "direct";
  const planFor = (host: string) =>
    planTls(
      known ?? (isHyperdriveHost(host) ? "disable" : undefined),
      host,
      isDirect,
      url.credentials,
    );
  const hosts = options.host === undefined ? url : { host: options.host };
  const port = String(options.port ?? url.port ?? "");
  const [address, ...others] = addressesOf({ ...hosts, port }, keepAliveMs, planFor, problems);
  const isHyperdrive = options.hyperdrive !== undefined ||
    [address, ...others].some(({ host }) => isHyperdriveHost(host));
  const isFollowed = !isHyperdrive && others.length === 0 && !address.host.startsWith("/");
  const place = writePlace({ host: address.host, port: String(address.port) });
  const { hyperdrive: binding, cached = true, fresh } = options;
  return {
    address,
    others,
    // Where `host` picks one of the URL's several, the choice is made.
    sessionType: others.length === 0 && url.host?.includes(",") ? undefined : url.sessionType,
    hyperdrive: isHyperdrive ? { binding, cached, fresh } : undefined,
    database: options.database ?? url.dbname,
    user: options.user ?? url.user,
    password: options.password ?? url.password,
    credentials: options.credentials,
    bindsChannel: url.bindsChannel === true,
    prepare: options.prepare ?? url.prepare ?? true,
    scalesToZero: options.scalesToZero ?? isKnownToSleep(hosts.host ?? ""),
    followAt: options.followAt ?? (isFollowed ? place : undefined),
    startup: {
      application_name: options.applicationName ?? url.applicationName ?? "holdfast",
      ...(url.options === undefined ? {} : { options: url.options }),
      ...url.settings,
      ...(statementTimeoutMs === undefined ? {} : { statement_timeout: statementTimeoutMs }),
      ...options.connection,
    },
    types: options.types ?? {},
    transform: readTransform(options.transform, problems),
    onNotice: options.onNotice,
  };
}
