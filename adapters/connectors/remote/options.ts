/**
 * The remote connector's options and their validation.
 *
 * @module
 */

import type { Dialect } from "../../../src/model/statement.ts";
import type { ConnectorProblem } from "../../../src/ports/connector.ts";
import { readRawOptions } from "../../shared/postgres/config/raw-options.ts";
import { timestampProblems } from "../../shared/postgres/types/timestamp-zone.ts";
import { isLoopback } from "../../shared/web/loopback.ts";
import type { Rules } from "../../../src/ports/inspector.ts";

/** A function that sends an HTTP request: the global `fetch`, or a replacement such as a service binding's. */
export type RemoteFetch = (url: string, init: RequestInit) => Promise<Response>;

/** How to reach a remote client's HTTP API (`holdfast/hono`). */
export interface RemoteOptions {
  /** The base URL of the HTTP API: `"https://db.example.com"`, or `"https://example.com/db"` if mounted at a path. */
  readonly url: string;
  /**
   * A token of the HTTP API. Statements need the scope `read` or `write`, and health checks need `stats`. The token is
   * sent only over HTTPS or to a loopback address.
   */
  readonly token: string;
  /**
   * The SQL dialect of the remote databases. Values are decoded as by `holdfast/postgres`, or for MySQL as by
   * `holdfast/planetscale`.
   * @default {"postgres"}
   */
  readonly dialect?: Dialect;
  /**
   * The time zone in which a `Date` is both stored in and read from a `timestamp` or `date` column: UTC, or that of the
   * process.
   * @default a `timestamp` is in the zone that the API's own client uses, and a `date` is midnight in UTC
   */
  readonly timestamp?: "utc" | "local";
  /** Sends the HTTP requests. @default the global `fetch` */
  readonly fetch?: RemoteFetch;
}

/** The options with defaults applied. */
export interface RemoteTarget {
  /** The base URL, without a trailing slash. */
  readonly base: string;
  readonly token: string;
  readonly dialect: Dialect;
  readonly timestamp: RemoteOptions["timestamp"];
  readonly fetch: RemoteFetch | undefined;
  /** Until then the HTTP API is taken for an older one, which refuses `typed` requests. */
  untypedUntil?: number;
}

const OPTION_TYPES: Rules<RemoteOptions> = {
  url: "string",
  token: "string",
  dialect: "string",
  timestamp: "string",
  fetch: "function",
};

/** Validates and resolves the options. Never throws: errors go into `problems`, which never quote the URL or token. */
export function readOptions(
  given: RemoteOptions,
): { readonly target: RemoteTarget; readonly problems: readonly ConnectorProblem[] } {
  const problems: ConnectorProblem[] = [];
  const options = readRawOptions<RemoteOptions>(given, OPTION_TYPES, problems);
  const { url, token = "", dialect = "postgres", timestamp } = options;
  const add = (path: string, value: string, allowed: string): void =>
    void problems.push({ path, value, allowed });
  if (url === undefined) {
    if (problems.length === 0) add("url", "none", "the URL of the HTTP API");
  } else {
    const problem = urlProblem(url);
    if (problem !== undefined) add("url", problem, "a URL like https://db.example.com/db");
  }
  // Checked here because `fetch` would quote an invalid header value, and thus the token, in its error.
  if (!/^[\x21-\x7e]+$/.test(token) && problems.length === 0) {
    const value = token === "" ? "none" : "a string with spaces or control characters";
    add("token", value, "a token of the HTTP API");
  }
  if (dialect !== "postgres" && dialect !== "mysql") {
    add("dialect", "an unknown value", "postgres or mysql");
  }
  problems.push(...timestampProblems(timestamp));
  if (dialect === "mysql" && timestamp !== undefined) {
    add("timestamp", "one", "no value with the dialect mysql");
  }
  const base = (url ?? "").replace(/\/+$/, "");
  return { target: { base, token, dialect, timestamp, fetch: options.fetch }, problems };
}

function urlProblem(text: string): string | undefined {
  if (!URL.canParse(text)) return "a string that does not parse";
  const { protocol, hostname, username, password, search, hash } = new URL(text);
  if (protocol !== "https:" && protocol !== "http:") return "an unsupported scheme";
  if (username !== "" || password !== "") return "a URL with a user or a password in it";
  if (search !== "" || hash !== "") return "a URL with a query or fragment";
  // Every request carries the token, so an unencrypted URL is allowed only for a loopback address.
  return protocol === "http:" && !isLoopback(hostname)
    ? "an unencrypted URL to another machine"
    : undefined;
}
