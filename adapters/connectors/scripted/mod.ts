/**
 * A connector without a database: for tests, examples and simulations. You set its answers, latency, role, health and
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
import type { Place } from "../../../src/model/place.ts";
import type { Dialect } from "../../../src/model/statement.ts";
import type { Clock, ConnectOptions, Connector, RoleReport, Vitals } from "../../../src/ports.ts";
import { webRuntime } from "../../runtimes/web.ts";
import {
  type Condition,
  connectFailure,
  silentFailure,
  startingUp,
  tooManyClients,
} from "./condition.ts";
import { ScriptedConnection } from "./connection.ts";
import { type Reply, rows } from "./reply.ts";

export type { Place, Reach } from "../../../src/model/place.ts";
export { changed, readOnlyRefusal, type Reply, rows } from "./reply.ts";
export { type Condition, Failure, type FailureFacts, ScriptedConnection };

/** How a scripted endpoint begins. */
export interface ScriptedOptions {
  readonly dialect?: Dialect;
  readonly role?: Role;
  readonly generation?: number;
  /** The replication lag that a health check finds. @default {undefined}: it cannot tell */
  readonly timeline?: number;
  /** Before each answer, each connect and each probe. @default {0}: at once */
  readonly latencyMs?: number;
  /** Statements and probes it serves at once without slowing down. @default {Infinity} */
  readonly capacity?: number;
  /** The clock on which the latency passes. @default the real one */
  readonly clock?: Clock;
  /** @default one row `{ ok: true }` */
  readonly answer?: (text: string, params: readonly unknown[]) => Reply;
  /** @default {false} */
  readonly scalesToZero?: boolean;
}

/**
 * An endpoint that does what you set it to, and the first client of it: {@link renew} makes another client
 * of the same endpoint.
 */
export class ScriptedConnector implements Connector {
  readonly name = "scripted";
  readonly dialect: Dialect;
  readonly transport = "socket";
  readonly transactions = true;
  /** @internal */
  readonly hasCatalog = false;
  readonly scalesToZero: boolean;
  readonly clock: Clock;
  condition: Condition = "up";
  /** The failure of a login while `condition` is `refusingLogins`. @default {57P03} starting up */
  loginRefusal: Failure = startingUp();
  role: Role;
  generation: number | undefined;
  timeline: number | undefined;
  /** Whether a replica that has a timeline receives changes just now. */
  receiving = true;
  /** The database's system identifier; `undefined`: not reported. */
  system: string | undefined = undefined;
  latencyMs: number;
  /**
   * Where more statements and probes run at once than this, an answer takes longer in proportion:
   * `latencyMs × running / capacity`, by how many run when it begins.
   */
  capacity: number;
  answer: (text: string, params: readonly unknown[]) => Reply;
  /**
   * Whether the transaction check finds a primary writable; a replica never is. `answer` decides the result of a
   * write.
   */
  writable = true;
  /** The replication lag that a health check finds, in milliseconds; `undefined`: not reported. */
  lagMs: number | undefined = 0;
  /** The value that a health check finds; `undefined`: not reported. */
  position: bigint | undefined = undefined;
  /** The replication position, read again and again while a call waits for one; `undefined`: not reported. */
  place: (() => Place) | undefined = undefined;
  /**
   * The connection limit: further connects are refused (53300). Health checks report it.
   * @default {100} (PostgreSQL)
   */
  maxConnections = 100;
  /** Open connections of other clients. They count towards the limit. */
  otherConnections = 0;
  /** Every statement that reached the endpoint, in order. */
  readonly statements: string[] = [];
  /** Connects asked for, by whichever client. */
  connects = 0;
  /** How often a client was made anew. */
  renewals = 0;
  readonly #open = new Set<ScriptedConnection>();
  #running = 0;
  /** Clients up to this one are jammed; the first is number 0. */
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

  /** @internal It runs no statement, so an application with settings can be tested on it. */
  get appliesSettings(): boolean {
    return this.dialect === "postgres";
  }

  /** Whether the endpoint reports its replication position. */
  get places(): boolean {
    return this.place !== undefined;
  }

  /** How many connections of ours are open, by whichever client. */
  get open(): number {
    return this.#open.size;
  }

  /** The open connections of all clients. */
  get connectionsUsed(): number {
    return this.#open.size + this.otherConnections;
  }

  connect(options?: ConnectOptions): Promise<ScriptedConnection> {
    return this.#connect(0, options);
  }

  /** Another client of the same endpoint. All settings apply to it too, except an earlier `jam`. */
  renew(): Connector {
    const client = ++this.renewals;
    const { name, dialect, transport, transactions, places, scalesToZero } = this;
    return {
      name,
      dialect,
      transport,
      transactions,
      places,
      appliesSettings: this.appliesSettings,
      scalesToZero,
      connect: (options) => this.#connect(client, options),
      renew: () => this.renew(),
    };
  }

  /** Breaks every open connection, as the death of a server does. */
  cut(): void {
    for (const connection of this.#open) connection.lose();
  }

  /** Dies: refuses from now on, and breaks what is open. */
  die(): void {
    this.condition = "refusing";
    this.cut();
  }

  /** Comes back. */
  revive(): void {
    this.condition = "up";
  }

  /** Open connections stop answering, as behind a firewall that dropped them. New ones work. */
  deafen(): void {
    for (const connection of this.#open) connection.deaf = true;
  }

  /**
   * All existing clients hang, in statements and in connects, as a driver does whose pool has lost count. A new
   * client works.
   */
  jam(): void {
    this.#jammed = this.renewals;
    this.deafen();
  }

  /** The answer to a health check. */
  report(): RoleReport {
    const { role, generation, timeline, receiving } = this;
    const which = this.system === undefined ? {} : { system: this.system };
    if (role === "primary") {
      return { role, ...(generation === undefined ? {} : { generation }), ...which };
    }
    return { role, ...(timeline === undefined ? {} : { timeline, receiving }), ...which };
  }

  /** The answer to the performance check. */
  vitals(): Vitals {
    const { role, lagMs, position, connectionsUsed, maxConnections } = this;
    return {
      connectionsUsed,
      connectionsMax: maxConnections,
      ...(role === "replica" && lagMs !== undefined ? { lagMs } : {}),
      ...(position === undefined ? {} : { position }),
    };
  }

  /** Waits out the latency of a connect. */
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

  async #connect(client: number, options?: ConnectOptions): Promise<ScriptedConnection> {
    this.connects++;
    await this.pass();
    if (options?.signal?.aborted === true) throw connectFailure("ABORT_ERR");
    if (client <= this.#jammed) await this.#giveUp(options);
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
        await this.#giveUp(options);
        break;
      default:
        this.condition satisfies never;
    }
    if (this.connectionsUsed >= this.maxConnections) throw tooManyClients();
    const connection = new ScriptedConnection(this, () => this.#open.delete(connection));
    this.#open.add(connection);
    return connection;
  }

  /** Rejects when the connect's time is over or nobody waits for it any more. */
  #giveUp(options: ConnectOptions | undefined): Promise<never> {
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

/** Makes a scripted connector. */
export function scripted(options: ScriptedOptions = {}): ScriptedConnector {
  return new ScriptedConnector(options);
}
