/**
 * A connection string as people have it: a URL as libpq, postgres.js or pg read it, or libpq's keywords and values.
 * Nothing of it ever appears in a problem's text: a password may stand anywhere in one that does not parse.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../src/ports.ts";
import { readConninfo } from "./conninfo.ts";

/** What it says by libpq's keywords (`host`, `port`, `user`, `password`, `dbname`, `sslmode` …). Never an empty value. */
export type ConnectionString = ReadonlyMap<string, string>;

/** PostgreSQL's scheme and its short form; as JDBC, SQLAlchemy (`postgresql+asyncpg`) and Django (`postgis`) write it. */
const SCHEME = /^(?:jdbc:)?(?:postgres(?:ql)?|pg|postgis)(?:\+\w+)?:\/\//i;

/** Reads one and adds to `problems` what cannot be read; `example` is one that can. */
export function readConnectionString(
  text: string,
  example: string,
  problems: ConnectorProblem[],
): ConnectionString | undefined {
  // As the URL class has it: a value read from a file ends in a line's end.
  // deno-lint-ignore no-control-regex
  const given = text.replace(/^[\0- ]+|[\0- ]+$|[\t\r\n]/g, "");
  const refuse = (value: string, allowed: string): undefined => {
    problems.push({ path: "url", value, allowed });
  };
  if (SCHEME.test(given)) return readUrl(given.replace(SCHEME, ""), problems);
  if (/^(["'`]).*\1$/.test(given)) {
    return refuse("a text in quotation marks", "the same without them");
  }
  if (/^prisma(?:\+postgres)?:/i.test(given)) {
    return refuse("the address of Prisma's own proxy", "the database's own URL, postgres://…");
  }
  // Not even the scheme is shown: in `user:password@host` it is the user's name.
  if (/^[a-z][\w+.-]*:/i.test(given)) return refuse("a URL of another kind", example);
  const pairs = readConninfo(given);
  const isOne = ["host", "hostaddr", "dbname", "user"].some((name) => pairs?.has(name));
  return isOne ? pairs : refuse("a text that does not parse", example);
}

/** By hand: the URL class takes neither several hosts nor none before the path. */
function readUrl(text: string, problems: ConnectorProblem[]): ConnectionString | undefined {
  const [, authority = "", path = "", query = "", fragment = ""] =
    /^([^/?#]*)(?:\/([^?#]*))?(?:\?([^#]*))?(?:#(.*))?$/s.exec(text) ?? [];
  const parameters = [...new URLSearchParams(query)];
  const unescaped = unescapedIn(authority, path, query, fragment);
  if (unescaped !== undefined) {
    problems.push({
      // A question mark makes a parameter's name of a password's rest.
      path: unescaped === "?" ? "url?…" : "url",
      value: `an unescaped ${unescaped} in the user name or the password`,
      allowed: ESCAPES,
    });
    return undefined;
  }
  // The last one, as the URL class has it: a password may hold more of them.
  const at = authority.lastIndexOf("@");
  const [, user = "", password = ""] =
    /^([^:]*)(?::(.*))?$/s.exec(at < 0 ? "" : authority.slice(0, at)) ?? [];
  const places = authority.slice(at + 1).split(",").map(placeOf);
  if (!places.every((place) => place !== undefined)) {
    const allowed = `host:port, and an IPv6 address in brackets; ${ESCAPES}`;
    problems.push({ path: "url", value: "a host or a port that does not parse", allowed });
    return undefined;
  }
  const hasPort = places.some(({ port }) => port !== "");
  const said = [
    ["user", decoded(user, problems)],
    ["password", decoded(password, problems)],
    ["host", places.map(({ host }) => decoded(host, problems)).join(",")],
    ["port", hasPort ? places.map(({ port }) => port).join(",") : ""],
    ["dbname", decoded(path, problems)],
    ...parameters,
  ] as const;
  return new Map(said.filter(([, value]) => value !== ""));
}

/** What stands in the way of the `@` that ends a password. */
const ESCAPES = "%2F for /, %3F for ?, %23 for #, %40 for @ and %25 for % in names and passwords";

/**
 * Which sign of a password was taken for the end of the place. Whatever stands before such a sign would be connected
 * to, with a piece of the password.
 */
function unescapedIn(
  authority: string,
  path: string,
  query: string,
  fragment: string,
): "/" | "?" | "#" | undefined {
  if (fragment.includes("@")) return "#";
  if (/(?:^|&)[^=&]*@/.test(query)) return "?";
  const isNamed = authority.includes("@");
  if (isNamed ? /@.*\//s.test(path) : path.includes("@")) return "/";
  if (isNamed || !query.includes("@")) return undefined;
  // `user:secret?more=rest@host/database`; of a place, the port is a number.
  return /@[^&]*\//.test(query) || !/:\d*$|^[^:]*$/.test(authority) ? "?" : undefined;
}

interface Place {
  readonly host: string;
  readonly port: string;
}

function placeOf(text: string): Place | undefined {
  const [, address, host = address, port = ""] =
    /^(?:\[([0-9a-f:.%]*)\]|([^\s:[\]<>\\^|]*))(?::(\d{0,5}))?$/i.exec(text) ?? [];
  return host === undefined || Number(port) > 65_535 ? undefined : { host, port };
}

/** Without its escapes; what is broken is listed. */
function decoded(part: string, problems: ConnectorProblem[]): string {
  try {
    return decodeURIComponent(part);
  } catch {
    const allowed = "%25 where a percent sign is meant";
    problems.push({ path: "url", value: "a URL with a broken %-escape", allowed });
    return "";
  }
}
