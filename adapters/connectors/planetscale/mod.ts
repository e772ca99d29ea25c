/**
 * `holdfast/planetscale`: a connector for PlanetScale (MySQL, Vitess) that uses the same HTTP API as
 * `@planetscale/database`. It needs only `fetch`, so it runs in Workers, Vercel's edge runtime, Deno, Bun and Node.
 *
 * ```ts
 * import { connect } from "holdfast/planetscale";
 *
 * const db = connect("mysql://user:password@aws.connect.psdb.cloud/shop");
 * ```
 *
 * @module
 */

import {
  type ClientOptions,
  connectWith,
  type Driver,
  isConnector,
  withValues,
} from "../../../src/entries/connect.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type {
  Connector,
  ConnectorProblem,
  ImmediateConnect,
} from "../../../src/ports/connector.ts";
import { PlanetscaleConnection } from "./connection.ts";
import {
  OPTION_TYPES,
  type PlanetscaleClient,
  type PlanetscaleOptions,
  type PlanetscaleTarget,
  readOptions,
} from "./options.ts";
import { PlanetscaleHealthChecks } from "./health-checks.ts";
import { SessionCache } from "./sessions.ts";
import { castValue } from "./values.ts";
import { Inspector, kindOf } from "../../../src/ports/inspector.ts";
import { valueOption } from "../../../src/ports/value-options.ts";
import { connectLazily, refuseToConnect } from "../../shared/postgres/config/raw-options.ts";
import { prerenderGate } from "../../shared/fetch/prerender-gate.ts";
import { parseStoredRows } from "./reply.ts";
import { isRemoteUrl } from "../../shared/web/loopback.ts";

export type { PlanetscaleClient, PlanetscaleFetch, PlanetscaleOptions } from "./options.ts";
export { castValue } from "./values.ts";
export type { PlanetscaleCast, PlanetscaleField } from "./values.ts";
export type { ClientOptions };

/** Where a database is: whatever `planetscale()` takes, or any connector. */
export type ConnectTarget = Parameters<typeof planetscale>[0] | URL | Connector;

/**
 * The options in the second argument of {@link connect} that shape the values of results and parameters. They apply to
 * every target. They are refused beside a connector, and if a target has another value.
 */
export interface ValueOptions extends Pick<PlanetscaleOptions, "cast"> {
  /** Replaces the placeholders of a statement with its parameters, as `format` of `@planetscale/database` 1 does. */
  readonly format?: (text: string, params: unknown[]) => string;
}

/**
 * Creates a client. It sends nothing before its first use, so `connect` can be called at the top level of a module.
 *
 * A single target becomes the endpoint `db`; a list becomes `db1`, `db2` and so on, with the primary first.
 * A later target has a password for replicas, or repeats the first one, which then stands for the branch's replicas.
 * `readPreference` decides whether reads go to replicas.
 *
 * @throws an `OptionError` that lists every invalid option
 */
export function connect(
  targets: ConnectTarget | undefined | readonly (ConnectTarget | undefined)[],
  options: ClientOptions & ValueOptions = {},
): Holdfast {
  return connectWith(DRIVER, targets, options);
}

const DRIVER: Driver = {
  dialect: "mysql",
  connectorOptions: OPTION_TYPES,
  values: {
    names: ["cast", "format"] satisfies (keyof ValueOptions)[],
    problemsOf(values) {
      const inspector = new Inspector(kindOf);
      inspector.group<ValueOptions>("", values, { cast: "function", format: "function" });
      return inspector.problems;
    },
  },
  connectorOf(one, path, values, first) {
    if (isConnector(one)) return one;
    const { target: own, problems } = readOptions(one instanceof URL ? one.href : one);
    const target = withValues(own, values, path);
    const isRepeated = first?.serverAddress?.database === target.username &&
      first.serverAddress.hosts[0] === target.base && first.serverAddress.target === undefined;
    return connectorTo(
      isRepeated ? { ...target, isReplica: true, setup: ["use @replica"] } : target,
      problems,
    );
  },
};

/** A connector to one PlanetScale branch, or to its replicas. */
export interface PlanetscaleConnector extends Connector {
  readonly name: "planetscale";
  readonly dialect: "mysql";
  readonly transport: "http";
  readonly transactions: true;
  readonly problems: readonly ConnectorProblem[];
  readonly scalesToZero: false;
  renew(): PlanetscaleConnector;
}

/**
 * Creates a connector from a URL, options, or a client of `@planetscale/database`. It sends nothing and never throws:
 * invalid options are listed in `problems`, and make `connect` reject.
 */
export function planetscale(
  options: string | PlanetscaleOptions | PlanetscaleClient,
): PlanetscaleConnector {
  const { target, problems } = readOptions(options);
  return connectorTo(target, problems);
}

function connectorTo(
  target: PlanetscaleTarget,
  problems: readonly ConnectorProblem[],
): PlanetscaleConnector {
  const sessions = new SessionCache(() => performance.now());
  const healthChecks = new PlanetscaleHealthChecks(target.isReplica);
  const open = connectLazily(({ waitUntil, slots }) =>
    new PlanetscaleConnection({ target, sessions, healthChecks, waitUntil, slots })
  );
  Object.assign(open, { isImmediate: true } satisfies ImmediateConnect);
  return {
    name: "planetscale",
    dialect: "mysql",
    transport: "http",
    ...prerenderGate(),
    mayNeedCaller: target.fetch !== undefined,
    transactions: true,
    parseRows: (stored, options) => parseStoredRows(target.cast, stored, options),
    valueOptions: () => ({
      cast: valueOption(target.cast ?? castValue),
      format: valueOption(target.format),
    }),
    problems,
    // All branches of a region have one host, where the user's name selects the branch.
    serverAddress: {
      hosts: [target.base],
      database: target.username,
      target: target.isReplica ? "replica" : undefined,
    },
    isRemote: isRemoteUrl(target.base),
    scalesToZero: false,
    hasFixedRole: true,
    // The new connector starts without cached sessions or health check state.
    renew: () => connectorTo(target, problems),
    connect: problems.length > 0 ? refuseToConnect("planetscale", problems) : open,
  };
}
