/**
 * Slow start (Envoy): an endpoint that came back gets its load little by little.
 *
 * @module
 */

import { admitsByRamp, isOver, type Ramp } from "./rules/slow-start.ts";
import { forget } from "./rules/load.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { isBarred } from "../model/role-event.ts";
import type { Member } from "../model/topology.ts";
import { endpointsOf } from "../topology/find-endpoints.ts";

/**
 * Begins the slow start of an endpoint that came back. Its old answer times are forgotten: a peak
 * from before the outage kept calls away for half a minute.
 */
export function beginSlowStart(client: HealthClient, endpoint: HealthEndpoint): void {
  const { rampMs } = client.settings;
  forget(endpoint.member.load);
  // No other endpoint could take its load meanwhile.
  if (!hasPeer(client, endpoint) || rampMs === 0 || isBarred(endpoint.member.role)) return;
  endpoint.ramp = { startedAt: client.runtime.clock.now(), overMs: rampMs };
  client.bus.emit({ type: "ramp", endpoint: endpoint.id, phase: "started", overMs: rampMs });
}

/** Follows the slow start of all processes together: each sends the same share of its load, and the shares add up. */
export function joinSlowStart(
  client: HealthClient,
  endpoint: HealthEndpoint,
  ramp: Ramp,
  now: number,
): void {
  const { circuit, member } = endpoint;
  if (isOver(ramp, now) || circuit.phase !== "closed" || isBarred(member.role)) return;
  const isNew = !endpoint.ramp;
  endpoint.ramp = ramp;
  if (isNew) {
    client.bus.emit({ type: "ramp", endpoint: endpoint.id, phase: "started", overMs: ramp.overMs });
  }
}

function hasPeer(client: HealthClient, { id, member }: HealthEndpoint): boolean {
  return client.topology.members.some((other) =>
    other.endpoint.id !== id && other.role === member.role && !other.draining
  );
}

/** Ends the slow starts that are over: without calls nothing else would. */
export function endSlowStarts(client: HealthClient, now: number): void {
  for (const endpoint of client.endpoints.values()) passesRamp(client, endpoint, now, 0);
}

/** Leaves out the members whose slow start does not admit this call, unless none admits it. */
export function afterSlowStart(
  client: HealthClient,
  members: readonly Member[],
  now: number,
): readonly Member[] {
  if (!members.some(({ endpoint }) => client.endpoints.get(endpoint.id)?.ramp)) return members;
  const admitted = endpointsOf(client, members).filter((one) => passesRamp(client, one, now));
  return admitted.length > 0 ? admitted.map(({ member }) => member) : members;
}

/** Whether a call may go to an endpoint during its slow start; ends one that is over. */
function passesRamp(
  client: HealthClient,
  endpoint: HealthEndpoint,
  now: number,
  draw: number = client.runtime.random(),
): boolean {
  const { ramp } = endpoint;
  if (!ramp) return true;
  if (!isOver(ramp, now)) return admitsByRamp(ramp, now, draw);
  endpoint.ramp = undefined;
  client.bus.emit({ type: "ramp", endpoint: endpoint.id, phase: "done", overMs: ramp.overMs });
  return true;
}
