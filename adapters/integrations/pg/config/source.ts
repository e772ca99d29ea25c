/**
 * Creates and closes the holdfast client for a configuration, with the limits that the configuration has.
 *
 * @module
 */

import { type ClientOptions, connectWith, type Driver } from "../../../../src/entries/connect.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { Connector } from "../../../../src/ports/connector.ts";
import type { Session } from "../../../../src/session.ts";
import { toMs } from "../../../shared/query-builders/session.ts";
import type { GroupOptions } from "../client-group.ts";
import type { ClientConfig, PoolConfig, Server } from "./config.ts";

/** The holdfast client or session through which a pool or a `pg` client sends its queries. */
export interface Source {
  readonly db: Holdfast | Session;
  readonly options: GroupOptions;
  /** Closes `db`. Call it once, when the pool or client ends. Absent if the application closes `db` itself. */
  readonly close?: () => Promise<void>;
  /**
   * Checks the login before `connect()` uses `db`. `resets` resolves when the connections of ended clients have been
   * reset.
   */
  readonly reach?: ((resets?: Promise<unknown>) => Promise<void>) | undefined;
}

/** The connect timeout where `pg` has none and there is no other server to try (our choice). */
const CONNECT_MS = 30_000;

/** `pg` has read the configuration, so a bundle needs none of the driver's parsers of URLs and options. */
const DRIVER: Driver = {
  dialect: "postgres",
  connectorOptions: {},
  ownOptions: ["replicas", "prepare", "redactErrors", "cached", "scalesToZero"],
  writtenPath(option, index) {
    if (index === undefined) return `holdfast.${option === "endpoints" ? "replicas" : option}`;
    return index === 0 ? option : `holdfast.replicas[${index - 1}].${option}`;
  },
  connectorOf: (connector) => connector as Connector,
};

/** `connectors` begins with that of the primary. */
export function connectFor(
  config: ClientConfig,
  connectors: readonly Connector[],
  options: ClientOptions,
): Holdfast {
  const hasReplicas = connectors.length > 1;
  const connectionMs = toMs(config.connectionTimeoutMillis) || (hasReplicas ? 0 : CONNECT_MS);
  return connectWith(DRIVER, hasReplicas ? connectors : connectors[0], {
    ...options,
    pool: { ...lifetimesOf(config), ...options.pool },
    execution: {
      ...options.execution,
      timeout: { ...(connectionMs > 0 && { connectionMs }), ...options.execution?.timeout },
    },
  });
}

/** The connections outlive the pool's clients, so the pool's limits have to apply to them as well. */
function lifetimesOf({ idleTimeoutMillis, maxLifetimeSeconds }: PoolConfig): object {
  return {
    ...(idleTimeoutMillis !== undefined && { idleTimeoutMs: toMs(idleTimeoutMillis) }),
    ...(maxLifetimeSeconds && { maxLifetimeMs: toMs(maxLifetimeSeconds * 1000) }),
  };
}

export function optionsOf({ config, resolved }: Server): GroupOptions {
  const { prepare = false, redactErrors = false, execution } = config.holdfast ?? {};
  return {
    prepare,
    redactErrors,
    query_timeout: toMs(resolved.connectionParameters.query_timeout || config.query_timeout) ||
      execution?.timeout?.queryMs,
    connectionTimeoutMillis: toMs(config.connectionTimeoutMillis),
    allowExitOnIdle: (config as PoolConfig).allowExitOnIdle || undefined,
  };
}

/** Inside a session `db.close()` would leave the client open. */
export function closeClient(db: Holdfast): Promise<void> {
  const current = db["~scoped"]();
  return current.get() === undefined ? db.close() : current.run(undefined, () => db.close());
}
