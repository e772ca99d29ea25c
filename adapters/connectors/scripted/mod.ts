/**
 * A connector without a database, for tests, examples and simulations. You set its results, latency, role, health and
 * failures.
 *
 * ```ts
 * import { scripted } from "holdfast/scripted";
 *
 * const replica = scripted({ role: "replica" });
 * replica.lagMs = 90_000; // it falls behind
 * replica.otherConnections = replica.maxConnections; // other clients take all its connections
 * replica.die();
 * ```
 *
 * @module
 */

import { Failure, type FailureFacts } from "../../../src/model/failure.ts";
import type { Role } from "../../../src/model/endpoint.ts";
import type { ReplicationPosition } from "../../../src/model/replication-position.ts";
import type { Dialect } from "../../../src/model/statement.ts";
import type { ConnectOptions, Connector, Vitals } from "../../../src/ports/connector.ts";
import type { Clock } from "../../../src/ports/runtime.ts";
import type { RoleReport } from "../../../src/model/role-report.ts";
import { webRuntime } from "../../shared/runtimes/web.ts";
import {
  type Condition,
  connectFailure,
  silentFailure,
  startingUp,
  tooManyClients,
} from "./condition.ts";
import { ScriptedConnection } from "./connection.ts";
import { type Reply, rows } from "./reply.ts";

export type {
  Place,
  PositionWait,
  Reach,
  ReplicationPosition,
} from "../../../src/model/replication-position.ts";
export { changed, readOnlyRefusal, type Reply, rows } from "./reply.ts";
export { type Condition, Failure, type FailureFacts, ScriptedConnection };

/** The initial state of a scripted endpoint. */
export interface ScriptedOptions {
  /** The SQL dialect. @default {"postgres"} */
  readonly dialect?: Dialect;
  /** The role that health checks report. @default {"primary"} */
  readonly role?: Role;
  /** The generation (timeline) that the endpoint reports while it is a primary. @default {undefined}: not reported */
  readonly generation?: number;
  /** The timeline that the endpoint reports while it is a replica. @default {undefined}: not reported */
  readonly timeline?: number;
  /** The delay of each statement, connect and health check. @default {0}: no delay */
  readonly latencyMs?: number;
  /** How many statements and health checks can run concurrently before the latency rises. @default {Infinity} */
  readonly capacity?: number;
  /** The clock that times the latency. @default the real clock */
  readonly clock?: Clock;
  /** Returns the reply to a statement. @default one row `{ ok: true }` */
  readonly answer?: (text: string, params: readonly unknown[]) => Reply;
  /** Whether the endpoint is treated as a database that suspends when idle. @default {false} */
  readonly scalesToZero?: boolean;
}

/**
 * A simulated endpoint, controlled through its fields and methods. The object is also a connector to that endpoint, and
 * {@link renew} creates further connectors.
 */
export class ScriptedConnector implements Connector {
  readonly name = "scripted";
  readonly dialect: Dialect;
  readonly transport = "socket";
  readonly transactions = true;
  /** @internal */
  readonly hasCatalog = false;
  readonly scalesToZero: boolean;
  /** The clock that times the latency. */
  readonly clock: Clock;
  /** How the endpoint currently responds to connects and statements. */
  condition: Condition = "up";
  /** The failure of a login while `condition` is `refusingLogins`. @default {57P03} starting up */
  loginRefusal: Failure = startingUp();
  /** The role that health checks report. */
  role: Role;
  /** The generation (timeline) that the endpoint reports while it is a primary; `undefined`: not reported. */
  generation: number | undefined;
  /** The timeline that the endpoint reports while it is a replica; `undefined`: not reported. */
  timeline: number | undefined;
  /** Whether a replica reports that it is receiving WAL. Reported only if `timeline` is set. */
  receiving = true;
  /** The database's system identifier; `undefined`: not reported. */
  system: string | undefined = undefined;
  /** The delay of each statement, connect and health check. */
  latencyMs: number;
  /**
   * How many statements and health checks can run concurrently before the latency rises. Above this number, a response
   * takes `latencyMs × running / capacity`, where `running` is counted when the request begins.
   */
  capacity: number;
  /** Returns the reply to a statement. */
  answer: (text: string, params: readonly unknown[]) => Reply;
  /**
   * Whether the health check that opens a transaction reports a primary as writable. A replica is never reported as
   * writable. This field does not affect statements: their replies come from `answer`.
   */
  writable = true;
  /** The replication lag that a health check finds, in milliseconds; `undefined`: not reported. */
  lagMs: number | undefined = 0;
  /** The WAL position reported to the health check that measures lag and load; `undefined`: not reported. */
  position: bigint | undefined = undefined;
  /** Returns the WAL position for calls that need to read their own writes; `undefined`: not reported. */
  place: (() => ReplicationPosition) | undefined = undefined;
  /**
   * The connection limit: further connects are refused (53300). Health checks report it.
   * @default {100} (PostgreSQL)
   */
  maxConnections = 100;
  /** The simulated open connections of other applications. They count towards `maxConnections`. */
  otherConnections = 0;
  /** Every statement that reached the endpoint, in order. */
  readonly statements: string[] = [];
  /** The number of connection attempts, including those of renewed connectors. */
  connects = 0;
  /** The number of calls of {@link renew}. */
  renewals = 0;
  readonly #open = new Set<ScriptedConnection>();
  #running = 0;
  /** Connectors are numbered from 0 in order of creation. Those with a number up to this value hang (see `jam`). */
  #jammed = -1;

  constructor(options: ScriptedOptions = {}) {
    this.dialect = options.dialect ?? "postgres";
    this.clock = options.clock ?? webRuntime.clock;
    this.role = options.role ?? "primary";
    this.generation = options.generation;
    this.timeline = options.timeline;
    this.latencyMs = options.latencyMs ?? 0;
    this.capacity = options.capacity ?? Infinity;
    this.answer = options.answer ?? ((): Reply => rows({ ok: true }));
    this.scalesToZero = options.scalesToZero ?? false;
  }

  /**
   * @internal For PostgreSQL, session settings are accepted and ignored, so that applications that use settings can be
   *   tested.
   */
  get appliesSettings(): boolean {
    return this.dialect === "postgres";
  }

  /** Whether the endpoint reports its replication position. */
  get places(): boolean {
    return this.place !== undefined;
  }

  /** The number of open connections, including those of renewed connectors. */
  get open(): number {
    return this.#open.size;
  }

  /** The number of open connections plus `otherConnections`. */
  get connectionsUsed(): number {
    return this.#open.size + this.otherConnections;
  }

  connect(options?: ConnectOptions): Promise<ScriptedConnection> {
    return this.#connect(0, options);
  }

  /**
   * Creates another connector to the same endpoint. It shares all settings, but an earlier `jam` does not affect it.
   */
  renew(): Connector {
    const connectorNumber = ++this.renewals;
    const { name, dialect, transport, transactions, places, scalesToZero } = this;
    return {
      name,
      dialect,
      transport,
      transactions,
      places,
      appliesSettings: this.appliesSettings,
      hasCatalog: this.hasCatalog,
      scalesToZero,
      connect: (options) => this.#connect(connectorNumber, options),
      renew: () => this.renew(),
    };
  }

  /** Breaks every open connection. New connections still work unless `condition` prevents them. */
  cut(): void {
    for (const connection of this.#open) connection.lose();
  }

  /** Simulates a server crash: breaks open connections and refuses new connections. */
  die(): void {
    this.condition = "refusing";
    this.cut();
  }

  /** Simulates a recovery: sets `condition` to `up`. */
  revive(): void {
    this.condition = "up";
  }

  /** Makes open connections stop responding, as if a firewall dropped their packets. New connections work. */
  deafen(): void {
    for (const connection of this.#open) connection.deaf = true;
  }

  /**
   * Makes the statements and connects of all existing connectors hang, like a driver with a stuck pool. A connector
   * created by a later {@link renew} works.
   */
  jam(): void {
    this.#jammed = this.renewals;
    this.deafen();
  }

  /** Returns the role report for a health check. */
  report(): RoleReport {
    const { role, generation, timeline, receiving } = this;
    const identity = this.system === undefined ? {} : { system: this.system };
    if (role === "primary") {
      return { role, ...(generation === undefined ? {} : { generation }), ...identity };
    }
    return { role, ...(timeline === undefined ? {} : { timeline, receiving }), ...identity };
  }

  /** Returns the measurements for a health check: connection usage, replication lag and WAL position. */
  vitals(): Vitals {
    const { role, lagMs, position, connectionsUsed, maxConnections } = this;
    return {
      connectionsUsed,
      connectionsMax: maxConnections,
      ...(role === "replica" && lagMs !== undefined ? { lagMs } : {}),
      ...(position === undefined ? {} : { position }),
    };
  }

  /** Waits for `latencyMs`, as a connect does. */
  pass(): Promise<void> {
    return this.wait(this.latencyMs);
  }

  /** @internal */
  wait(ms: number): Promise<void> {
    if (ms === 0) return Promise.resolve();
    return new Promise((resolve) => this.clock.after(ms, resolve));
  }

  /** @internal */
  serve(answered: () => void): () => void {
    this.#running++;
    let isOver = false;
    const end = (): void => {
      if (!isOver) this.#running--;
      isOver = true;
    };
    const serviceMs = this.latencyMs * Math.max(1, this.#running / this.capacity);
    if (serviceMs === 0) {
      end();
      answered();
      return end;
    }
    const timer = this.clock.after(serviceMs, () => {
      end();
      answered();
    });
    return () => {
      timer.cancel();
      end();
    };
  }

  async #connect(connectorNumber: number, options?: ConnectOptions): Promise<ScriptedConnection> {
    this.connects++;
    options?.onProgress?.();
    await this.pass();
    if (options?.signal?.aborted === true) throw connectFailure("ABORT_ERR");
    if (connectorNumber <= this.#jammed) await this.#hang(options);
    switch (this.condition) {
      case "up":
        break;
      case "refusing":
        throw connectFailure("ECONNREFUSED");
      case "refusingLogins":
        throw this.loginRefusal;
      case "hangingUp":
        throw connectFailure("CONNECTION_CLOSED");
      case "silent":
        await this.#hang(options);
        break;
      default:
        this.condition satisfies never;
    }
    if (this.connectionsUsed >= this.maxConnections) throw tooManyClients();
    const connection = new ScriptedConnection(this, () => this.#open.delete(connection));
    this.#open.add(connection);
    return connection;
  }

  /** Simulates a connect that hangs: rejects when it times out or is aborted. */
  #hang(options: ConnectOptions | undefined): Promise<never> {
    return new Promise((_, reject) => {
      const timer = options === undefined ? undefined : this.clock.after(
        options.timeoutMs,
        () => reject(silentFailure()),
      );
      options?.signal?.addEventListener("abort", () => {
        timer?.cancel();
        reject(connectFailure("ABORT_ERR"));
      });
    });
  }
}

/** Creates a scripted connector. */
export function scripted(options: ScriptedOptions = {}): ScriptedConnector {
  return new ScriptedConnector(options);
}
