/**
 * libpq connection strings, as in `primary_conninfo`: `host=db-1 port=5432 user='it\'s me'`, or a URI (PostgreSQL
 * manual, "Connection Strings"). Error messages never quote them, because they may contain a password.
 *
 * @module
 */

import { quietly } from "../../../../src/model/quietly.ts";

/** Keywords and values in their order, each keyword once. */
export type Conninfo = ReadonlyMap<string, string>;

const SCHEME = /^postgres(?:ql)?:\/\//;
/** Matches one `keyword=value`. An unquoted value ends at ASCII white space (`\s` would match Unicode spaces too). */
const PAIR =
  /[ \t-\r]*([^ \t-\r=]+)[ \t-\r]*=[ \t-\r]*(?:'((?:[^'\\]|\\[^])*)'|((?:[^ \t-\r\\']|\\[^])(?:[^ \t-\r\\]|\\[^])*)?)(?=[ \t-\r]|$)/y;

/** Parses a connection string; the last of repeated keywords wins. Returns `undefined` if libpq would reject it. */
export function readConninfo(text: string): Conninfo | undefined {
  if (SCHEME.test(text)) return readLibpqUri(text.replace(SCHEME, ""));
  const pairs = new Map<string, string>();
  const end = text.search(/(?<![ \t-\r])[ \t-\r]*$/);
  PAIR.lastIndex = 0;
  while (PAIR.lastIndex < end) {
    const [, name, quoted, bare = ""] = PAIR.exec(text) ?? [];
    if (name === undefined) return undefined;
    pairs.set(name, (quoted ?? bare).replace(/\\([^])/g, "$1"));
  }
  return pairs;
}

/** Formats a connection string: the inverse of {@link readConninfo}. */
export function writeConninfo(pairs: Conninfo): string {
  return [...pairs].map(([name, value]) => `${name}=${quoted(value)}`).join(" ");
}

function quoted(value: string): string {
  return /^[\w.:/,-]+$/.test(value) ? value : `'${value.replace(/['\\]/g, "\\$&")}'`;
}

/** Splits a URI without its scheme. The URL class is not used, because it rejects host lists and an empty host. */
export function splitUri(text: string): Record<"authority" | "path" | "query", string> {
  const [, authority = "", path = "", query = ""] =
    /^([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(text) ?? [];
  return { authority, path, query };
}

/** Parses a URI up to its `?` and adds `parameters`, omitting empty values. Returns `undefined` for a bad %-escape. */
export function readUri(
  text: string,
  parameters: readonly (readonly [string, string])[],
): Conninfo | undefined {
  const { authority, path } = splitUri(text);
  // Split at the last @, as the URL class does: the password may contain others.
  const at = authority.lastIndexOf("@");
  const [, user, password] = /^([^:]*):?(.*)$/s.exec(authority.slice(0, Math.max(at, 0))) ?? [];
  const hosts = authority.slice(at + 1).split(",").map((one) =>
    /^(?:\[(.*)\]|([^:]*))(?::(.*))?$/s.exec(one) ?? []
  );
  const host = hosts.map(([, address, name = address]) => name).join(",");
  const port = hosts.some((match) => match[3]) ? hosts.map((match) => match[3]).join(",") : "";
  const pairs = Object.entries({ user, password, host, port, dbname: path })
    .map(([name, value = ""]) => [name, decoded(value)] as const);
  return conninfoOf([...pairs, ...parameters]);
}

/** Parses a URI without its scheme, as libpq does: `#` begins no fragment, and `+` is not a space. */
function readLibpqUri(text: string): Conninfo | undefined {
  const parameters = conninfoOf(
    splitUri(text).query.split("&").map((part) => {
      // JDBC's spelling, which libpq accepts too.
      const [name = "", ...rest] = (part === "ssl=true" ? "sslmode=require" : part).split("=");
      return [name, decoded(rest.join("="))];
    }),
  );
  return parameters && readUri(text, [...parameters]);
}

function conninfoOf(pairs: (readonly [string, string | undefined])[]): Conninfo | undefined {
  if (pairs.some(([, value]) => value === undefined)) return undefined;
  return new Map(pairs.filter((pair): pair is [string, string] => pair[1] !== ""));
}

function decoded(part: string): string | undefined {
  return quietly(() => decodeURIComponent(part));
}
