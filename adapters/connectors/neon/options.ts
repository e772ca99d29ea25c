/**
 * The Neon connector's options and their validation.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../src/ports/connector.ts";
import { readRawOptions } from "../../shared/postgres/config/raw-options.ts";
import { customTypes, settingOptions } from "../../shared/postgres/config/value-options.ts";
import { valueOption, type ValueOptionsByName } from "../../../src/ports/value-options.ts";
import { isLoopback } from "../../shared/web/loopback.ts";
import { NEON_HOST, PLANETSCALE_HOST } from "./hosts.ts";
import { readStartupOptions, type StartupOptions } from "./startup-options.ts";
import { type PgTypes, typesInUtc } from "../../shared/postgres/types/pg-values.ts";
import { temporalProblems } from "../../shared/postgres/types/temporal.ts";
import { timestampProblems } from "../../shared/postgres/types/timestamp-zone.ts";
import { readUrl } from "./url.ts";
import type { Rules } from "../../../src/ports/inspector.ts";
import type { Conninfo } from "../../shared/postgres/config/conninfo.ts";

/**
 * A password, or a function that returns one. The function is called for every statement or transaction, and must
 * finish within the connect timeout.
 */
export type Password = string | (() => string | Promise<string>);

/** A WebSocket constructor: the global `WebSocket`, or that of the package `ws`. */
export type WebSocketClass = new (url: string) => WebSocketLike;

/** The members of a WebSocket that the connector uses. */
export interface WebSocketLike {
  binaryType: string;
  addEventListener(type: string, listener: (event: object) => void): void;
  send(bytes: Uint8Array<ArrayBuffer>): void;
  close(): void;
}

/** A function that sends an HTTP request: the global `fetch`, or a replacement. */
export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/**
 * How to reach one Neon endpoint. These options override the URL. Give `types` and `timestamp` to all endpoints at
 * once, in the second argument of `connect`.
 */
export interface NeonOptions {
  /**
   * The connection string from Neon's console: `postgres://user:password@ep-name.region.aws.neon.tech/database`. The
   * query parameters `application_name` and `options` are supported. `sslmode` has no effect, because Neon is always
   * reached over verified TLS. An authority of your own in `sslrootcert` is refused.
   */
  readonly url: string;
  /** Overrides the password in the URL. */
  readonly password?: Password;
  /**
   * A JWT from a provider that Neon trusts, or a function that returns one and runs in the asynchronous context of
   * each call. Statements, scripts and batches are sent with the token. Transactions, `reserve()`, streams and `listen()`
   * are refused, because they would have the rights of the password.
   */
  readonly authToken?: Password;
  /**
   * The URL of the SQL-over-HTTP API. Required if the host is neither Neon's nor that of PlanetScale Postgres, for
   * which it is `https://<host>/sql`. If `authToken` is set, the default host begins with `apiauth.` instead of `api.`.
   * @default {"https://api.<the host without its first label>/sql"}
   */
  readonly sqlUrl?: string;
  /**
   * The WebSocket URL for transactions: `wss://`, or `ws://` to a local proxy. If this option is set,
   * `?address=host:port` is appended, as Neon's `wsproxy` requires. For a local host with an `http://` `sqlUrl`, the
   * default is `/v2` on that server.
   * @default {"wss://<host>/v2"}
   */
  readonly webSocketUrl?: string;
  /**
   * Whether the database scales to zero. If so, it gets no periodic health checks, and more time to respond. Set
   * `false` for a compute that never suspends.
   * @default {true}
   */
  readonly scalesToZero?: boolean;
  /** The `application_name` sent to the server. @default {"holdfast"} */
  readonly applicationName?: string;
  /** Sends the HTTP requests. @default the global `fetch` */
  readonly fetch?: Fetch;
  /**
   * The time zone in which a `Date` is both stored in and read from a `timestamp` or `date` column: UTC, or that of the
   * process.
   * @default a `timestamp` is in the zone of the server session, and a `date` is midnight in UTC; with `types`, `"local"`
   */
  readonly timestamp?: "utc" | "local";
  /** Reads dates as Temporal values, as in `holdfast/postgres`. It is refused beside `types`. @default {false} */
  readonly temporal?: boolean;
  /**
   * Parsers for column values, as in `@neondatabase/serverless`. Pass that package's `types`, or an object such as
   * `{ getTypeParser: (type) => type === 1186 ? String : types.getTypeParser(type) }`.
   * @default the same values as `@neondatabase/serverless` returns
   */
  readonly types?: {
    getTypeParser(type: number, format?: "text"): (text: string) => unknown;
  };
  /** The WebSocket constructor. On Node before 22, pass that of the package `ws`. @default the global `WebSocket` */
  readonly webSocket?: WebSocketClass;
}

/** The options merged with the URL and the defaults. */
export interface NeonTarget {
  readonly host: string;
  readonly port: number | undefined;
  readonly database: string;
  readonly user: string;
  readonly password: Password | undefined;
  /** With a token no WebSocket is opened: it would log in with the password, and have its rights. */
  readonly authToken: Password | undefined;
  readonly options: string | undefined;
  /** The session settings in the URL's `options`, which each HTTP request applies. `undefined` if there are none. */
  readonly startup: StartupOptions | undefined;
  readonly applicationName: string;
  /** Further parameters of a WebSocket's login, such as `statement_timeout`. */
  readonly loginSettings?: Readonly<Record<string, string>>;
  readonly sqlUrl: string;
  readonly webSocketUrl: string;
  readonly scalesToZero: boolean;
  readonly fetch: Fetch | undefined;
  readonly webSocket: WebSocketClass | undefined;
  readonly timestamp: NeonOptions["timestamp"];
  readonly temporal: boolean;
  readonly types: PgTypes | undefined;
  readonly valueOptions: () => ValueOptionsByName;
}

export const OPTION_TYPES: Rules<NeonOptions> = {
  url: "string",
  password: "string function",
  authToken: "string function",
  sqlUrl: "string",
  webSocketUrl: "string",
  scalesToZero: "boolean",
  applicationName: "string",
  fetch: "function",
  webSocket: "function",
  types: "object",
  timestamp: "string",
  temporal: "boolean",
};

/** Validates and resolves the options. Never throws: invalid options are returned in `problems`. */
export function readOptions(
  given: string | NeonOptions,
): { readonly target: NeonTarget; readonly problems: readonly ConnectorProblem[] } {
  const problems: ConnectorProblem[] = [];
  const options = readRawOptions<NeonOptions>(given, OPTION_TYPES, problems);
  if (options.url === undefined && problems.length === 0) {
    problems.push({ path: "url", value: "none", allowed: "the endpoint's connection string" });
  }
  problems.push(...timestampProblems(options.timestamp), ...temporalProblems(options.temporal));
  if (options.temporal && options.types) {
    const allowed = "no value beside types, whose parsers read every type";
    problems.push({ path: "temporal", value: "true", allowed });
  }
  if (options.types !== undefined && typeof options.types.getTypeParser !== "function") {
    const allowed = "`types` of @neondatabase/serverless, or an object with getTypeParser(type)";
    problems.push({ path: "types", value: "an object without getTypeParser", allowed });
  }
  const url = options.url === undefined ? undefined : readUrl(options.url, problems);
  return { target: targetOf(options, url ?? new Map(), problems), problems };
}

function targetOf(
  options: Partial<NeonOptions>,
  url: Conninfo,
  problems: ConnectorProblem[],
): NeonTarget {
  const host = url.get("host") ?? "";
  const user = url.get("user") ?? "";
  const port = url.has("port") ? Number(url.get("port")) : undefined;
  checkHostAndUser(host, user, options.sqlUrl, problems);
  const { authToken } = options, password = options.password ?? url.get("password");
  const base = {
    host,
    port,
    database: url.get("dbname") ?? user,
    user,
    password,
    authToken,
    options: url.get("options"),
    startup: startupOf(url.get("options"), problems),
    applicationName: options.applicationName ?? url.get("application_name") ?? "holdfast",
    scalesToZero: options.scalesToZero ?? true,
    fetch: options.fetch,
    webSocket: options.webSocket,
    // The parsers of Neon's driver read dates in the zone of the process.
    timestamp: options.timestamp ?? (options.types && "local"),
    temporal: options.temporal === true,
    types: options.timestamp === "utc" ? typesInUtc(options.types) : options.types,
    valueOptions: () => ({
      ...valueOptionsOf(options),
      ...settingOptions({ options: url.get("options") ?? "" }),
    }),
  };
  checkUrl("sqlUrl", options.sqlUrl, ["https:", "http:"], problems);
  checkUrl("webSocketUrl", options.webSocketUrl, ["wss:", "ws:"], problems);
  return {
    ...base,
    sqlUrl: options.sqlUrl ?? defaultSqlUrl(host, options),
    webSocketUrl: webSocketUrlOf(host, port, options),
  };
}

function valueOptionsOf({ types, timestamp, temporal }: Partial<NeonOptions>): ValueOptionsByName {
  const unset = valueOption(undefined);
  return {
    // The method of a class is no member of its instance.
    types: types
      ? customTypes("pg", { ...types, read: Reflect.get(types, "getTypeParser") })
      : unset,
    timestamp: timestamp || !types ? valueOption(timestamp) : { ...unset, effect: "local" },
    temporal: valueOption(temporal === true),
    transform: unset,
  };
}

function checkHostAndUser(
  host: string,
  user: string,
  sqlUrl: string | undefined,
  problems: ConnectorProblem[],
): void {
  const hasUrl = problems.length === 0 || host !== "";
  const missing = [
    ["host", host],
    ["user", user],
  ].flatMap(([part, value]) => hasUrl && value === "" ? [part] : []);
  if (missing.length > 0) {
    const allowed = "a URL with a host and a user";
    problems.push({ path: "url", value: `no ${missing.join(" and no ")}`, allowed });
  }
  const isPlanetScale = PLANETSCALE_HOST.test(host);
  // For any other host, the default would send the password to `api.<domain>`, which could belong to a third party.
  if (host !== "" && sqlUrl === undefined && !NEON_HOST.test(host) && !isPlanetScale) {
    const allowed =
      "a Neon (….neon.tech) or PlanetScale (….psdb.cloud) host. For another host, set sqlUrl";
    problems.push({ path: "url", value: "a host that is not Neon's", allowed });
  }
}

function defaultSqlUrl(host: string, { authToken }: Partial<NeonOptions>): string {
  if (PLANETSCALE_HOST.test(host)) return `https://${host}/sql`;
  return `https://${host.replace(/^[^.]+\./, authToken === undefined ? "api." : "apiauth.")}/sql`;
}

function webSocketUrlOf(
  host: string,
  port: number | undefined,
  options: Partial<NeonOptions>,
): string {
  const onHost = `wss://${host}/v2`;
  const {
    webSocketUrl = PLANETSCALE_HOST.test(host) ? onHost : localWebSocketUrl(host, options.sqlUrl),
  } = options;
  return webSocketUrl === undefined ? onHost : withAddress(webSocketUrl, `${host}:${port ?? 5432}`);
}

function startupOf(
  options: string | undefined,
  problems: ConnectorProblem[],
): StartupOptions | undefined {
  if (options === undefined) return undefined;
  const startup = readStartupOptions(options);
  if (startup === undefined) {
    const allowed = "settings (-c name=value) and arguments for Neon's proxy (endpoint=…)";
    problems.push({ path: "url?options", value: "an unknown argument", allowed });
    return undefined;
  }
  const { settings, terms } = startup;
  return settings.length === 0 && Object.keys(terms).length === 0 ? undefined : startup;
}

/**
 * Hosts that the internet does not route to: a name of one label, as of a Docker service; the reserved domains
 * (RFC 6761, RFC 6762, and ICANN's `.internal`); private addresses (RFC 1918, RFC 4193); and `localtest.me`, which
 * resolves to the loopback address and is used by Neon's guide to local development.
 */
const LOCAL_HOST =
  /^[\w-]+$|(^|\.)(local|internal|test|localtest\.me)$|^(10\.\d+|192\.168|172\.(1[6-9]|2\d|3[01]))\.\d+\.\d+$|^\[f[cd]\w\w:/;

function isLocal(host: string): boolean {
  return isLoopback(host) || LOCAL_HOST.test(host);
}

/** A local proxy serves both protocols on one port. */
function localWebSocketUrl(host: string, sqlUrl = ""): string | undefined {
  const server = /^http:\/\/([^/?]+)/.exec(sqlUrl)?.[1];
  return server !== undefined && isLocal(host) ? `ws://${server}/v2` : undefined;
}

function checkUrl(
  path: "sqlUrl" | "webSocketUrl",
  text: string | undefined,
  [secure, insecure]: readonly [string, string],
  problems: ConnectorProblem[],
): void {
  if (text === undefined) return;
  const allowed = `a ${secure}// URL, or ${insecure}// to this machine or a private network`;
  const refuse = (value: string): void => void problems.push({ path, value, allowed });
  if (!URL.canParse(text)) return refuse("a string that does not parse");
  const url = new URL(text);
  if (url.protocol === secure) return;
  if (url.protocol !== insecure) return refuse("an unsupported scheme");
  // Every request carries the password, so an unencrypted URL is allowed only for a local proxy.
  if (!isLocal(url.hostname)) refuse("an unencrypted URL to a public address");
}

function withAddress(text: string, address: string): string {
  if (!URL.canParse(text)) return text;
  const url = new URL(text);
  url.searchParams.set("address", address);
  // With a plain colon, as Neon's driver sends it.
  return url.href.replace(/%3A(?=\d+$)/, ":");
}
