/**
 * `postgres()`: creates the connector from a connection string, a Hyperdrive binding or options.
 *
 * @module
 */

import { connectByTwoBindings } from "./connector/two-bindings.ts";
import type { Connector, ConnectorProblem } from "../../../src/ports/connector.ts";
import { valueOptionsOf } from "../../shared/postgres/config/value-options.ts";
import type { ServerAddress } from "../../../src/ports/server-address.ts";
import {
  addressOfBinding,
  type HyperdriveBinding,
  isBinding,
} from "../../shared/postgres/config/hyperdrive.ts";
import {
  directOptions,
  type PostgresOptions,
  readOptions,
  type Target,
} from "../../shared/postgres/config/options.ts";
import { formatHostPort } from "../../shared/postgres/config/primary-conninfo.ts";
import { refuseToConnect } from "../../shared/postgres/config/raw-options.ts";
import { isLoopback, weakestMode } from "../../shared/postgres/config/tls.ts";
import { forgetServers } from "./connector/known-servers.ts";
import { Logins } from "./connector/logins.ts";
import { type Connect, opener } from "./connector/open.ts";
import { atBinding } from "../../shared/postgres/config/at-binding.ts";
import { MAX_PARAMS } from "./connection/limits.ts";
import { toHosts } from "../../shared/postgres/connecting/several-hosts.ts";
import { parseStoredRows } from "../../shared/postgres/types/stored-rows.ts";
import { columnOfKeyIn } from "../../shared/postgres/types/transform.ts";

/** A connector to one PostgreSQL server. */
export interface PostgresConnector extends Connector {
  readonly name: "postgres";
  readonly dialect: "postgres";
  readonly transport: "socket";
  readonly transactions: true;
  readonly problems: readonly ConnectorProblem[];
  readonly scalesToZero: boolean;
  renew(): PostgresConnector;
}

/**
 * Creates a connector. It opens no connection and never throws: invalid options are listed in `problems`, and creating
 * a client with the connector throws an `OptionError` for them.
 */
export function postgres(
  url: string | URL | HyperdriveBinding,
  options: PostgresOptions,
): PostgresConnector;
/** Creates a connector from a single argument: a connection string, a Hyperdrive binding or options. */
export function postgres(options: string | URL | PostgresOptions): PostgresConnector;
export function postgres(given: string | URL | PostgresOptions, more?: unknown): PostgresConnector {
  // A second argument that is not an object is ignored, because `urls.map(postgres)` passes an index.
  const options = merged(
    given instanceof URL ? given.href : given,
    typeof more === "object" ? { ...more } : undefined,
  );
  const beside = directOptions(options);
  return connectorOf(options, (target) => target, beside && postgres(beside));
}

/** As `postgres()`. With `adjust` a drop-in sets what its driver does otherwise, and the options cannot say. */
export function connectorOf(
  options: string | PostgresOptions,
  adjust: (target: Target) => Target,
  direct: PostgresConnector | undefined,
): PostgresConnector {
  const { target: resolved, problems } = readOptions(options), target = adjust(resolved);
  const logins = new Logins(), open = (): Connect => connectTo(target, logins);
  if (direct === undefined) return connectorTo(target, problems, open);
  const wrong = direct.problems.filter(({ path }) => path.startsWith("url"));
  const all = [
    ...problems,
    ...wrong.map((one) => ({ ...one, path: `directU${one.path.slice(1)}` })),
  ];
  return connectorTo(target, all, open, direct);
}

/** Merges the two arguments of `postgres()`. */
function merged(
  first: string | PostgresOptions,
  more: PostgresOptions | undefined,
): string | PostgresOptions {
  // The Hyperdrive options `cached` and `fresh` show that an undefined first argument was meant to be a binding.
  const isUnbound = first === undefined && (more?.cached ?? more?.fresh) !== undefined;
  if (isUnbound || isBinding(first)) return { ...more, hyperdrive: first };
  if (more === undefined) return first;
  if (typeof first !== "object") return { ...more, url: first };
  return first === null || first instanceof Promise ? first : { ...more, ...first };
}

/** Creates the connector of resolved options. */
export function connectorTo(
  target: Target,
  problems: readonly ConnectorProblem[],
  open: () => Connect,
  direct?: PostgresConnector,
): PostgresConnector {
  const followAt = direct?.followAt ?? target.followAt;
  return {
    name: "postgres",
    dialect: "postgres",
    transport: "socket",
    streams: true,
    transactions: true,
    places: true,
    staleReads: target.hyperdrive?.cached === true ? "cache" : undefined,
    appliesSettings: true,
    types: target.types,
    parseRows: (stored, options) => parseStoredRows(target, stored, options),
    valueOptions: () => valueOptionsOf(target.givenValues ?? {}, target.startup),
    columnOfKey: columnOfKeyIn(target.givenValues?.transform),
    // Behind Hyperdrive a transaction is not sent in one write: how Hyperdrive would pool and cache it is unknown.
    runsSteps: target.hyperdrive === undefined,
    mayNeedCaller: target.mayNeedCaller ??
      [target.user, target.password, target.credentials].some((one) => typeof one === "function"),
    maxParams: MAX_PARAMS,
    problems,
    scalesToZero: target.scalesToZero,
    serverAddress: serverAddressOf(target),
    isRemote: target.hyperdrive !== undefined ||
      [target.address, ...target.others].some(({ host }) => !isLoopback(host)),
    ...(followAt === undefined ? {} : { followAt }),
    ...(direct ? { direct } : {}),
    // The new connector starts without pending cancels, lag measurements or cached types. Only the pauses after refused logins are kept.
    renew: () => {
      forgetServers(target);
      return connectorTo(target, problems, open, direct?.renew());
    },
    connect: problems.length > 0 ? refuseToConnect("postgres", problems) : open(),
  };
}

function serverAddressOf(target: Target): ServerAddress | undefined {
  if (target.hyperdrive !== undefined) return addressOfBinding(target.hyperdrive.binding);
  const { address, others, database, user, startup, sessionType } = target;
  return {
    hosts: [address, ...others].map(({ host, port }) => `${host}:${port}`),
    database,
    user: typeof user === "string" ? user : undefined,
    options: String(startup["options"] ?? ""),
    startup: () => startup,
    tls: weakestMode([address, ...others].map(({ tls }) => tls)),
    target: others.length > 0 ? sessionType : undefined,
  };
}

function connectTo(target: Target, logins: Logins): Connect {
  const { hyperdrive } = target;
  if (hyperdrive?.fresh !== undefined) {
    const fresh = { binding: hyperdrive.fresh, cached: false, fresh: undefined };
    return connectByTwoBindings({
      cached: opener(target, logins, atBinding),
      fresh: opener({ ...target, hyperdrive: fresh }, logins, atBinding),
    });
  }
  const { others, sessionType } = target;
  const takesAny = [undefined, "any", "prefer-standby"].includes(sessionType);
  if (others.length === 0 && takesAny) return opener(target, logins, atBinding);
  const hosts = [target.address, ...others].map((address) => {
    const name = formatHostPort({ host: address.host, port: String(address.port) });
    return [name, opener({ ...target, address }, logins, atBinding)] as const;
  });
  return toHosts(hosts, sessionType);
}
