/**
 * What `connect()` of `holdfast/postgres`, `holdfast/neon` and `holdfast/planetscale` have in common.
 *
 * @module
 */

import { OptionError, type OptionProblem, UsageError } from "../errors.ts";
import type { Holdfast } from "../holdfast.ts";
import { LISTED } from "../model/endpoint.ts";
import { quietly } from "../model/quietly.ts";
import type { EndpointOptions, HoldfastOptions } from "../options/types.ts";
import type { Connector } from "../ports/connector.ts";
import { Inspector, show, withInherited } from "../ports/inspector.ts";
import { selectsReplica } from "../topology/presumed-primary.ts";
import { RULES } from "../options/generated/rules.ts";
import { resolveOptions } from "../options/resolve.ts";
import { ALL } from "./all-capabilities.ts";
import { connectError, type OptionNames, ownOptionsOf, targetPath } from "./connect-problems.ts";
import { readValues, type Values } from "./connect-values.ts";
import { createHoldfast } from "./create-holdfast.ts";
import { closeUnused } from "../client/endpoints.ts";

export { withValues } from "./connect-values.ts";

/** The second argument of `connect`: the client's options (docs/options.md). */
export type ClientOptions = Omit<HoldfastOptions, "endpoints"> & {
  /**
   * If a URL is missing or invalid, each call fails with the `OptionError`, and `connect` does not throw it. For builds
   * that load the module without its environment, such as `next build`.
   *
   * @default {false}
   */
  readonly deferUrlCheck?: boolean;
};

/** What differs between the entries. */
export interface Driver extends OptionNames {
  readonly dialect: Connector["dialect"];
  /** What an error asks for if a target is missing. */
  readonly ifUnset?: string;
  /**
   * Makes a target's connector, with the value options. `first` is that of the first target of a list, for the other
   * targets.
   */
  connectorOf(
    target: NonNullable<unknown>,
    path: string,
    values: Values,
    first?: Connector,
  ): Connector;
}

/** Creates the client for one target or a list of them. */
export function connectWith(driver: Driver, target: unknown, options: ClientOptions): Holdfast {
  if (typeof options !== "object" || options === null || "endpoints" in options) {
    throw new UsageError(
      "connect(url, options) takes an options object without endpoints. " +
        "For several URLs, use connect([primary, replica])",
    );
  }
  const inspector = new Inspector();
  inspector.record("options", options);
  inspector.finish();
  const { deferUrlCheck, ...others } = withInherited(options, [
    "deferUrlCheck",
    ...Object.keys(RULES[""]),
  ]);
  for (const name of ownOptionsOf(driver)) Reflect.deleteProperty(others, name);
  const hasConnector = [target].flat().some((one) => one && isConnector(one));
  const { values, problems: ofValues } = readValues(driver.values, options, hasConnector);
  const found = [...ofValues];
  const all = { ...others, endpoints: endpointsOf(driver, target, values, found) };
  try {
    if (found.length === 0) {
      const db = createHoldfast(all);
      db["~isScopedByDefault"] = true;
      return db;
    }
    resolveOptions(all, ALL); // only for its problems
  } catch (error) {
    found.push(...problemsOf(error));
  }
  const problems = found.map((one) => withAdvice(one, target, deferUrlCheck === true));
  const toError = (): OptionError => connectError(driver, target, problems);
  if (deferUrlCheck !== true || ofValues.length > 0) throw toError();
  // The client starts closed. If another option is invalid, this throws again.
  const unused = unusedConnector(driver);
  const db = connectWith({ ...driver, connectorOf: () => unused }, unused, others);
  closeUnused(db["~sessionOfTools"]["~parts"].client, toError);
  return db;
}

/** Throws any error but an `OptionError` again. */
function problemsOf(error: unknown): readonly OptionProblem[] {
  if (error instanceof OptionError) return error.problems;
  throw error;
}

/** Takes the place of an invalid target, so that the other options can be checked. */
function unusedConnector({ dialect }: Driver): Connector {
  return {
    name: "none",
    dialect,
    transport: "socket",
    transactions: true,
    streams: true,
    connect: () => Promise.reject(new UsageError("The URL is invalid")),
  };
}

/** Adds to `problems` why a target has no connector. */
function endpointsOf(
  driver: Driver,
  target: unknown,
  values: Values,
  problems: OptionProblem[],
): EndpointOptions[] {
  let first: Connector | undefined;
  const connectorOf = (one: unknown, index: number): Connector => {
    const path = targetPath(target, index);
    try {
      const connector = driver.connectorOf(checkTarget(driver, one, path), path, values, first);
      first ??= connector;
      return connector;
    } catch (error) {
      problems.push(...problemsOf(error));
      return unusedConnector(driver);
    }
  };
  return Array.isArray(target) && target.length > 0
    ? target.map(connectorOf).map(listed)
    : [{ id: "db", connector: connectorOf(target, 0) }];
}

/** Adds the advice for a missing address. If a list has another address, the environment is there, and this is no build. */
function withAdvice(problem: OptionProblem, target: unknown, isDeferred: boolean): OptionProblem {
  const isUnset = /connect(?:or|\()(?!.*endpoint$)/.test(problem.path) &&
    /^(?:undefined|null|none$|an empty)/.test(problem.value);
  if (!isUnset) return problem;
  const targets = [target].flat();
  let { allowed } = problem;
  if (!targets.some(hasAddress)) {
    allowed += ". Check that the variable is set";
    if (!isDeferred) allowed += ". To build without it, use connect(url, { deferUrlCheck: true })";
  } else if (!targets.every(hasAddress)) {
    allowed += ". Set it, or if it is optional, use connect([primary, replica].filter(Boolean))";
  }
  return { ...problem, allowed };
}

function hasAddress(target: unknown): boolean {
  if (!target || typeof target !== "object") return !!target;
  if (isConnector(target)) return !target.problems?.length;
  // Outside a request, reading a field of a Hyperdrive binding may throw.
  return quietly(() =>
    ["url", "connectionString", "hyperdrive", "host"].some((name) => Reflect.get(target, name))
  ) ?? true;
}

/** Whether a target is a connector already. */
export function isConnector(target: NonNullable<unknown>): target is Connector {
  return typeof target === "object" && "dialect" in target;
}

/**
 * Creates the endpoint for one target of a list. The first target starts as the primary only with holdfast's own driver
 * outside Hyperdrive (`runsSteps`), where the login can reveal a wrong role. Hyperdrive's login cannot: after a
 * failover, each new isolate would begin a transaction on a replica. It also does if all others select replicas.
 */
function listed(connector: Connector, index: number, all: readonly Connector[]): EndpointOptions {
  const endpoint = { id: `db${index + 1}`, connector, [LISTED]: true };
  if (index > 0) return { ...endpoint, role: "replica" };
  const isOnlyCandidate = all.length > 1 &&
    all.every((one, at) => selectsReplica({ connector: one }) === at > 0);
  return connector.runsSteps === true || isOnlyCandidate
    ? { ...endpoint, role: "primary" }
    : endpoint;
}

/** Returns the target, unless it is one of the usual mistakes. */
function checkTarget(driver: Driver, target: unknown, path: string): NonNullable<unknown> {
  const address = driver.ifUnset ?? "a connection string";
  if (target === undefined || target === null || target === "") {
    throw invalidTarget(path, show(target), address);
  }
  if (Array.isArray(target) && target.length === 0) {
    throw invalidTarget(path, "an empty list", address);
  }
  if (isConnector(target)) {
    // A `pooled()` connector keeps its connections in Durable Objects, which are named after its `endpoint` option.
    // Only `onCloudflare` supplies a default. The ids from `connect()` (`db`, `db1` …) cannot serve as one, because
    // clients of different databases would then share the same objects.
    if ("servedAs" in target && Reflect.get(target, "endpoint") === undefined) {
      const allowed = "a name. Use pooled(connector, { by, endpoint })";
      throw invalidTarget(`${path}.endpoint`, "none", allowed);
    }
    return target;
  }
  refuseEndpointOptions(target, path);
  refuseWrongUrl(driver, target, path);
  return target;
}

function invalidTarget(path: string, value: string, allowed: string): OptionError {
  return new OptionError([{ path, value, allowed }]);
}

/** Throws if the target has options of an endpoint. */
function refuseEndpointOptions(target: NonNullable<unknown>, path: string): void {
  const { id, role, url, connector } = target as Record<string, unknown>;
  if (connector || url && (id || role)) {
    const allowed =
      "a URL. Use connect([primary, replica]), or createHoldfast({ endpoints: [{ id, role, connector }] })";
    throw invalidTarget(path, "an endpoint's options", allowed);
  }
}

/** Throws for a URL of the other dialect, and for several URLs in one target. */
function refuseWrongUrl(driver: Driver, target: NonNullable<unknown>, path: string): void {
  const text = typeof target === "string" || target instanceof URL ? String(target) : "";
  if (driver.dialect === "postgres" && text.startsWith("mysql:")) {
    const allowed = 'a PostgreSQL URL. Use "holdfast/planetscale"';
    throw invalidTarget(path, "a MySQL connection string", allowed);
  }
  if (driver.dialect === "mysql" && /^postgres(?:ql)?:/.test(text)) {
    const allowed = 'a MySQL URL. Use "holdfast/postgres" or "holdfast/neon"';
    throw invalidTarget(path, "a PostgreSQL connection string", allowed);
  }
  if (
    /^(?:postgres|mysql)[^?]*,\s*(?:postgres(?:ql)?|mysql):\/\//.test(text) ||
    Object.hasOwn(target, "primary") || Object.hasOwn(target, "replicas")
  ) throw invalidTarget(path, "several URLs", "a URL. Use connect([primary, replica])");
}
