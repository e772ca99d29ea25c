/**
 * Names each `pooled()` connector after its endpoint's id, unless the connector already has a name. The Worker uses the
 * name to address the Durable Objects that hold the endpoint's connections. Those objects use the same name to find the
 * connector in the client options.
 *
 * @module
 */

import { OptionError, type OptionProblem } from "../../../../src/errors.ts";
import type { HoldfastOptions } from "../../../../src/options/types.ts";
import type { Connector } from "../../../../src/ports/connector.ts";
import type { PooledConnector } from "./pooled.ts";

/** Whether the connector was created by `pooled()`. */
export function isPooled(connector: Connector): connector is PooledConnector {
  return connector.name === "pooled" && "servedAs" in connector;
}

/**
 * Returns the options with a name on each pooled connector. Malformed options are left for validation to reject.
 *
 * @throws an `OptionError` if two connectors have the same name, since both would reach the first one's database
 */
export function withObjectNames(options: HoldfastOptions): HoldfastOptions {
  const given: unknown = options;
  if (typeof given !== "object" || given === null || !Array.isArray(options.endpoints)) {
    return options;
  }
  const endpoints: readonly DeclaredEndpoint[] = options.endpoints;
  const named = endpoints.map((endpoint) => {
    if (!isPooledEndpoint(endpoint)) return endpoint;
    return { ...endpoint, connector: endpoint.connector.servedAs(endpoint.id) };
  });
  rejectDuplicateNames(named);
  return { ...options, endpoints: named };
}

function rejectDuplicateNames(endpoints: readonly DeclaredEndpoint[]): void {
  const names = endpoints.map((one) => isPooledEndpoint(one) ? one.connector.endpoint : undefined);
  const problems = names.flatMap((name, at): OptionProblem[] => {
    if (name === undefined || names.indexOf(name) === at) return [];
    return [{
      path: `endpoints[${at}].connector.endpoint`,
      value: JSON.stringify(name),
      allowed: "a unique name. Pooled endpoints with the same name would share connections",
    }];
  });
  if (problems.length > 0) throw new OptionError(problems);
}

type DeclaredEndpoint = HoldfastOptions["endpoints"][number];

function isPooledEndpoint(
  endpoint: DeclaredEndpoint,
): endpoint is DeclaredEndpoint & { readonly connector: PooledConnector } {
  const connector: unknown = (endpoint as Partial<DeclaredEndpoint> | null)?.connector;
  return typeof connector === "object" && connector !== null && isPooled(connector as Connector);
}
