/**
 * The availability guide's interface: a builder, and a system object with the guide's method names.
 *
 * @module
 */

import { createHoldfast } from "./create-holdfast.ts";
import type { Holdfast } from "../holdfast.ts";
import type { RoleName } from "../model/endpoint.ts";
import type { QueryType } from "../model/statement.ts";
import type { Result, Row } from "../model/result.ts";
import { Inspector, refuseOptions } from "../ports/inspector.ts";
import { alertMetricsOf } from "../observability/rules/alert-metrics.ts";
import type {
  BalanceOptions,
  EndpointOptions,
  ExecutionOptions,
  HoldfastOptions,
  ReadPreferenceName,
  ReadPreferenceOptions,
} from "../options/types.ts";

/** The options of `createHoldfast` for which the builder has no method. */
export type FurtherOptions = Omit<
  HoldfastOptions,
  "endpoints" | "balance" | "readPreference" | "execution"
>;

/**
 * Builds an {@link AvailabilitySystem} with chained calls. `build()` asks every endpoint for its role, and the
 * result's `holdfast` is the client itself.
 *
 * The usual way is `connect([primary, replica], options)`. Use the builder for code that is written for its
 * `executeQuery` and `executeCommand`.
 *
 * @example
 * ```ts
 * import { AvailabilitySystemBuilder, databaseEndpoint, ExecutionStrategy } from "holdfast";
 * import { postgres } from "holdfast/postgres";
 *
 * const master = postgres("postgres://app:secret@db-a/shop");
 * const replica = postgres("postgres://app:secret@db-b/shop");
 *
 * const system = await new AvailabilitySystemBuilder()
 *   .withLoadBalancingStrategy("leastConnections")
 *   .withReadPreference("secondaryPreferred")
 *   .withExecutionStrategy(ExecutionStrategy.robust())
 *   .addDatabaseEndpoint(databaseEndpoint("master", master, "master", 1))
 *   .addDatabaseEndpoint(databaseEndpoint("replica1", replica, "slave", 1))
 *   .build();
 *
 * await system.executeQuery("SELECT * FROM users WHERE active = ?", [true], "select");
 * await system.executeCommand("UPDATE users SET active = ? WHERE name = ?", [true, "Ann"]);
 * console.log(system.getSystemStats().totalEndpoints); // → 2
 * await system.close();
 * ```
 */
export class AvailabilitySystemBuilder {
  readonly #endpoints: EndpointOptions[] = [];
  #options: Omit<HoldfastOptions, "endpoints"> = {};

  constructor() {
    refuseOptions(arguments[0], "none. Use withOptions(options)");
  }

  /** Sets the load balancing strategy. @default {"p2c"} */
  withLoadBalancingStrategy(balance: BalanceOptions): this {
    this.#options = { ...this.#options, balance };
    return this;
  }

  /** Sets which endpoints may serve reads. @default {"primary"} */
  withReadPreference(readPreference: ReadPreferenceName | ReadPreferenceOptions): this {
    this.#options = { ...this.#options, readPreference };
    return this;
  }

  /** Sets retries and timeouts: a preset such as `ExecutionStrategy.robust()`, or your own. */
  withExecutionStrategy(execution: ExecutionOptions): this {
    this.#options = { ...this.#options, execution };
    return this;
  }

  /** Sets all other options: circuit breaker, pool, health checks and so on. */
  withOptions(options: FurtherOptions): this {
    const inspector = new Inspector();
    if ("endpoints" in inspector.record("options", options)) {
      inspector.add("options.endpoints", "a misplaced option", "addDatabaseEndpoint(endpoint)");
    }
    inspector.finish();
    this.#options = { ...this.#options, ...options };
    return this;
  }

  /** Adds an endpoint. */
  addDatabaseEndpoint(endpoint: EndpointOptions): this {
    this.#endpoints.push(endpoint);
    return this;
  }

  /**
   * Checks the options and asks every endpoint for its role. An endpoint that does not answer is no error.
   *
   * @throws an {@link OptionError} that lists every invalid option
   */
  async build(): Promise<AvailabilitySystem> {
    const holdfast = createHoldfast({ ...this.#options, endpoints: this.#endpoints });
    await holdfast.discover();
    return new AvailabilitySystem(holdfast);
  }
}

/** A summary of all endpoints. */
export interface SystemStats {
  /** The number of endpoints. */
  readonly totalEndpoints: number;
  /** Endpoints that get traffic: their circuit is closed, and they are not being removed. */
  readonly availableEndpoints: number;
  /** The mean response time of the available endpoints that answered in the last 10 to 20 seconds; 0: none did. */
  readonly avgResponseTimeMs: number;
  /** The mean health score, from 0 to 100. */
  readonly avgHealthScore: number;
  /** This client's open connections to all endpoints. */
  readonly totalConnections: number;
  /** The number of endpoints with each role. Roles without an endpoint are absent. */
  readonly endpointsByRole: Readonly<Record<string, number>>;
}

const NO_CALL_OPTIONS = "none. Use system.holdfast.query(sql, params, options)";

/** What an {@link AvailabilitySystemBuilder} builds. */
export class AvailabilitySystem implements AsyncDisposable {
  /** The same client with holdfast's own methods. */
  readonly holdfast: Holdfast;

  /** @internal Made by {@link AvailabilitySystemBuilder}. */
  constructor(holdfast: Holdfast) {
    this.holdfast = holdfast;
  }

  /**
   * Runs a query on an endpoint that may serve it. `queryType` can only make holdfast more careful: a `select`
   * that calls a writing function still counts as a write.
   */
  executeQuery<R = Row>(
    sql: string,
    params: readonly unknown[] = [],
    queryType: QueryType = "select",
  ): Promise<Result<R>> {
    refuseOptions(arguments[3] ?? queryType, NO_CALL_OPTIONS);
    return queryType === "select"
      ? this.holdfast.query<R>(sql, params)
      : this.holdfast.execute<R>(sql, params);
  }

  /** Runs a command on the primary. */
  executeCommand<R = Row>(sql: string, params: readonly unknown[] = []): Promise<Result<R>> {
    refuseOptions(arguments[2], NO_CALL_OPTIONS);
    return this.holdfast.execute<R>(sql, params);
  }

  /** Returns a summary of all endpoints. */
  getSystemStats(): SystemStats {
    const stats = this.holdfast.stats();
    const reading = alertMetricsOf(stats);
    const endpointsByRole: Record<string, number> = {};
    for (const { role } of stats.endpoints) {
      endpointsByRole[role] = (endpointsByRole[role] ?? 0) + 1;
    }
    return {
      totalEndpoints: reading.totalEndpoints,
      availableEndpoints: reading.availableEndpoints,
      avgResponseTimeMs: reading.avgResponseMs || 0,
      avgHealthScore: reading.avgScore || 0,
      totalConnections: reading.totalConnections,
      endpointsByRole,
    };
  }

  /** Adds an endpoint. */
  addEndpoint(endpoint: EndpointOptions): void {
    this.holdfast.addEndpoint(endpoint);
  }

  /** Removes an endpoint after its running calls have finished. */
  removeEndpoint(id: string): Promise<void> {
    return this.holdfast.removeEndpoint(id);
  }

  /**
   * Makes `to` the primary instead of `from`, by `holdfast.failover(from, to)`, and throws what that throws. If `from` is down,
   * the newest writes can be lost: see docs/self-managed-failover.md#manual-failover-switchover-and-failback.
   */
  async manualFailover(from: string, to: string): Promise<void> {
    await this.holdfast.failover(from, to);
  }

  /** Closes every connection. */
  close(): Promise<void> {
    return this.holdfast.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Returns an endpoint's options, for the builder's `addDatabaseEndpoint`. */
export function databaseEndpoint(
  id: string,
  connector: EndpointOptions["connector"],
  role: RoleName,
  weight: number,
): EndpointOptions {
  return { id, connector, role, weight };
}
