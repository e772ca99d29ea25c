/**
 * `connect()`: creates a client from one or more addresses.
 *
 * @module
 */

import { LISTED } from "../../src/model/endpoint.ts";
import { createHoldfast } from "../../src/entries/create-holdfast.ts";
import { OptionError, UsageError } from "../../src/errors.ts";
import type { Holdfast } from "../../src/holdfast.ts";
import type { EndpointOptions, HoldfastOptions } from "../../src/options/types.ts";
import type { Connector } from "../../src/ports/connector.ts";
import { type HyperdriveBinding, isBinding } from "./config/hyperdrive.ts";
import type { PostgresOptions } from "./config/options.ts";
import { postgres } from "./postgres.ts";

/** Where a database is: a connection string, a Hyperdrive binding, the options of `postgres()`, or any connector. */
export type ConnectTarget = string | URL | HyperdriveBinding | PostgresOptions | Connector;

/**
 * The options of {@link connect}: those of `createHoldfast` except `endpoints`, and two for Hyperdrive. `cached`
 * (whether the query cache is on) applies to every target. `fresh` (a second binding with the cache off) applies to the
 * first target only.
 */
export type ClientOptions =
  & Omit<HoldfastOptions, "endpoints">
  & Pick<PostgresOptions, "cached" | "fresh">;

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
  options: ClientOptions = {},
): Holdfast {
  if (typeof options !== "object" || options === null || "endpoints" in options) {
    throw new UsageError(
      "connect(url, options) takes the options of createHoldfast without endpoints. " +
        "Several addresses are a list: connect([primary, replica])",
    );
  }
  refuseMisplaced(options);
  const { cached, fresh, ...settings } = options;
  const endpoints: EndpointOptions[] = isList(target)
    ? target.map((one, index) => {
      const cache = { cached, fresh: index === 0 ? fresh : undefined };
      return listed(connectorOf(one, `connect([…])[${index}]`, cache), index);
    })
    : [{ id: "db", connector: connectorOf(target, "connect(…)", { cached, fresh }) }];
  const db = createHoldfast({ ...settings, endpoints });
  db.isScopedByDefault = true;
  return db;
}

/**
 * Creates the endpoint for one target of a list. The first target starts as the primary only with holdfast's own driver
 * outside Hyperdrive (`runsSteps`), where the login can reveal a wrong role. Hyperdrive's login cannot: after a
 * failover, each new isolate would begin a transaction on a replica.
 */
function listed(connector: Connector, index: number): EndpointOptions {
  const endpoint = { id: `db${index + 1}`, connector, [LISTED]: true };
  if (index > 0) return { ...endpoint, role: "replica" };
  return connector.runsSteps === true ? { ...endpoint, role: "primary" } : endpoint;
}

/** Options of `pg`, postgres.js or `postgres()` that users pass here by mistake, each with its correct form. */
const MISPLACED: Readonly<Record<string, string>> = {
  max: "pool: { max }",
  min: "pool: { min }",
  idleTimeoutMillis: "pool: { idleTimeoutMs }",
  idle_timeout: "pool: { idleTimeoutMs }",
  connectionTimeoutMillis: "pool: { acquireTimeoutMs }",
  query_timeout: "execution: { timeout: { queryMs } }",
  timeoutMs: "execution: { timeout: { queryMs } }",
  statement_timeout: "connect({ url, statementTimeoutMs })",
  ssl: "connect({ url, tls })",
  tls: "connect({ url, tls })",
  password: "connect({ url, password })",
  prepare: "connect({ url, prepare })",
  types: "connect({ url, types })",
  timestamp: "connect({ url, timestamp })",
  transform: "connect({ url, transform })",
};

function refuseMisplaced(options: object): void {
  const problems = Object.keys(options).filter((path) => Object.hasOwn(MISPLACED, path))
    .map((path) => ({ path, value: "a misplaced option", allowed: MISPLACED[path] ?? "" }));
  if (problems.length > 0) throw new OptionError(problems);
}

function isList(target: unknown): target is readonly unknown[] {
  return Array.isArray(target);
}

/** Detects two mistaken ways to pass several servers: comma-joined URLs, and `{ primary, replicas }`. */
function namesSeveral(target: NonNullable<unknown>): boolean {
  if (typeof target === "string") return /^postgres[^?]*,\s*postgres(?:ql)?:\/\//.test(target);
  return Object.hasOwn(target, "primary") || Object.hasOwn(target, "replicas");
}

function connectorOf(
  target: unknown,
  path: string,
  cache: Record<"cached" | "fresh", unknown>,
): Connector {
  const cacheOption = (["cached", "fresh"] as const).find((name) => cache[name] !== undefined);
  if (typeof target === "object" && target !== null && "dialect" in target) {
    // A `pooled()` connector keeps its connections in Durable Objects, which are named after its `endpoint` option.
    // Only `onCloudflare` supplies a default. The ids from `connect()` (`db`, `db1` …) cannot serve as one, because
    // clients of different databases would then share the same objects.
    if ("servedAs" in target && Reflect.get(target, "endpoint") === undefined) {
      const allowed = "a name for its objects: pooled(connector, { by, endpoint })";
      throw new OptionError([{ path: `${path}.endpoint`, value: "none", allowed }]);
    }
    if (cacheOption === undefined) return target as Connector;
    const allowed = `nothing: give it to the connector, postgres(binding, { ${cacheOption} })`;
    throw new OptionError([{ path: cacheOption, value: "given beside a connector", allowed }]);
  }
  // With an unset `connectionString`, `postgres()` would fall back to PGHOST and might reach another database.
  const isUnset = typeof target === "object" && target !== null && !isBinding(target) &&
    Object.entries(target).some(([name, value]) => name === "connectionString" && !value);
  if (isUnset) return connectorOf(undefined, `${path}.connectionString`, cache);
  if (target === undefined || target === null || target === "") {
    const allowed =
      "a connection string or a Hyperdrive binding: is the variable, or the binding, set here?";
    throw new OptionError([{ path, value: target === "" ? '""' : String(target), allowed }]);
  }
  if (typeof target === "string" && target.startsWith("mysql:")) {
    const allowed = 'a PostgreSQL URL, or connect(planetscale(url)) with "holdfast/planetscale"';
    throw new OptionError([{ path, value: "a MySQL connection string", allowed }]);
  }
  if (namesSeveral(target)) {
    const allowed = "one address, or a list: connect([primary, replica])";
    throw new OptionError([{ path, value: "several URLs", allowed }]);
  }
  if (cacheOption === undefined) return postgres(target as PostgresOptions);
  const more = cache as PostgresOptions; // `postgres()` validates the values
  const isOptions = typeof target === "object" && !(target instanceof URL) && !isBinding(target);
  return isOptions ? postgres({ ...more, ...target }) : postgres(target as HyperdriveBinding, more);
}
