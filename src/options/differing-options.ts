/**
 * Refuses endpoints whose options would give a call other values, tables or rights, depending on
 * the server that answers.
 *
 * @module
 */

import type { Connector } from "../ports/connector.ts";
import { at, type Inspector } from "../ports/inspector.ts";
import { differingOptions } from "../ports/value-options.ts";

/** An endpoint, as far as it is compared. */
export interface ComparedEndpoint {
  readonly id: string;
  readonly connector: Connector | undefined;
}

/** Adds a problem for each option in which the endpoint at `path` differs from an earlier one. */
export function refuseDifferences(
  inspector: Inspector,
  path: string,
  connector: Connector | undefined,
  earlier: readonly ComparedEndpoint[],
): void {
  const own = earlier.length > 0 ? connector?.valueOptions?.() : undefined;
  if (own === undefined) return;
  const refused = new Set<string>();
  for (const other of earlier) {
    for (const name of differingOptions(other.connector?.valueOptions?.() ?? {}, own)) {
      if (refused.has(name)) continue;
      refused.add(name);
      const option = name.split(".").reduce(at, `${path}.connector`);
      inspector.add(option, `another value than at the endpoint "${other.id}"`, adviceFor(name));
    }
  }
}

function adviceFor(name: string): string {
  const [option, setting] = name.split(".");
  const places = setting === undefined ? "each connector" : "each URL or connector";
  return "one value for all servers, so that a result does not depend on which one answers. " +
    `Write connect([primary, replica], { ${option} }), or give ${places} the same value`;
}
