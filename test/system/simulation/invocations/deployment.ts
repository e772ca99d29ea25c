/** Scripted servers, a store, and real clients of both, as `connect([primary, …replicas])` creates them. */

import {
  rows,
  scripted,
  ScriptedConnection,
  type ScriptedConnector,
} from "../../../../adapters/connectors/scripted/mod.ts";
import { type ClientOptions, connect } from "../../../../adapters/connectors/postgres/connect.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { HoldfastOptions } from "../../../../src/options/types.ts";
import type { ConnectOptions, Connector, RunOptions } from "../../../../src/ports/connector.ts";
import type { Store } from "../../../../src/ports/store.ts";
import { Server } from "../../../support/stage/failover.ts";
import { startStore, type StoreName } from "./stores.ts";
import type { World } from "./world.ts";

export const REGIONS = 10;
const LATENCY_MS = 5;
/** A read that takes 250 ms. */
export const REPORT = "select * from report";
const REPORT_MS = 250;
/** The SQL statements that the driver sends for each method of a connection: `inspect` brings a full check. */
const STATEMENTS = { run: 1, inspect: 1, place: 1, measure: 0, rehearse: 0 } as const;

export interface DeploymentPlan {
  readonly store: StoreName;
  readonly replicas: number;
  /** Hyperdrive answers a login itself: it tells no role, and a frozen server is silent only at the statement. */
  readonly hyperdrive: boolean;
  readonly options?: ClientOptions;
}

export class Deployment {
  readonly primary: ScriptedConnector;
  /** The first replica, `db2`, to which the faults happen. With no replicas, no client knows it. */
  readonly replica: ScriptedConnector;
  /** The regions whose packets to that replica are dropped. */
  cutOff: readonly number[] = [];
  /** The health checks that were sent to that replica. */
  checks = 0;
  /** Until then that replica answers nothing, and afterwards all that it was asked. */
  pausedUntil = 0;
  readonly #world: World;
  readonly #plan: DeploymentPlan;
  readonly #servers: Server[] = [];
  readonly #unreachable: ScriptedConnector;
  readonly #store: () => Store | undefined;
  #position = 100n;

  constructor(world: World, plan: DeploymentPlan) {
    this.#world = world;
    this.#plan = plan;
    this.primary = this.#addServer("primary");
    this.replica = this.#addServer("replica");
    for (let more = 1; more < plan.replicas; more++) this.#addServer("replica");
    this.#unreachable = scripted({ clock: world.clock, latencyMs: LATENCY_MS });
    this.#unreachable.condition = "silent";
    const options = (): HoldfastOptions => this.client()["~options"];
    this.#store = startStore(world, plan.store, options);
  }

  /** A client that knows nothing yet. */
  client(): Holdfast {
    const store = this.#store();
    const servers = this.#servers.slice(0, 1 + this.#plan.replicas);
    return connect(servers.map((server) => this.#connector(server)), {
      readPreference: "secondaryPreferred",
      ...(store && { store }),
      ...this.#plan.options,
    });
  }

  #addServer(role: "primary" | "replica"): ScriptedConnector {
    const name = `db${this.#servers.length + 1}`;
    const connector = scripted({ role, clock: this.#world.clock, latencyMs: LATENCY_MS });
    connector.maxConnections = 1_000_000;
    connector.answer = (text) => {
      if (text.startsWith("insert")) this.#position++;
      return rows({ ok: true });
    };
    connector.place = () => {
      return { role, server: name, system: "1", timeline: 1, position: this.#position };
    };
    const server = new Server(name, connector, this.#servers);
    if (role === "replica") server.upstream = "db1:5432";
    this.#servers.push(server);
    return connector;
  }

  #connector({ connector: server, at }: Server): Connector {
    const { name, dialect, transport, transactions, hasCatalog, places } = server;
    const connect: Connector["connect"] = (options) =>
      this.#world.current.during(this.#open(server, options));
    const address = { followAt: at, serverAddress: { hosts: [at] }, isRemote: true };
    return { name, dialect, transport, transactions, hasCatalog, places, ...address, connect };
  }

  async #open(server: ScriptedConnector, options: ConnectOptions): Promise<ScriptedConnection> {
    const { current, usage } = this.#world;
    current.logins++;
    const isReplica = server === this.replica;
    const reached = isReplica && this.cutOff.includes(current.region) ? this.#unreachable : server;
    // The driver ends each login with a query, except behind Hyperdrive.
    if (!this.#plan.hyperdrive) usage.statements++;
    const isSilent = reached.condition === "silent" && !this.#plan.hyperdrive;
    // Only its caller tells a check that never gets a connection from a read.
    if (isSilent && new Error().stack?.includes("probe-connection")) this.checks++;
    if (isReplica) await this.#pause();
    const connection = this.#plan.hyperdrive && reached.condition !== "refusing"
      ? await hyperdriveLogin(reached)
      : await reached.connect(options);
    current.connections.add(connection);
    for (const method of Object.keys(STATEMENTS) as (keyof typeof STATEMENTS)[]) {
      const send = connection[method].bind(connection) as (...args: unknown[]) => Promise<unknown>;
      Reflect.set(connection, method, (...args: [unknown?, unknown?, RunOptions?]) => {
        // The second copy of a read runs in a read-only transaction.
        usage.statements += STATEMENTS[method] + (args[2]?.readOnly === true ? 2 : 0);
        if (isReplica && method === "inspect") this.checks++;
        return current.during(
          send(...args).then(async (answer) => {
            if (args[0] === REPORT) await this.#world.delay(REPORT_MS);
            if (isReplica) await this.#pause();
            return answer;
          }),
        );
      });
    }
    return connection;
  }

  #pause(): Promise<void> | undefined {
    const leftMs = this.pausedUntil - this.#world.agenda.now;
    return leftMs > 0 ? this.#world.delay(leftMs) : undefined;
  }
}

async function hyperdriveLogin(server: ScriptedConnector): Promise<ScriptedConnection> {
  await server.pass();
  const connection = new ScriptedConnection(server, () => {});
  return Object.defineProperty(connection, "toldRole", { value: undefined });
}
