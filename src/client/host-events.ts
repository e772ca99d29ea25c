/**
 * The events of an endpoint with several hosts, as the application gets them: under the endpoint's id, with `host`. Role,
 * health and circuit are those of the host in use, so the death of an unused standby does not look like the endpoint's.
 *
 * @module
 */

import { hostInUse, hostsOf, isInUse } from "../health/hosts.ts";
import { updatePanic } from "../health/panic-threshold.ts";
import { declaredId, hostNameOf } from "../model/endpoint.ts";
import type { EventType, HoldfastEvent } from "../model/event.ts";
import type { ObservedRole } from "../model/role-event.ts";
import type { Unstamped } from "../observability/event-bus.ts";
import type { Observer } from "../ports/observer.ts";
import { inSession } from "../sessions/session-context.ts";
import type { ClientState, EndpointState } from "./client-state.ts";

/** `watchHosts` emits these for the whole endpoint. */
const OF_ENDPOINT = ["role", "health", "circuit"] as const;
/** These say how an endpoint is doing, and are passed on for the host in use alone. */
const OF_HOST_IN_USE: readonly EventType[] = [
  "probe",
  "vitals",
  "pool",
  "ejection",
  "ramp",
  "recovery",
];

/** Where events name an endpoint besides `endpoint`, as those of a failover do. */
const OTHER_IDS = ["from", "to"];

/** The role that the application sees while this host is in use. */
export function shownRole({ member: { role, endpoint } }: EndpointState): ObservedRole {
  return role === "unknown" ? endpoint.host?.of.role ?? role : role;
}

function shownState(host: EndpointState): Record<typeof OF_ENDPOINT[number], string> {
  return { role: shownRole(host), health: host.health.state, circuit: host.circuit.phase };
}

/** Until an endpoint with several hosts is removed: emits its changes, and keeps `pool.min` open at the host in use. */
export function watchHosts(client: ClientState, id: string, first: EndpointState): void {
  let warm: EndpointState | undefined;
  let shown = shownState(first);
  const stop = client.bus.on("*", (event) => {
    if (!("from" in event) && event.type !== "endpoint") return;
    const used = hostInUse(hostsOf(client, id));
    if (!used) return stop();
    // Hosts are removed one by one, which is no change of the endpoint's role.
    if (used.member.draining || client.closed) return;
    const [was, host] = [shown, used.member.endpoint.host?.name];
    shown = shownState(used);
    const isOwn = "because" in event && "endpoint" in event && event.endpoint === used.id;
    const because = isOwn ? event.because : `host ${host} is in use now`;
    for (const type of OF_ENDPOINT.filter((one) => shown[one] !== was[one])) {
      const change = { type, endpoint: id, host, from: was[type], to: shown[type] };
      client.bus.emit((type === "role" ? change : { ...change, because }) as Unstamped);
    }
    if (used === warm || used.member.confirmedAt === undefined) return;
    warm?.pool.warm(false);
    warm = used;
    if (client.runtime.background) used.pool.warm();
    updatePanic(client);
  });
}

/** Wraps a listener of the application. */
export function outward(client: ClientState, given: Observer): Observer {
  const listener = inSession(client, given, client.currentSession?.get());
  return (event) => {
    const id = "endpoint" in event ? event.endpoint ?? "" : "";
    const host = hostNameOf(id);
    if (host !== undefined && !isPassedOn(client, event, id)) return;
    let told = host === undefined ? event : { ...event, endpoint: declaredId(id), host };
    for (const key of OTHER_IDS) {
      const other: unknown = Reflect.get(event, key);
      if (typeof other === "string" && hostNameOf(other) !== undefined) {
        told = { ...told, [key]: declaredId(other) };
      }
    }
    return listener(told);
  };
}

function isPassedOn(client: ClientState, event: HoldfastEvent, id: string): boolean {
  if (OF_ENDPOINT.some((type) => type === event.type)) return false;
  const host = client.endpoints.get(id);
  if (OF_HOST_IN_USE.includes(event.type)) return host !== undefined && isInUse(client, host);
  if (event.type !== "endpoint") return true;
  // Once for all hosts: with the first, and for their removal with the last.
  const [first] = hostsOf(client, declaredId(id));
  return first === host;
}
