/**
 * The panic threshold (Envoy): when so few endpoints are healthy that ejections do more harm than
 * good, they are ignored (law 7 of `src/README.md`).
 *
 * @module
 */

import { isInUse } from "./hosts.ts";
import { isPanic } from "./rules/panic-threshold.ts";
import { isBarred } from "../model/role-event.ts";
import type { HealthClient } from "./state.ts";

/** Checks the threshold anew, and emits an event when the result changed. */
export function updatePanic(client: HealthClient): void {
  const now = client.runtime.clock.now();
  let total = 0;
  let healthy = 0;
  for (const endpoint of client.endpoints.values()) {
    if (endpoint.member.draining || isBarred(endpoint.member.role)) continue;
    if (!isInUse(client, endpoint)) continue;
    total++;
    if (endpoint.circuit.phase === "closed" && now >= endpoint.ejectedUntil) healthy++;
  }
  const active = isPanic(healthy, total, client.settings.outlier.panicRatio);
  if (active === client.panic) return;
  client.panic = active;
  client.bus.emit({ type: "panic", active, healthy, total });
}
