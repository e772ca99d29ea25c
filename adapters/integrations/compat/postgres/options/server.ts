/**
 * The connector's options, from the arguments of `postgres()`: the address, the login and the settings.
 *
 * @module
 */

import type { OptionProblem } from "../../../../../mod.ts";
import { quietly } from "../../../../../src/model/quietly.ts";
import { connectorOf, type PostgresConnector } from "../../../../connectors/postgres/postgres.ts";
import type { Address } from "../../../../shared/postgres/config/addresses.ts";
import type { Conninfo } from "../../../../shared/postgres/config/conninfo.ts";
import { accountOf, readVariable } from "../../../../shared/postgres/config/environment.ts";
import { isHyperdriveHost } from "../../../../shared/postgres/config/hyperdrive.ts";
import type { PostgresOptions, Target, User } from "../../../../shared/postgres/config/options.ts";
import { readProtection } from "../../../../shared/postgres/config/postgres-js-login.ts";
import { conflictingSettings } from "../../../../shared/postgres/config/postgres-js-options.ts";
import { toMs } from "../../../../shared/query-builders/session.ts";
import { typesByOid } from "../values/named-types.ts";
import { type OpenSocket, ownSocket } from "./own-socket.ts";
import { passwordFilePath, passwordIn } from "./password-file.ts";
import type { Options, ParsedOptions } from "../types.ts";

type Login = Pick<ParsedOptions, "pass" | "database"> & { readonly user: User };

export interface Server {
  readonly options: PostgresOptions & { readonly url: string };
  /** What `sql.options` shows of it. */
  readonly shown: Login & Pick<ParsedOptions, "host" | "port" | "ssl">;
  /** Whether a server without TLS is accepted on any host. */
  readonly acceptsClear: boolean;
  /** Whether `channel_binding=prefer` was asked for. */
  readonly prefersBinding: boolean;
  /** The option `socket`, and the options that it is called with. */
  readonly socket: { readonly open: OpenSocket; readonly options: object } | undefined;
  /** Where a password may be, if none was given. */
  readonly passwordFile: string | undefined;
}

/** `given` has the options that the URL's parameters stand for, and `url` does not have those. */
export function readServer(given: Options, url: Conninfo, problems: OptionProblem[]): Server {
  const { ssl, tls, parameters, acceptsClear } = readProtection(given, url, problems);
  problems.push(...conflictingSettings(given.connection, url));
  const { host, port } = addressOf(given, url, problems), login = loginOf(given, url);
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
    ...login.database && { database: login.database },
    types: typesByOid(given.types),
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
  const shown = { host, port, ...login, ssl: ssl as Options["ssl"] };
  return {
    options,
    shown,
    socket: socketOf({ ...given, ...shown }, problems),
    passwordFile: login.pass ? undefined : passwordFilePath(),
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
  const inherited = new Map<string, string>();
  if (typeof user === "string") inherited.set("user", user);
  if (database) inherited.set("dbname", database);
  if (typeof pass === "string") inherited.set("password", pass);
  if (typeof ssl === "string" && !acceptsClear) inherited.set("ssl", ssl);
  const { host: _h, hostname: _n, path: _s, port: _p, target_session_attrs: _t, ...others } = given;
  return readServer(others, new Map([...inherited, ...url]), problems);
}

export function connectorFor(server: Server, direct: Server | undefined): PostgresConnector {
  const { socket } = server;
  const adjusted = (address: Address): Address => ({
    ...address,
    ...server.acceptsClear && server.options.tls === "prefer" && address.tls.on &&
      { tls: { ...address.tls, orClear: true } },
    ...socket &&
      { dial: () => ownSocket(() => socket.open(socket.options, address.host, address.port)) },
  });
  return connectorOf(server.options, (target) => ({
    ...target,
    ...credentialsOf(server, target),
    address: adjusted(target.address),
    others: target.others.map(adjusted),
    bindsChannel: server.prefersBinding ? "prefer" : target.bindsChannel,
  }), direct && connectorFor(direct, undefined));
}

/** The password file is read again for each login. */
function credentialsOf({ socket, passwordFile }: Server, target: Target): Partial<Target> {
  const { user = "", password = "", database, address, others } = target;
  const stored = (name: string): string | undefined =>
    passwordFile && passwordIn(passwordFile, [address, ...others], database ?? name, name);
  // Without `credentials`, connectors share what they know of an address. Two sockets for it may lead to different servers.
  const isNeeded = typeof user === "function"
    ? passwordFile !== undefined
    : socket !== undefined || stored(user) !== undefined;
  if (!isNeeded) return {};
  const credentials = async (): Promise<{ user: string; password: string }> => {
    const name = typeof user === "function" ? await user() : user;
    const given = typeof password === "function" ? await password() : password;
    return { user: name, password: stored(name) ?? given };
  };
  const mayNeedCaller = [user, password].some((one) => typeof one === "function");
  return { credentials, mayNeedCaller };
}

function socketOf(options: object, problems: OptionProblem[]): Server["socket"] {
  const open: unknown = Reflect.get(options, "socket");
  if (typeof open === "function") return { open: open as OpenSocket, options };
  const allowed = "a function that returns a connected stream";
  if (open) problems.push({ path: "socket", value: `a value of the type ${typeof open}`, allowed });
  return undefined;
}

function addressOf(
  given: Options,
  url: Conninfo,
  problems: OptionProblem[],
): Pick<ParsedOptions, "host" | "port"> {
  const [, folder, socketPort] = /^(.*)\/\.s\.PGSQL\.(\d+)$/.exec(given.path ?? "") ?? [];
  const hosts = String(
    folder || given.path || given.hostname || given.host || url.get("host") ||
      readVariable("PGHOST") || "localhost",
  ).split(",");
  const ofOption = String(socketPort || given.port || ""), ofUrl = url.get("port") ?? "";
  const usual = readVariable("PGPORT") ?? "", ports = ofOption || ofUrl;
  // The option `host` may pick one of the URL's hosts.
  const isPicked = !ofOption && ofUrl !== "" && hosts.join() !== url.get("host");
  const { length } = (ports || usual).split(",");
  if (length > 1 && length !== hosts.length && !isPicked) {
    const allowed = `one port, or one for each host (${hosts.length})`;
    problems.push({ path: ports ? "port" : "PGPORT", value: `${length} ports`, allowed });
  }
  const all = hosts.map((one, at) => {
    const [, name, address, own] = /^(?:([^:[]+)|\[(.*)\])(?::(\d+))?$/.exec(one) ?? [];
    const port = Number(own || itemOf(ports, at) || itemOf(usual, at) || 5432);
    return { host: name ?? address ?? one, port };
  });
  return { host: all.map(({ host }) => host), port: all.map(({ port }) => port) };
}

/** A single item is for every position. */
function itemOf(list: string, at: number): string | undefined {
  const items = list.split(",");
  return items[at] ?? items[0];
}

function loginOf(given: Options, url: Conninfo): Login {
  const user = given.user || given.username || url.get("user") || "";
  // postgres.js sends the parameter `database` with the login, where it replaces the URL's path.
  const database = given.database || given.db || url.get("database") || url.get("dbname") || "";
  const password = given.pass || given.password || url.get("password");
  // The default database is the user's, whose name a function gives only at the login.
  if (typeof user === "function") {
    const pass = password || readVariable("PGPASSWORD") || "";
    return { user, database: database || readVariable("PGDATABASE") || "", pass };
  }
  // Without a valid user, the first login fails and says why.
  const account = quietly(() => accountOf({ user, password: undefined }, database)) ??
    { user, database, password: "" };
  return { user: account.user, database: account.database, pass: password || account.password };
}

function logNotice(notice: object): void {
  // oxlint-disable-next-line no-console -- as postgres.js does
  console.log(notice);
}

export function secondsToMs(seconds: unknown): number {
  return toMs(Number(seconds) * 1000);
}
