/** Connectors to a simulated server that answer as holdfast's own driver does. */

import {
  changed,
  type Condition,
  readOnlyRefusal,
  rows,
  scripted,
  type ScriptedConnector,
} from "../../../../adapters/connectors/scripted/mod.ts";
import { Lags } from "../../../../adapters/shared/postgres/admin/replication-lag.ts";
import type {
  Connection,
  ConnectOptions,
  Connector,
  Inspection,
} from "../../../../src/ports/connector.ts";
import { sqlError } from "../../../support/stage/mod.ts";
import type { World } from "../invocations/world.ts";
import type { Cluster } from "./cluster.ts";
import { positionOf, roleOf, vitalsOf } from "./reports.ts";
import type { Server, State } from "./server.ts";

export const READ = "select * from notes";
export const WRITE = "insert into notes values (1)";
/** A write for the client, which changes nothing on the server. */
export const DRY_WRITE = "delete from notes where false";

const CONDITIONS: Readonly<Record<State, Condition>> = {
  up: "up",
  stopped: "refusing",
  crashed: "refusing",
  rejecting: "refusing",
  frozen: "silent",
  partitioned: "silent",
};

/** Makes a server accept connections. The returned function creates one client's connector. */
export function listen(world: World, cluster: Cluster, server: Server): () => Connector {
  const endpoint = endpointOf(world, cluster, server);

  async function logIn(options: ConnectOptions, lags: Lags): Promise<Connection> {
    const connection = await endpoint.connect(options);
    const owner = world.current;
    owner.connections.add(connection);
    const lose = connection.lose.bind(connection);
    const inspection = (report: Inspection, isFull: boolean): Inspection =>
      isFull
        ? { ...report, writable: server.isPrimary, vitals: vitalsOf(server, lags), measuringMs: 0 }
        : report;
    const askRole = connection.inspect.bind(connection);
    const inspect = async (isFull = false): Promise<Inspection> =>
      inspection(await askRole(), isFull);
    return Object.assign(connection, {
      inspect,
      lose: () => world.within(owner, lose),
      measure: async (known?: Inspection) => known?.vitals ?? (await inspect(true)).vitals,
      rehearse: async (known?: Inspection) => ({
        writable: known?.writable ?? (await inspect(true)).writable,
      }),
      promote: () => Promise.reject(sqlError("42501", "permission denied for function pg_promote")),
      loginReport: options.asksRole
        ? {
          report: inspection(endpoint.report(), options.asksRole === "full"),
          elapsedMs: endpoint.latencyMs,
        }
        : undefined,
    });
  }

  return () => {
    const lags = new Lags();
    const address = `${server.id}:5432`;
    return {
      name: "simulated",
      dialect: "postgres",
      transport: "socket",
      transactions: true,
      hasCatalog: false,
      places: true,
      // With this, `connect()` lists the first server as the primary.
      runsSteps: true,
      followAt: address,
      serverAddress: { hosts: [address] },
      connect: (options) => world.current.during(logIn(options, lags)),
    };
  };
}

function endpointOf(world: World, cluster: Cluster, server: Server): ScriptedConnector {
  const endpoint = scripted({ clock: world.clock, latencyMs: 2 + Math.floor(world.random() * 4) });
  Object.defineProperty(endpoint, "role", { get: () => server.isPrimary ? "primary" : "replica" });
  endpoint.maxConnections = Infinity;
  endpoint.report = () => roleOf(server, cluster.servers);
  endpoint.place = () => positionOf(server);
  endpoint.answer = (text) => {
    if (text !== WRITE && text !== DRY_WRITE) return rows({ id: 1 });
    if (!server.isPrimary) return readOnlyRefusal();
    if (text === WRITE) cluster.write(server, 1);
    return changed(Number(text === WRITE));
  };
  server.onStateChange = () => {
    endpoint.condition = CONDITIONS[server.state];
    // Also after a silence, because a scripted connection never answers what it was sent meanwhile.
    if (endpoint.condition !== "silent") endpoint.cut();
  };
  return endpoint;
}
