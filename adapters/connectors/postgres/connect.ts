/**
 * `connect()`: creates a client from one or more addresses.
 *
 * @module
 */

import {
  type ClientOptions as CommonOptions,
  connectWith,
  type Driver,
  isConnector,
  withValues,
} from "../../../src/entries/connect.ts";
import { OptionError } from "../../../src/errors.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { Connector } from "../../../src/ports/connector.ts";
import { type HyperdriveBinding, isBinding } from "../../shared/postgres/config/hyperdrive.ts";
import { KINDS, type PostgresOptions, readOptions } from "../../shared/postgres/config/options.ts";
import { postgres } from "./postgres.ts";

/** Where a database is: a connection string, a Hyperdrive binding, the options of `postgres()`, or any connector. */
export type ConnectTarget = string | URL | HyperdriveBinding | PostgresOptions | Connector;

/**
 * The second argument of {@link connect}: the client's options (docs/options.md), and two for Hyperdrive. `cached`
 * (whether the query cache is on) applies to every target. `fresh` (a second binding with the cache off) applies to the
 * first target only.
 */
export type ClientOptions =
  & CommonOptions
  & Pick<PostgresOptions, "cached" | "fresh">;

/**
 * The options in the second argument of {@link connect} that shape the values of results and parameters. They apply to
 * every target. They are refused beside a connector, and if a target has another value.
 */
export type ValueOptions = Pick<
  PostgresOptions,
  "types" | "transform" | "timestamp" | "temporal" | "connection"
>;

/**
 * Creates a client. No connection is opened before the client's first use, so `connect` can be called at the top level
 * of a module on every platform.
 *
 * A single target becomes the endpoint `db`; a list becomes `db1`, `db2` and so on. Until the servers report their
 * roles, all targets after the first count as replicas. The first counts as the primary if it uses holdfast's own
 * driver without Hyperdrive; otherwise its role is detected. `readPreference` decides whether reads go to replicas.
 *
 * @throws an `OptionError` that lists every invalid option
 *
 * @example
 * ```ts
 * import { connect } from "holdfast/postgres";
 *
 * const db = connect(["postgres://app@db-a/shop", "postgres://app@db-b/shop"], {
 *   readPreference: "secondaryPreferred",
 * });
 * const { rows } = await db.query("select * from users where active = $1", [true]);
 * ```
 */
export function connect(
  target: ConnectTarget | undefined | readonly (ConnectTarget | undefined)[],
  options: ClientOptions & ValueOptions = {},
): Holdfast {
  const driver: Driver = {
    dialect: "postgres",
    connectorOptions: KINDS,
    misplaced: {
      statement_timeout: "connect({ url, statementTimeoutMs })",
      ssl: "connect({ url, tls }) or sslmode in the URL",
    },
    ifUnset: IF_UNSET,
    ownOptions: CACHE_OPTIONS,
    values: {
      names: VALUE_OPTIONS satisfies readonly (keyof ValueOptions)[],
      problemsOf: (values) => readOptions(values).problems,
    },
    connectorOf: (one, path, values, first) =>
      connectorOf(one, path, values, {
        cached: options.cached,
        fresh: first ? undefined : options.fresh,
      }),
  };
  return connectWith(driver, target, options);
}

const VALUE_OPTIONS = ["types", "transform", "timestamp", "temporal", "connection"] as const;
const CACHE_OPTIONS = ["cached", "fresh"] as const;
const IF_UNSET = "a connection string or a Hyperdrive binding";

function connectorOf(
  target: NonNullable<unknown>,
  path: string,
  values: ValueOptions,
  cache: Record<"cached" | "fresh", unknown>,
): Connector {
  const cacheOption = CACHE_OPTIONS.find((name) => cache[name] !== undefined);
  if (isConnector(target)) {
    if (cacheOption === undefined) return target;
    const allowed = `no value with a connector. Use postgres(binding, { ${cacheOption} })`;
    throw new OptionError([{ path: cacheOption, value: "one", allowed }]);
  }
  // With an unset `connectionString`, `postgres()` would fall back to PGHOST and might reach another database.
  const isUnset = typeof target === "object" && !isBinding(target) &&
    Object.entries(target).some(([name, value]) => name === "connectionString" && !value);
  if (isUnset) {
    throw new OptionError([{
      path: `${path}.connectionString`,
      value: "undefined",
      allowed: IF_UNSET,
    }]);
  }
  if (cacheOption === undefined && Object.keys(values).length === 0) {
    return postgres(target as PostgresOptions);
  }
  const more = cache as PostgresOptions; // `postgres()` validates the values
  const isOptions = typeof target === "object" && !(target instanceof URL) && !isBinding(target) &&
    !(target instanceof Promise);
  return isOptions
    ? postgres({ ...more, ...withValues(target, values, path) })
    : postgres(target as HyperdriveBinding, { ...more, ...values });
}
