/**
 * Warns of connectors' options that give other values than the application expects: those in which the endpoints
 * differ.
 *
 * @module
 */

import { declaredId } from "../model/endpoint.ts";
import { haveSameEffect, type ValueOption } from "../ports/value-options.ts";
import type { ClientState } from "./client-state.ts";

/** Called at the first call, and whenever an endpoint is added. Each option gets one warning. */
export function warnOfOptions(client: ClientState): void {
  if (client.settings.warnings === false) return;
  for (const [name, line] of differingOptions(client)) {
    // Also beside a logger: no event tells of this.
    if (!client.warnedOptions.has(name)) client.runtime.warn?.(`holdfast: ${line}`);
    client.warnedOptions.add(name);
  }
}

type Warning = readonly [option: string, line: string];

function differingOptions({ endpoints }: ClientState): Warning[] {
  if (endpoints.size < 2) return [];
  const warnings: Warning[] = [];
  /** The first endpoint that has each option in each form. */
  const firsts: { id: string; name: string; option: ValueOption }[] = [];
  for (const { id, connector } of endpoints.values()) {
    for (const [name, option] of Object.entries(connector.valueOptions?.() ?? {})) {
      const earlier = firsts.filter((one) => one.name === name);
      const other = earlier.find((one) => !haveSameEffect(one.option, option));
      if (other) warnings.push([name, differenceLine(name, other.id, id)]);
      if (!earlier.some((one) => one.option.form === option.form)) {
        firsts.push({ id, name, option });
      }
    }
  }
  return warnings;
}

function differenceLine(name: string, first: string, second: string): string {
  const [option] = name.split(".");
  return `endpoints "${declaredId(first)}" and "${
    declaredId(second)
  }" differ in the option ${name}, ` +
    "so values depend on the server that answers. " +
    `Set it once for all servers, with connect([primary, replica], { ${option} }), or give each connector the same value`;
}
