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
  if (SCHEME.test(text)) return readUri(text);
  const pairs = new Map<string, string>();
  const end = text.replace(/[ \t-\r]+$/, "").length;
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

/** By hand: the URL class takes neither several hosts nor a Unix socket's folder in place of one. */
function readUri(text: string): Conninfo | undefined {
  const [, credentials, hosts = "", database = "", query = ""] =
    /^[^:]+:\/\/(?:([^@/?]*)@)?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(text) ?? [];
  const places = hosts.split(",").map((host) => /^(\[[^\]]*\]|[^:]*)(?::(.*))?$/s.exec(host) ?? []);
  const [, user = "", password = ""] = /^([^:]*)(?::(.*))?$/s.exec(credentials ?? "") ?? [];
  const pairs: [string, string][] = [
    ["user", user],
    ["password", password],
    ["host", places.map(([, host = ""]) => host.replace(/^\[(.*)\]$/, "$1")).join(",")],
    [
      "port",
      places.some(([, , port]) => port) ? places.map(([, , port = ""]) => port).join(",") : "",
    ],
    ["dbname", database],
  ];
  for (const part of query === "" ? [] : query.split("&")) {
    const [, name = "", value = ""] = /^([^=]*)=(.*)$/s.exec(part) ?? [];
    // JDBC's word, which libpq understands as well.
    pairs.push(name === "ssl" && value === "true" ? ["sslmode", "require"] : [name, value]);
  }
  try {
    return new Map(
      pairs.filter(([, value]) => value !== "")
        .map(([name, value]) => [decodeURIComponent(name), decodeURIComponent(value)]),
    );
  } catch {
    return undefined;
  }
}
