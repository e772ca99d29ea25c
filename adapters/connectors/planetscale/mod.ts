/**
 * `holdfast/planetscale`: a connector for PlanetScale (MySQL, Vitess) that uses the same HTTP API as
 * `@planetscale/database`. It needs only `fetch`, so it runs in Workers, Vercel's edge runtime, Deno, Bun and Node.
 *
 * ```ts
 * import { createHoldfast } from "holdfast";
 * import { planetscale } from "holdfast/planetscale";
 *
 * const url = "mysql://user:password@aws.connect.psdb.cloud/shop";
 * const db = createHoldfast({
 *   endpoints: [
 *     { id: "primary", role: "primary", connector: planetscale(url) },
 *     { id: "replica", role: "replica", connector: planetscale({ url, target: "replica" }) },
 *   ],
 * });
 * ```
 *
 * @module
 */

import type {
  Connection,
  ConnectOptions,
  Connector,
  ConnectorProblem,
  ImmediateConnect,
} from "../../../src/ports/connector.ts";
import { PlanetscaleConnection } from "./connection.ts";
import { clientFailure, transportFailure } from "./failure.ts";
import { type PlanetscaleOptions, type PlanetscaleTarget, readOptions } from "./options.ts";
import { PlanetscaleHealthChecks } from "./health-checks.ts";
import { SessionCache } from "./sessions.ts";

export type { PlanetscaleFetch, PlanetscaleOptions } from "./options.ts";
export { castValue } from "./values.ts";
export type { PlanetscaleCast, PlanetscaleField } from "./values.ts";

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
 * Creates a connector. It sends nothing and never throws: invalid options are listed in `problems`, and make `connect`
 * reject.
 */
export function planetscale(options: string | PlanetscaleOptions): PlanetscaleConnector {
  const { target, problems } = readOptions(options);
  return connectorTo(target, problems);
}

function connectorTo(
  target: PlanetscaleTarget,
  problems: readonly ConnectorProblem[],
): PlanetscaleConnector {
  return {
    name: "planetscale",
    dialect: "mysql",
    transport: "http",
    transactions: true,
    problems,
    // All branches of a region have one host, where the user's name selects the branch.
    serverAddress: {
      hosts: [target.base],
      database: target.username,
      target: target.isReplica ? "replica" : undefined,
    },
    scalesToZero: false,
    hasFixedRole: true,
    // The new connector starts without cached sessions or health check state.
    renew: () => connectorTo(target, problems),
    connect: problems.length > 0 ? refuse(problems) : createConnect(target),
  };
}

type Connect = (options: ConnectOptions) => Promise<Connection>;

function refuse(problems: readonly ConnectorProblem[]): Connect {
  const paths = problems.map(({ path }) => path === "" ? "neither a URL nor an object" : path)
    .join(", ");
  const message = `The planetscale connector's options are not usable: ${paths}`;
  return () => Promise.reject(clientFailure(message, "OPTION", "broken"));
}

/** Creates the `connect` function, which sends no request. The first statement detects an unreachable server. */
function createConnect(target: PlanetscaleTarget): Connect & ImmediateConnect {
  const sessions = new SessionCache(() => performance.now());
  const healthChecks = new PlanetscaleHealthChecks(target.isReplica);
  const connect: Connect = ({ signal, waitUntil }) =>
    signal?.aborted === true
      ? Promise.reject(transportFailure("ABORT_ERR", "connecting"))
      : Promise.resolve(new PlanetscaleConnection({ target, sessions, healthChecks, waitUntil }));
  return Object.assign(connect, { isImmediate: true });
}
