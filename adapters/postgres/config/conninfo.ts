/**
 * libpq's connection strings, as `primary_conninfo` holds one: `host=db-1 port=5432 user='it\'s me'`, or a URI
 * (PostgreSQL manual, "Connection Strings"). Nothing of one ever appears in a message: a password may stand in it.
 *
 * @module
 */

/** Keywords and values in their order, each keyword once. */
export type Conninfo = ReadonlyMap<string, string>;

const SCHEME = /^postgres(?:ql)?:\/\//;
/** A name, and a value that is quoted, or ends with the next of C's spaces (JavaScript's `\s` knows more of them). */
const PAIR =
  /[ \t-\r]*([^ \t-\r=]+)[ \t-\r]*=[ \t-\r]*(?:'((?:[^'\\]|\\[^])*)'|((?:[^ \t-\r\\']|\\[^])(?:[^ \t-\r\\]|\\[^])*)?)(?=[ \t-\r]|$)/y;

/** Reads one; of a keyword that comes twice the later one counts. `undefined`: libpq would not take it either. */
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

/** Writes one that reads as the same. */
export function writeConninfo(pairs: Conninfo): string {
  return [...pairs].map(([name, value]) => `${name}=${quoted(value)}`).join(" ");
}

function quoted(value: string): string {
  return /^[\w.:/,-]+$/.test(value) ? value : `'${value.replace(/['\\]/g, "\\$&")}'`;
}

/** The parts of a URI behind its scheme. By hand: the URL class takes neither several hosts nor none before the path. */
export function splitUri(text: string): Record<"authority" | "path" | "query", string> {
  const [, authority = "", path = "", query = ""] =
    /^([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(text) ?? [];
  return { authority, path, query };
}

/** What a URI says before its `?`, and then its `parameters`. Never an empty value. `undefined`: a %-escape is broken. */
export function readUri(
  text: string,
  parameters: readonly (readonly [string, string])[],
): Conninfo | undefined {
  const { authority, path } = splitUri(text);
  // The last @, as the URL class has it: a password may hold more of them.
  const at = authority.lastIndexOf("@");
  const [, user, password] = /^([^:]*):?(.*)$/s.exec(authority.slice(0, Math.max(at, 0))) ?? [];
  const places = authority.slice(at + 1).split(",").map((one) =>
    /^(?:\[(.*)\]|([^:]*))(?::(.*))?$/s.exec(one) ?? []
  );
  const host = places.map(([, address, name = address]) => name).join(",");
  const port = places.some((place) => place[3]) ? places.map((place) => place[3]).join(",") : "";
  const pairs = Object.entries({ user, password, host, port, dbname: path })
    .map(([name, value = ""]) => [name, decoded(value)] as const);
  return conninfoOf([...pairs, ...parameters]);
}

/** To libpq, `#` and `+` are characters like any other. */
function readLibpqUri(text: string): Conninfo | undefined {
  const parameters = conninfoOf(
    splitUri(text).query.split("&").map((part) => {
      // JDBC's word, which libpq understands as well.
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
  try {
    return decodeURIComponent(part);
  } catch {
    return undefined;
  }
}
