/**
 * The configuration of `pg`, with the field that holdfast adds.
 *
 * @module
 */

import type pg from "pg";
import type { ClientOptions } from "../../postgres/connect.ts";
import type { PostgresOptions } from "../../postgres/config/options.ts";
import type { HoldfastPgOptions } from "../client-group.ts";

/** The field `holdfast` of a configuration: replicas, and the options of `connect()`. */
export interface HoldfastConfig
  extends
    Omit<ClientOptions, "fresh">,
    Pick<HoldfastPgOptions, "prepare" | "redactErrors">,
    Pick<PostgresOptions, "scalesToZero"> {
  /**
   * The replicas, as connection strings or configurations of `pg`. Each must name its host, and takes from the primary
   * what it leaves out. `readPreference` decides whether reads go there.
   */
  readonly replicas?: readonly (string | pg.ClientConfig | undefined)[];
}

/** The configuration of a `pg.Client`. */
export interface ClientConfig extends pg.ClientConfig {
  /** Replicas and holdfast's options. */
  holdfast?: HoldfastConfig | undefined;
}

/** The configuration of a `pg.Pool`. */
export interface PoolConfig extends pg.PoolConfig {
  /** Replicas and holdfast's options. */
  holdfast?: HoldfastConfig | undefined;
}
