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
import { type OptionTypes, readRawOptions } from "./raw-options.ts";
import { bindingProblems, type HyperdriveBinding, type HyperdriveTarget } from "./hyperdrive.ts";
import { readPlace, writePlace } from "./primary-conninfo.ts";
import type { Address } from "../connection/socket.ts";
import { addressesOf } from "./addresses.ts";
import {
  credentialsProblems,
  type CredentialsSource,
  type Identity,
  type Password,
  type User,
} from "./credentials.ts";
import { warnOfCache } from "./cache-warning.ts";
import type { SessionType } from "../connector/several-hosts.ts";
import { isKnownToSleep } from "./scales-to-zero.ts";
import { isTlsMode, planTls, TLS_MODES, type TlsMode } from "./tls.ts";
import { readUrl, type UrlParts } from "./url.ts";

/** A notice of the server, for `onNotice`. */
export type PostgresNotice = ServerFields;

/** How to reach one PostgreSQL server. These options override the URL. */
export interface PostgresOptions {
  /**
   * `postgres://user:password@host:port/database`, or `host=… dbname=…`, with the parameters of libpq (docs/connectors.md
   * lists them) and settings of the server's, such as `search_path`. What other libraries put there has no effect,
   * nor have time limits on connecting: holdfast's own rules. `channel_binding=require` raises TLS to `verify-full`,
   * and binds SCRAM to the certificate where the server and the runtime can.
   */
  readonly url?: string;
  /**
   * The server's own URL, where `url` (or `hyperdrive`) leads through a pooler: a failover is carried out over it, whose
   * locks need a session of their own. Other options hold for both, but for `host`, `port` and `hyperdrive`.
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
   * A name, an IP or a Unix socket's folder. Of several with commas between, the first is taken that can be reached,
   * rather a primary; an endpoint for each is better: it has its own health, role and load. @default {"localhost"}
   */
  readonly host?: string;
  /** @default {5432} */
  readonly port?: number;
  /** @default the user's name */
  readonly database?: string;
  /** @default PGUSER or the system's user name, as postgres.js finds them */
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
  /** The server's own limit on a statement, in milliseconds; none unless given. */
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
export interface Target extends Identity {
  readonly address: Address;
  /** Where to go if nobody answers there, or not who is wanted. */
  readonly others: readonly Address[];
  /** Of which kind the one of several is to be. */
  readonly sessionType: SessionType | undefined;
  /** Where `address` and the credentials come from, if not from here. */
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

/** Reads options without ever throwing: what is wrong is listed. */
export function readOptions(
  given: string | PostgresOptions,
): { readonly target: Target; readonly problems: readonly ConnectorProblem[] } {
  const problems: ConnectorProblem[] = [];
  const options = readRawOptions<PostgresOptions>(given, KINDS, problems);
  if (problems.length === 0) problems.push(...missingPlace(given, options));
  warnOfCache(options);
  const url: UrlParts = options.url === undefined ? {} : readUrl(options.url, problems);
  return { target: targetOf(options, url, problems), problems };
}

/** The options of the same connector past the pooler; `undefined`: it has no address of its own. */
export function directOptions(given: string | PostgresOptions): PostgresOptions | undefined {
  if (typeof given !== "object" || typeof given?.directUrl !== "string") return undefined;
  const { directUrl: url, host: _h, port: _p, hyperdrive: _b, cached: _c, fresh: _f, ...rest } =
    given;
  return { ...rest, url };
}

/** `{ url: env.DATABASE_URL }` where nobody set it means no server on this machine. */
function missingPlace(
  given: string | PostgresOptions,
  { url, hyperdrive, host }: PostgresOptions,
): readonly ConnectorProblem[] {
  if (typeof given === "string" || (url ?? hyperdrive ?? host) !== undefined) return [];
  return (["url", "hyperdrive"] as const)
    .filter((path) => Object.hasOwn(given, path))
    .map((path) => ({ path, value: "undefined", allowed: "a value, or no such option" }));
}

function targetOf(
  options: PostgresOptions,
  url: UrlParts,
  problems: ConnectorProblem[],
): Target {
  const { keepAliveMs = url.keepAliveMs ?? 60_000, statementTimeoutMs, tls = url.tls } = options;
  const tlsNegotiation = options.tlsNegotiation ?? url.tlsNegotiation ?? "postgres";
  if (options.host === "") {
    problems.push({ path: "host", value: "none", allowed: "a name, an IP or a socket's folder" });
  }
  const known = typeof tls === "object" || isTlsMode(tls) ? tls : undefined;
  const isDirect = tlsNegotiation === "direct";
  const [address, ...others] = addressesOf(
    {
      host: options.host ?? url.host ?? "",
      port: String(options.port ?? url.port ?? ""),
      address: options.host === undefined ? url.address : undefined,
    },
    { keepAliveMs, tls: (host) => planTls(known, host, isDirect, url.credentials) },
    problems,
  );
  const wrong = [
    outside("keepAliveMs", keepAliveMs, [0, 86_400_000]),
    // The server keeps it in 32 bits.
    outside("statementTimeoutMs", statementTimeoutMs ?? 0, [0, 2_147_483_647]),
  ];
  problems.push(...wrong.filter((problem) => problem !== undefined));
  if (known === undefined && tls !== undefined) {
    const value = typeof tls === "string" ? "another word" : JSON.stringify(tls);
    const allowed = `${TLS_MODES.join(", ")} or an object for tls.connect`;
    problems.push({ path: "tls", value, allowed });
  }
  if (tlsNegotiation !== "postgres" && tlsNegotiation !== "direct") {
    problems.push({ path: "tlsNegotiation", value: "another word", allowed: "postgres, direct" });
  }
  if (options.followAt !== undefined && readPlace(options.followAt) === undefined) {
    problems.push({ path: "followAt", value: "another text", allowed: "host:port or [ipv6]:port" });
  }
  problems.push(...bindingProblems(options), ...credentialsProblems(options));
  const { hyperdrive: binding, cached = true, fresh } = options;
  return {
    address,
    others,
    sessionType: url.sessionType,
    hyperdrive: binding === undefined ? undefined : { binding, cached, fresh },
    database: options.database ?? url.database,
    user: options.user ?? url.user,
    password: options.password ?? url.password,
    credentials: options.credentials,
    bindsChannel: url.bindsChannel === true,
    prepare: options.prepare ?? url.prepare ?? true,
    scalesToZero: options.scalesToZero ?? isKnownToSleep(options.host ?? url.host ?? ""),
    followAt: options.followAt ?? (others.length === 0 ? followedAt(address, binding) : undefined),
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

function followedAt(
  { host, port }: Address,
  binding: HyperdriveBinding | undefined,
): string | undefined {
  if (binding !== undefined || host.startsWith("/")) return undefined;
  return writePlace({ host, port: String(port) });
}

function outside(
  path: string,
  value: number,
  [from, to]: readonly [number, number],
): ConnectorProblem | undefined {
  if (Number.isInteger(value) && value >= from && value <= to) return undefined;
  return { path, value: String(value), allowed: `a whole number from ${from} to ${to}` };
}
