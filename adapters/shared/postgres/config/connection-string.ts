/**
 * Parses a connection string: a URL as libpq, postgres.js or pg accept it, or libpq's keyword/value form. Error
 * messages never quote the string, because a malformed one may have its password anywhere.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import { type Conninfo, readConninfo, readUri, splitUri } from "./conninfo.ts";
import { MAX_LENGTH, MAX_TYPOS } from "./limits.ts";
import { withLibpqNames } from "./other-drivers.ts";

/** PostgreSQL's URL schemes, including the forms of JDBC, SQLAlchemy (`postgresql+asyncpg`) and Django (`postgis`). */
const SCHEME = /^(?:jdbc:)?(?:postgres(?:ql)?|pg|postgis)(?:\+\w+)?:\/\//i;
/** A host, or an IPv6 address in brackets, and a port. */
const HOST_PORT = /^(?:\[[0-9a-f:.%]*\]|[^\s:[\]<>\\^|]*)(?::(\d{0,5}))?$/i;
/** Stray leading and trailing characters: white space, control characters, a byte order mark, a zero width space. */
const MARGIN =
  // oxlint-disable-next-line no-control-regex -- control characters are meant to match
  /^[\s\0-\x1f\x7f-\x9f\u200b]+|(?<![\s\0-\x1f\x7f-\x9f\u200b])[\s\0-\x1f\x7f-\x9f\u200b]+$/g;

/** The hint for a user name or password with characters that need percent-encoding. */
const ESCAPES = "%2F for /, %3F for ?, %23 for #, %40 for @ and %25 for % in names and passwords";

/** Common mistakes in a connection string, as `[pattern, description, remedy]`. */
const MISTAKES: readonly (readonly [RegExp, string, string?])[] = [
  [/^$/, "an empty string (is its environment variable set?)"],
  [/^(?:undefined|null)$/, "the word undefined or null (is its environment variable set?)"],
  [/^(?:\$\{?[\w.]+\}?|%\w+%)$/, "the name of a variable", "a URL. The variable was not expanded"],
  [/\0/, "a string with a NUL character", "a URL. Save the file as UTF-8, not UTF-16"],
  // The curly quotes are written as escapes, because a single non-Latin-1 character makes V8 store a bundle's source
  // with two bytes per character.
  [
    /^["'`\u2018\u201c\u201e].*["'`\u2019\u201d\u201c][,;]?$/s,
    "a string in quotation marks",
    "a URL. Remove them",
  ],
  [
    /^(?:\$\s*)?psql\s/,
    "a psql command",
    "only the URL, without quotation marks",
  ],
  [
    /^(?:export\s+|set\s+|\$env:)?[A-Z][A-Z\d_]*\s*=|^\w*_(?:url|URL)\s*[=:]/,
    "a line that sets a variable, such as DATABASE_URL=…",
    "only the URL, without quotation marks",
  ],
  [
    /^prisma(?:\+postgres)?:/i,
    "the address of Prisma's own proxy",
    "the database's own URL, postgres://…",
  ],
];

/**
 * Parses a connection string into libpq's keywords and values. For an invalid string, adds an entry to `problems` and
 * returns `undefined`. `example` is a valid string to show in that entry.
 */
export function readConnectionString(
  text: string,
  example: string,
  problems: ConnectorProblem[],
): Conninfo | undefined {
  const refuse: Refuse = (value, allowed = example, path = "url") => {
    problems.push({ path, value, allowed });
  };
  if (text.length > MAX_LENGTH) return refuse(`a string of more than ${MAX_LENGTH} characters`);
  const given = text.replace(MARGIN, "");
  // A text with a valid scheme is not checked against `MISTAKES`, unless it contains a NUL character.
  const isUrl = SCHEME.test(given) && !given.includes("\0");
  const mistake = isUrl ? undefined : MISTAKES.find(([pattern]) => pattern.test(given));
  if (mistake !== undefined) return refuse(mistake[1], mistake[2]);
  // Remove tabs and line breaks, as the URL class does: a long URL may have been wrapped.
  const url = given.replace(/[\t\r\n]/g, "");
  if (SCHEME.test(url)) return readUrl(url.replace(SCHEME, ""), refuse);
  // The error omits even the scheme, because in `user:password@host` the apparent scheme is the user name.
  if (/^[a-z][\w+.-]*:/i.test(given)) return refuse("an unsupported scheme");
  const pairs = readConninfo(given);
  const isConninfo = ["host", "hostaddr", "dbname", "user"].some((name) => pairs?.has(name));
  return isConninfo ? pairs : refuse("a string that does not parse");
}

type Refuse = (value: string, allowed?: string, path?: string) => undefined;

function readUrl(whole: string, refuse: Refuse): Conninfo | undefined {
  const [text = ""] = whole.split("#", 1);
  const { authority, path, query } = splitUri(text);
  const sign = whole.includes("@", text.length) ? "#" : unescapedIn(authority, path, query);
  if (sign !== undefined) {
    // An unescaped question mark turns the rest of the password into a parameter name.
    const where = sign === "?" ? "url?…" : "url";
    return refuse(`an unescaped ${sign} in the user name or the password`, ESCAPES, where);
  }
  const addresses = authority.slice(authority.lastIndexOf("@") + 1).split(",");
  if (
    !addresses.every((address) =>
      HOST_PORT.test(address) && Number(HOST_PORT.exec(address)?.[1] ?? 0) <= 65_535
    )
  ) {
    const allowed = `host:port, and an IPv6 address in brackets. Use ${ESCAPES}`;
    return refuse("a host or a port that does not parse", allowed);
  }
  if (text.includes("%00")) return refuse("a NUL character", "a URL without %00");
  // Turn `&amp;` back into `&`. Otherwise `&amp;search_path=…` would yield the unknown parameter `amp;search_path`,
  // which is ignored.
  const parameters = new URLSearchParams(query.replace(/&(?:amp;)+/gi, "&"));
  return readUri(text, withLibpqNames(parameters)) ??
    refuse("a URL with a broken %-escape", "%25 for %");
}

/**
 * Finds an unescaped character in the password that ended the authority early. The text before that character would
 * otherwise be used as the host, which leaks part of the password.
 */
function unescapedIn(authority: string, path: string, query: string): "/" | "?" | undefined {
  if (/(?:^|&)[^=&]*@/.test(query)) return "?";
  const isNamed = authority.includes("@");
  if (isNamed ? /^[^@]*@.*\//s.test(path) : path.includes("@")) return "/";
  if (isNamed || !query.includes("@")) return undefined;
  // Detect `user:secret?more=rest@host/database`. Its apparent authority, `user:secret`, cannot be `host:port`, because
  // a port is numeric.
  const isHostPort = /:\d*$|^[^:]*$/.test(authority);
  return !isHostPort || /(?:^|&)[^&@]*@[^&]*\//.test(query) ? "?" : undefined;
}

/**
 * Name prefixes of the settings that a session may change (`pg_settings.context`). A dot marks an extension's setting.
 */
const SETTING_PREFIX = new RegExp(
  `^(?:${
    [
      "array backend backslash bytea check commit constraint cpu createrole cursor deadlock debug effective",
      "enable escape extra file from geqo gin hash icu io jit join lc local log logical maintenance max_parallel md5 min_parallel",
      "parallel password_encryption plan_cache quote random recursive restrict row scram seq session standard stats",
      "synchronize synchronous tcp temp timezone trace track transaction transform vacuum wal work xml\\w+",
      "default_(?:statistics|table|tablespace|text|toast|transaction)",
    ].join("|").replaceAll(" ", "|")
  })(?:_|$)|\\.`,
  "i",
);

/** Settings matched by full name, because other libraries' parameters share their prefix. */
const SETTING_NAME =
  /^(?:(?:statement|lock|idle(?:_in_transaction)?_session)_timeout|search_path|role|datestyle|intervalstyle|client_(?:min_messages|connection_check_interval)|exit_on_error|event_triggers|lo_compat_privileges)$/i;

/** Parameters whose misspelling would weaken TLS, drop a timeout, or select other tables. */
const CRITICAL_PARAMETERS = [
  "sslmode",
  "sslrootcert",
  "sslcert",
  "sslnegotiation",
  "channel_binding",
  "search_path",
  "statement_timeout",
  "lock_timeout",
  "target_session_attrs",
  "password",
];

/**
 * Classifies a parameter that no connector handles. `setting`: a server setting, sent at login. `misspelt`: close to
 * the name of a critical parameter. `foreign`: another library's parameter, which is ignored.
 */
export function meaningOf(name: string): "setting" | "misspelt" | "foreign" {
  if (SETTING_PREFIX.test(name) || SETTING_NAME.test(name)) return "setting";
  // An unknown TLS parameter must not be ignored silently.
  const isMisspelt = /^(?:ssl|tls)/i.test(name) || resembledBy(name) !== undefined;
  return isMisspelt ? "misspelt" : "foreign";
}

/** The critical parameter whose name is close to `name`. */
function resembledBy(name: string): string | undefined {
  const plain = name.toLowerCase().replaceAll("-", "_");
  return CRITICAL_PARAMETERS.find((known) => distance(plain, known) <= MAX_TYPOS);
}

/** pgjdbc's TLS parameters that libpq does not have. Their names are public, and so no secret. */
const JDBC_TLS_PARAMETER =
  /^ssl(?:factory|factoryarg|hostnameverifier|passwordcallback|ResponseTimeout)$/;

/**
 * Describes a misspelt parameter of the connection string `text`. Its name is left out where it may be the rest of an
 * unescaped secret: after a parameter that holds one, or before an `@`. The parameter that it resembles is then named
 * instead.
 */
export function describeMisspelt(name: string, text = ""): string {
  const isSafe = /^[a-z_-]+$/i.test(name) && text.includes(name) &&
    !/(?:pas|word|pwd|token|secret|key)\w{0,9}\s*=/i.test(text.slice(0, text.lastIndexOf(name))) &&
    !text.includes("@", text.indexOf(name));
  if (isSafe || JDBC_TLS_PARAMETER.test(name)) return `a misspelt name ("${name}")`;
  const meant = resembledBy(name);
  return `a misspelt name (not shown${meant === undefined ? "" : `; did you mean "${meant}"?`})`;
}

/** The Levenshtein distance. A result above {@link MAX_TYPOS} may be inexact. */
function distance(a: string, b: string): number {
  if (Math.abs(a.length - b.length) > MAX_TYPOS) return Infinity;
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 0; i < a.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) {
      const change = (row[j] ?? 0) + (a[i] === b[j] ? 0 : 1);
      next.push(Math.min(change, (row[j + 1] ?? 0) + 1, (next[j] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}
