/**
 * Checks the options of a pool or a `pg` client that was given a holdfast client. That client's connectors log in, so an
 * option of the login is refused unless they have it too.
 *
 * @module
 */

import type { Holdfast, Session } from "../../../../mod.ts";
import { UsageError } from "../../../../src/errors.ts";
import type { ServerAddress } from "../../../../src/ports/server-address.ts";
import { impliedSetting } from "../../../shared/postgres/config/other-drivers.ts";
import { isLoopback } from "../../../shared/postgres/config/tls.ts";
import { sessionOf } from "../../../shared/query-builders/session.ts";
import { type ClientConfig, copyConfig } from "./config.ts";
import { splitHost } from "./given-client.ts";

type Given = Readonly<Record<string, unknown>>;

/** Marks a tool's configuration in `withHoldfast(db)`, which replaces the tool's host and port. */
export const OF_A_TOOL: unique symbol = Symbol("holdfast.tool");

interface Rule {
  readonly names: readonly string[];
  /** Whether a connector with this address does what the option asks for. */
  readonly holds?: (value: unknown, server: ServerAddress, name: string) => boolean;
  readonly advice: string;
}

const HOST_AND_PORT: Rule = {
  names: ["host", "port"],
  holds: (value, { hosts }, name) =>
    hosts.map(splitHost).some(({ host, port }) =>
      name === "port" ? port === Number(value) : isSameHost(host, String(value))
    ),
  advice: "Remove it, or connect() a second client to that server",
};

/**
 * `application_name` is missing because it is only a label, which pg-boss adds by itself. `password` decides nothing
 * beside the same user.
 */
const RULES: readonly Rule[] = [
  {
    names: ["user", "database"],
    holds: (value, { user, database }, name) =>
      value === (name === "user" ? user : database || user),
    advice: "Remove it, or connect() a second client with that URL",
  },
  {
    names: [
      "options",
      "search_path",
      "statement_timeout",
      "lock_timeout",
      "idle_in_transaction_session_timeout",
    ],
    holds: (value, { options, startup }, name) =>
      String(value) === String(name === "options" ? options : Reflect.get(startup?.() ?? {}, name)),
    advice: "Move the settings to connect(url, { connection: { search_path, statement_timeout } })",
  },
  {
    names: ["ssl", "sslmode"],
    holds: (value, server) => tlsRank(value) <= tlsRank(tlsOf(server)),
    advice: "Move it to connect(): sslmode=verify-full in the URL, or the option tls",
  },
  {
    names: ["sslrootcert", "sslcert", "sslkey"],
    advice: "Name the file only in the URL of connect()",
  },
  {
    names: ["enableChannelBinding"],
    advice: "Write channel_binding=require in the URL of connect()",
  },
  {
    names: ["role", "settings"],
    advice:
      "Give it to db.withSession(work, { role, settings }), or pass db.session({ role, settings }) in place of db",
  },
  {
    names: ["holdfast", "requireTenant", "connection", "tls"],
    advice: "Move these options to connect()",
  },
  {
    names: ["stream", "replication"],
    advice: "Pass a configuration of pg in place of db",
  },
];

/** Throws a `UsageError` that names the options which would have no effect, without their values. */
export function refuseUnapplied(
  db: Holdfast | Session,
  options: object,
  className: "Pool" | "Client",
): void {
  const config = copyConfig<ClientConfig>(options);
  const given: Given = { ...config, ...partsOf(config.connectionString) };
  const { endpoints } = sessionOf(db)["~parts"].client;
  const servers = [...endpoints.values()].map(({ connector }) => connector.serverAddress);
  const isApplied = (rule: Rule, name: string): boolean => {
    const holds = (server?: ServerAddress) => server && rule.holds?.(given[name], server, name);
    return rule === HOST_AND_PORT ? servers.some(holds) : servers.every(holds);
  };
  const rules = OF_A_TOOL in options || isOfSequelize(given) ? RULES : [HOST_AND_PORT, ...RULES];
  const problems = rules.flatMap((rule) => {
    const names = rule.names.filter((name) => isAskedFor(given[name]) && !isApplied(rule, name));
    return names.length > 0 ? [`${names.join(", ")}. ${rule.advice}`] : [];
  });
  if (problems.length === 0) return;
  throw new UsageError(
    `A ${className} over a holdfast client uses that client's connections, so it cannot apply ${
      problems.join(". Nor can it apply ")
    }`,
  );
}

/** As in `pg`, an empty value is none. No TLS is never more than the connector has. */
function isAskedFor(value: unknown): boolean {
  return Boolean(value) && value !== "0" && value !== "disable";
}

/** Sequelize passes this address if the application has configured none. */
function isOfSequelize({ connectionString, host, port }: Given): boolean {
  return !connectionString && host === "localhost" && Number(port) === 5432;
}

/** The fields that a connection string replaces. The parser of `pg` would read the files that it names. */
function partsOf(connectionString: unknown): Given {
  if (typeof connectionString !== "string" || connectionString === "") return {};
  try {
    // A URL with a user must have a host, but a connection string need not.
    const url = new URL(connectionString.replace("@/", "@localhost/"));
    const parts = {
      host: url.hostname,
      port: url.port,
      user: url.username,
      database: url.pathname.slice(1),
    };
    const named = Object.entries(parts).filter(([, value]) => value !== "");
    return Object.fromEntries([
      ...named.map(([name, value]) => [name, decodeURIComponent(value)]),
      ...Array.from(url.searchParams, (pair) => impliedSetting(...pair) ?? pair),
    ]) as Given;
  } catch {
    throw new UsageError(
      "The connectionString beside a holdfast client is no URL. Remove it: the client has the address",
    );
  }
}

function isSameHost(one: string, other: string): boolean {
  const [a = "", b = ""] = [one, other].map((host) => host.replaceAll(/[[\]]/g, "").toLowerCase());
  return a === b || isLoopback(a) && isLoopback(b);
}

function tlsOf({ tls, hosts, urls = hosts }: ServerAddress): string {
  return tls ?? (urls.every((url) => /^(?:https|wss):/.test(url)) ? "verify-full" : "disable");
}

/** The modes have libpq's meaning, so that the URL of `connect()` passes. */
const TLS_RANKS: Readonly<Record<string, number>> = {
  false: 0,
  disable: 0,
  allow: 0,
  prefer: 0,
  require: 1,
  "no-verify": 1,
  "verify-ca": 2,
};
const VERIFIED = 3;

/** How much an `sslmode` or the option `ssl` demands. Certificates and other options of TLS cannot be compared. */
function tlsRank(ssl: unknown): number {
  if (typeof ssl === "string") return TLS_RANKS[ssl] ?? VERIFIED;
  const { rejectUnauthorized, require: _ofSequelize, ...others } = Object(ssl) as Given;
  // `pg` makes `key` non-enumerable, but a key comes with a `cert`.
  if (Object.values(others).some((value) => value !== undefined)) return Infinity;
  return tlsRank(rejectUnauthorized === false ? "require" : "verify-full");
}
