/**
 * The connector's options and their validation.
 *
 * @module
 */

import { hasMethod } from "../../../src/model/values/parameter-rule.ts";
import type { ConnectorProblem } from "../../../src/ports/connector.ts";
import type { Format } from "../../shared/fetch/interpolate.ts";
import { parameterProblems } from "./url-parameters.ts";
import type { PlanetscaleCast } from "./values.ts";
import { kindOf, type Rules } from "../../../src/ports/inspector.ts";
import { readRawOptions } from "../../shared/postgres/config/raw-options.ts";

/** The subset of `fetch` that the connector uses. */
export type PlanetscaleFetch = (
  url: string,
  init: {
    readonly method: string;
    readonly headers: Record<string, string>;
    /** The JSON body. On Deno it is a stream, because Deno's `fetch` may resend a request with a string body. */
    readonly body: string | ReadableStream<Uint8Array>;
    readonly duplex?: "half";
    readonly keepalive?: boolean;
    readonly signal: AbortSignal;
    readonly redirect: "manual";
    readonly cache?: "no-store";
  },
) => Promise<{
  readonly ok: boolean;
  readonly status: number;
  readonly headers: { get(name: string): string | null };
  text(): Promise<string>;
}>;

/**
 * How to reach one PlanetScale branch, or one of its replicas. These options override the URL. Give `cast` to all
 * targets at once, in the second argument of `connect`.
 */
export interface PlanetscaleOptions {
  /**
   * `mysql://user:password@host/database` from PlanetScale's console, or `https://user:password@host`. The database is
   * ignored, because the password identifies the branch; `database@replica` sets `target`. A parameter that would decide
   * rights, values or the trusted authority is refused. `http://` connects without TLS, for a local simulator.
   */
  readonly url?: string | undefined;
  /** A host name with an optional port, such as `aws.connect.psdb.cloud`. The connector uses HTTPS. */
  readonly host?: string;
  /** The user name that PlanetScale issued with the password. */
  readonly username?: string;
  /** A password for the branch. */
  readonly password?: string;
  /**
   * `replica` starts each session with `use @replica`, which sends its statements to the branch's replicas. Not needed
   * with a password for replicas or for a read-only region.
   * @default {"primary"}
   */
  readonly target?: "primary" | "replica";
  /** @deprecated Has no effect: PlanetScale has ended Boost, its cache of reads. */
  readonly boost?: boolean;
  /** Replaces the global `fetch`. It must abort the request when `signal` fires. */
  readonly fetch?: PlanetscaleFetch;
  /** Replaces the default conversion of column values. It has the signature of `cast` in `@planetscale/database`. */
  readonly cast?: PlanetscaleCast;
}

/** A `Client` or `Connection` of `@planetscale/database` 1 or 2. Only its configuration is used, not its session. */
export interface PlanetscaleClient {
  /** Its `url`, `host`, `username`, `password`, `fetch`, `cast` and `format` apply. */
  readonly config: object;
  /** Never called. It distinguishes a client from an object of options. */
  readonly execute: (...args: never[]) => unknown;
}

/** The validated options. */
export interface PlanetscaleTarget {
  /** The base URL of the API: `https://host/psdb.v1alpha1.Database/`. */
  readonly base: string;
  readonly username: string;
  readonly authorization: string;
  readonly isReplica: boolean;
  /** The statements that run at the start of each session. */
  readonly setup: readonly string[];
  readonly fetch: PlanetscaleFetch | undefined;
  readonly cast: PlanetscaleCast | undefined;
  readonly format: Format | undefined;
}

export const OPTION_TYPES: Rules<PlanetscaleOptions> = {
  url: "string",
  host: "string",
  username: "string",
  password: "string",
  target: "string",
  boost: "boolean",
  fetch: "function",
  cast: "function",
};

const URL_ALLOWED = "a URL like mysql://user:password@aws.connect.psdb.cloud/shop";

/** Validates the options. Invalid options are returned as `problems` instead of being thrown. */
export function readOptions(
  given: string | PlanetscaleOptions | PlanetscaleClient,
): { readonly target: PlanetscaleTarget; readonly problems: readonly ConnectorProblem[] } {
  const problems: ConnectorProblem[] = [];
  const input = isClient(given) ? optionsOfClient(given.config) : given;
  const options = readRawOptions<PlanetscaleOptions>(input, OPTION_TYPES, problems);
  const url = options.url === undefined ? {} : readUrl(options.url, problems);
  const { username = url.username ?? "", password = url.password ?? "" } = options;
  // A client works without credentials where a proxy or its `fetch` adds them.
  if (problems.length === 0 && !isClient(given)) {
    const missing = { username, password };
    for (const [path, value] of Object.entries(missing)) {
      if (value === "") {
        problems.push({ path, value: "none", allowed: "a string, here or in the URL" });
      }
    }
  }
  if (username.includes(":")) {
    problems.push({
      path: "username",
      value: "one",
      allowed: "no colon",
    });
  }
  const { target = url.target ?? "primary" } = options;
  if (target !== "primary" && target !== "replica") {
    problems.push({ path: "target", value: "an unknown value", allowed: "primary or replica" });
  }
  return {
    target: {
      base: baseOf(options, url, problems),
      username,
      authorization: `Basic ${base64(`${username}:${password}`)}`,
      isReplica: target === "replica",
      setup: target === "replica" ? ["use @replica"] : [],
      fetch: options.fetch,
      cast: options.cast,
      format: isClient(given)
        ? (given.config as { format?: Format }).format || undefined
        : undefined,
    },
    problems,
  };
}

function isClient(given: unknown): given is PlanetscaleClient {
  return hasMethod(given, "execute") && "config" in given && kindOf(given.config) === "an object";
}

/**
 * In `@planetscale/database` the URL overrides the other fields, into which a `Connection` writes the host without its
 * port. Every scheme but `http:` means HTTPS there, and the path and the query mean nothing.
 */
function optionsOfClient(config: object): PlanetscaleOptions {
  const { url, host, username, password, fetch, cast } = config as Required<PlanetscaleOptions>;
  const address = url
    ? {
      url: String(url).replace(/^(?!http:)[\w+.-]+:/i, "https:").replace(
        /(?<=\/\/[^/?]*)[/?][^]*/,
        "",
      ),
    }
    : { host, username, password };
  return { ...address, fetch: fetch || undefined, cast: cast || undefined };
}

interface UrlParts {
  readonly base?: string;
  readonly username?: string;
  readonly password?: string;
  /** Vitess's tablet type, after an `@` in the database's name. */
  readonly target?: string | undefined;
}

/** Parses the URL. `problems` never quotes the URL, because the password can be anywhere in a malformed URL. */
function readUrl(text: string, problems: ConnectorProblem[]): UrlParts {
  let url: URL;
  try {
    url = new URL(text);
  } catch {
    problems.push({ path: "url", value: "a string that does not parse", allowed: URL_ALLOWED });
    return {};
  }
  if (!["mysql:", "https:", "http:"].includes(url.protocol) || url.host === "") {
    problems.push({ path: "url", value: "an unsupported scheme", allowed: URL_ALLOWED });
    return {};
  }
  problems.push(...parameterProblems(url));
  return {
    target: /(?:@|%40)(\w+)$/.exec(url.pathname)?.[1],
    base: `${url.protocol === "http:" ? "http" : "https"}://${url.host}`,
    username: decoded(url.username, problems),
    password: decoded(url.password, problems),
  };
}

function decoded(text: string, problems: ConnectorProblem[]): string {
  try {
    return decodeURIComponent(text);
  } catch {
    problems.push({
      path: "url",
      value: "an invalid %-escape",
      allowed: "%25 for %",
    });
    return "";
  }
}

function baseOf(
  { host, url: given }: PlanetscaleOptions,
  url: UrlParts,
  problems: ConnectorProblem[],
): string {
  const origin = host === undefined ? url.base : originOf(host);
  if (origin === undefined && (host !== undefined || given === undefined)) {
    const value = host === undefined ? "none" : "an invalid value";
    problems.push({ path: "host", value, allowed: "a name like aws.connect.psdb.cloud, or a URL" });
  }
  return `${origin ?? "https://invalid"}/psdb.v1alpha1.Database/`;
}

/** The HTTPS origin of a host. `undefined` if `host` has a scheme, path or user, which could disguise the address. */
function originOf(host: string): string | undefined {
  try {
    const url = new URL(`https://${host}`);
    const isBareHost = url.pathname === "/" && url.username === "" && url.search === "" &&
      url.hash === "";
    return isBareHost && !/[/@?#\s]/.test(host) ? url.origin : undefined;
  } catch {
    return undefined;
  }
}

/** Encodes the text as UTF-8 first (RFC 7617), because `btoa` accepts only Latin-1 characters. */
function base64(text: string): string {
  return btoa(
    Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(""),
  );
}
