/**
 * The connector's options, from the arguments of `postgres()`: the address, the login and the settings.
 *
 * @module
 */

import type { OptionProblem } from "../../../../mod.ts";
import { quietly } from "../../../../src/model/quietly.ts";
import { connectorOf, type PostgresConnector } from "../../../connectors/postgres/postgres.ts";
import type { Address } from "../../../shared/postgres/config/addresses.ts";
import type { Conninfo } from "../../../shared/postgres/config/conninfo.ts";
import { accountOf, readVariable } from "../../../shared/postgres/config/environment.ts";
import { isHyperdriveHost } from "../../../shared/postgres/config/hyperdrive.ts";
import type { PostgresOptions } from "../../../shared/postgres/config/options.ts";
import { readProtection } from "../../../shared/postgres/config/postgres-js-login.ts";
import { conflictingSettings } from "../../../shared/postgres/config/postgres-js-options.ts";
import { toMs } from "../../../shared/query-builders/session.ts";
import type { Options, ParsedOptions } from "./types.ts";

export interface Server {
  readonly options: PostgresOptions & { readonly url: string };
  /** What `sql.options` shows of it. */
  readonly shown: Pick<ParsedOptions, "host" | "port" | "user" | "pass" | "database" | "ssl">;
  /** Whether a server without TLS is accepted on any host. */
  readonly acceptsClear: boolean;
  /** Whether `channel_binding=prefer` was asked for. */
  readonly prefersBinding: boolean;
}

/** `given` has the options that the URL's parameters stand for, and `url` does not have those. */
export function readServer(given: Options, url: Conninfo, problems: OptionProblem[]): Server {
  const { ssl, tls, parameters, acceptsClear } = readProtection(given, url, problems);
  problems.push(...conflictingSettings(given.connection, url));
  const { host, port } = addressOf(given, url), login = loginOf(given, url);
  // What remains is for the connector: settings of the server, and libpq's parameters.
  const parts = new Map(parameters).set("host", host.join()).set("port", port.join());
  for (const name of ["user", "password", "dbname", "database"]) parts.delete(name);
  if (given.target_session_attrs) parts.set("target_session_attrs", given.target_session_attrs);
  const settings = {
    application_name: readVariable("PGAPPNAME") || "postgres.js",
    ...given.connection,
  };
  const options = {
    url: `postgres://?${new URLSearchParams([...parts]).toString()}`,
    user: login.user,
    password: login.pass ?? "",
    database: login.database,
    types: given.types ?? {},
    tls,
    prepare: Boolean(given.prepare),
    keepAliveMs: secondsToMs(given.keep_alive),
    connection: Object.fromEntries(
      Object.entries(settings).filter(([name, value]) => (value ?? "") !== "" && !url.has(name)),
    ),
    ...(given.onnotice as unknown) !== false &&
      { onNotice: given.onnotice as PostgresOptions["onNotice"] || logNotice },
    ...given.timestamp && { timestamp: given.timestamp },
    // postgres.js does nothing to bypass Hyperdrive's cache.
    ...host.some(isHyperdriveHost) && { cached: false },
  };
  return {
    options,
    shown: { host, port, ...login, ssl: ssl as Options["ssl"] },
    acceptsClear,
    prefersBinding: parameters.get("channel_binding") === "prefer",
  };
}

/** The server of `directUrl`. What that URL does not say of the login and of TLS is as at the pooler. */
export function readDirectServer(
  given: Options,
  url: Conninfo,
  { shown: { user, pass, database, ssl }, acceptsClear }: Server,
  problems: OptionProblem[],
): Server {
  const inherited = new Map([["user", user], ["dbname", database]]);
  if (typeof pass === "string") inherited.set("password", pass);
  if (typeof ssl === "string" && !acceptsClear) inherited.set("ssl", ssl);
  const { host: _h, hostname: _n, path: _s, port: _p, target_session_attrs: _t, ...others } = given;
  return readServer(others, new Map([...inherited, ...url]), problems);
}

export function connectorFor(server: Server, direct: Server | undefined): PostgresConnector {
  const adjusted = (address: Address): Address =>
    server.acceptsClear && server.options.tls === "prefer" && address.tls.on
      ? { ...address, tls: { ...address.tls, orClear: true } }
      : address;
  return connectorOf(server.options, (target) => ({
    ...target,
    address: adjusted(target.address),
    others: target.others.map(adjusted),
    bindsChannel: server.prefersBinding ? "prefer" : target.bindsChannel,
  }), direct && connectorFor(direct, undefined));
}

function addressOf(given: Options, url: Conninfo): Pick<ParsedOptions, "host" | "port"> {
  const [, folder, socketPort] = /^(.*)\/\.s\.PGSQL\.(\d+)$/.exec(given.path ?? "") ?? [];
  const hosts = folder || given.path || given.hostname || given.host || url.get("host") ||
    readVariable("PGHOST");
  const ports = String(socketPort || given.port || url.get("port") || "").split(",");
  const all = String(hosts || "localhost").split(",").map((one, at) => {
    const [, host = one, own] = /^([^:]+):(\d+)$/.exec(one) ?? [];
    return { host, port: Number(own || (ports[at] ?? ports[0]) || readVariable("PGPORT") || 5432) };
  });
  return { host: all.map(({ host }) => host), port: all.map(({ port }) => port) };
}

function loginOf(given: Options, url: Conninfo): Pick<ParsedOptions, "user" | "pass" | "database"> {
  const user = given.user || given.username || url.get("user") || "";
  // postgres.js sends the parameter `database` with the login, where it replaces the URL's path.
  const database = given.database || given.db || url.get("database") || url.get("dbname") || "";
  // Without a valid user, the first login fails and says why.
  const account = quietly(() => accountOf({ user, password: undefined }, database)) ??
    { user, database, password: "" };
  const pass = given.pass || given.password || url.get("password") || account.password;
  return { user: account.user, database: account.database, pass };
}

function logNotice(notice: object): void {
  // oxlint-disable-next-line no-console -- as postgres.js does
  console.log(notice);
}

export function secondsToMs(seconds: unknown): number {
  return toMs(Number(seconds) * 1000);
}
