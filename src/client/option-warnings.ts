/**
 * Warns of connectors' options that have no effect.
 *
 * @module
 */

import type { ClientState } from "./client-state.ts";

/** Called at the first call, and whenever an endpoint is added. Each option gets one warning. */
export function warnOfOptions(client: ClientState): void {
  if (client.settings.warnings === false) return;
  for (const [name, line] of ignoredOptions(client)) {
    // Also beside a logger: no event tells of this.
    if (!client.warnedOptions.has(name)) client.runtime.warn?.(`holdfast: ${line}`);
    client.warnedOptions.add(name);
  }
}

type Warning = readonly [option: string, line: string];

function ignoredOptions({ endpoints, settings }: ClientState): Warning[] {
  const warnings: Warning[] = [];
  for (const { connector } of endpoints.values()) {
    for (const { name, advice, isLikeColumnCase } of connector.ignoredOptions ?? []) {
      if (isLikeColumnCase && settings.columnOfKey) continue;
      warnings.push([name, `the option ${name} has no effect. ${advice}`]);
    }
  }
  return warnings;
}
