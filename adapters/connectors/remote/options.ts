/**
 * The connector's options, and what is wrong with them.
 *
 * @module
 */

import type { Dialect } from "../../../src/model/statement.ts";
import type { ConnectorProblem } from "../../../src/ports.ts";
import { type OptionTypes, readRawOptions } from "../../postgres/config/raw-options.ts";
import { isLoopback } from "../../wire/loopback.ts";

/** How to send one request: the global `fetch`, or one of the caller's, such as that of a service binding. */
export type RemoteFetch = (url: string, init: RequestInit) => Promise<Response>;

/** How to reach another holdfast behind `holdfast/hono`. */
export interface RemoteOptions {
  /** Where its app is: `"https://db.example.com"`, or `"https://example.com/db"` if it is mounted there. */
  readonly url: string;
  /**
   * A token with the scope `read` or `write`, and `stats` for health checks. It is sent only over HTTPS or to this
   * machine.
   */
  readonly token: string;
  /**
   * The SQL dialect of the remote databases. Values are those of `holdfast/postgres`, or for MySQL of
   * `holdfast/planetscale`.
   * @default {"postgres"}
   */
  readonly dialect?: Dialect;
  /** @default the global one */
  readonly fetch?: RemoteFetch;
}

/** The options in the shape the connector works with. */
export interface Target {
  /** Without a slash at its end. */
  readonly base: string;
  readonly token: string;
  readonly dialect: Dialect;
  readonly fetch: RemoteFetch | undefined;
}

const KINDS: OptionTypes<RemoteOptions> = {
  url: "string",
  token: "string",
  dialect: "string",
  fetch: "function",
};

/** Reads options without ever throwing: what is wrong is listed. Nothing of the URL or the token is in it. */
export function readOptions(
  given: RemoteOptions,
): { readonly target: Target; readonly problems: readonly ConnectorProblem[] } {
  const problems: ConnectorProblem[] = [];
  const options = readRawOptions<RemoteOptions>(given, KINDS, problems);
  const { url, token = "", dialect = "postgres" } = options;
  const add = (path: string, value: string, allowed: string): void =>
    void problems.push({ path, value, allowed });
  if (url === undefined) {
    if (problems.length === 0) add("url", "missing", "where the other holdfast is");
  } else {
    const odd = oddityOf(url);
    if (odd !== undefined) add("url", odd, "a URL like https://db.example.com/db");
  }
  // What cannot be in a header `fetch` would refuse with it in its words.
  if (!/^[\x21-\x7e]+$/.test(token) && problems.length === 0) {
    const value = token === "" ? "none" : "a text with blanks or control characters";
    add("token", value, "a token of the other holdfast");
  }
  if (dialect !== "postgres" && dialect !== "mysql") {
    add("dialect", "another word", "postgres, mysql");
  }
  const base = (url ?? "").replace(/\/+$/, "");
  return { target: { base, token, dialect, fetch: options.fetch }, problems };
}

function oddityOf(text: string): string | undefined {
  if (!URL.canParse(text)) return "a text that does not parse";
  const { protocol, hostname, username, password, search, hash } = new URL(text);
  if (protocol !== "https:" && protocol !== "http:") return "a URL of another kind";
  if (username !== "" || password !== "") return "a URL with a user or a password in it";
  if (search !== "" || hash !== "") return "a URL with something after its path";
  // The token goes along with every request.
  return protocol === "http:" && !isLoopback(hostname)
    ? "a URL in the clear to another machine"
    : undefined;
}
