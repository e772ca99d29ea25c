/**
 * An endpoint with several hosts is one member of the topology for each. This file says which of them is in use, and keeps
 * their order where several could be the primary.
 *
 * @module
 */

import { declaredId } from "../model/endpoint.ts";
import type { Failure } from "../model/failure.ts";
import type { RoleReport } from "../model/role-report.ts";
import { isSameServer } from "../topology/rules/members.ts";
import { updateTopology } from "../topology/update-topology.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";

/** The hosts of the endpoint with this id, in their order. An endpoint with one address is its own only host. */
export function hostsOf<E extends HealthEndpoint>(
  { endpoints }: { readonly endpoints: ReadonlyMap<string, E> },
  id: string,
): E[] {
  return [...endpoints.values()].filter((one) =>
    (one.member.endpoint.host?.of.id ?? one.id) === id
  );
}

/** The host whose role and health the application sees as the endpoint's. */
export function hostInUse<E extends HealthEndpoint>(hosts: readonly E[]): E | undefined {
  return hosts.toSorted((one, other) => rankOf(one) - rankOf(other))[0];
}

/** Whether it is an endpoint with one address, or the host in use. */
export function isInUse(client: HealthClient, endpoint: HealthEndpoint): boolean {
  const { host } = endpoint.member.endpoint;
  return !host || hostInUse(hostsOf(client, host.of.id)) === endpoint;
}

/** The lowest comes first. A primary that is down stays in use until it has a successor: alerts have to show it. */
function rankOf({ member, health, circuit, answered }: HealthEndpoint): number {
  const { role, endpoint, said: lastReport } = member;
  if (role === "primary" && endpoint.host?.wanted !== "standby") return 0;
  const trouble = health.state === "alive" && circuit.phase === "closed" ? 0 : 4;
  // At the start a standby may answer before the primary.
  if (role === "unknown") return trouble + 2;
  if (role !== "replica" || lastReport?.report.role === "primary") return trouble + 4;
  return trouble + (answered > 0 ? 1 : 3);
}

/** Whether another host of the same endpoint may be alive. */
export function hasLivingHost(client: HealthClient, endpoint: HealthEndpoint): boolean {
  return hostsOf(client, declaredId(endpoint.id)).some((one) =>
    one !== endpoint && one.health.state !== "down"
  );
}

/** The further attempts of a call that could not connect to a host: libpq tries every host within one connect. */
export function spareAttempts(
  client: HealthClient,
  { member: { endpoint: { host } } }: HealthEndpoint,
  failure: Failure | undefined,
): number {
  if (!host || failure?.phase !== "connecting") return 0;
  return hostsOf(client, host.of.id).length - 1;
}

/** Whether a search may find a host for a read: some get none before their role is known (`routing/rules/hosts.ts`). */
export function hasUnknownHost({ topology }: HealthClient): boolean {
  return topology.members.some((m) => m.endpoint.host !== undefined && m.role === "unknown");
}

/**
 * Whether a host's report is to be applied. Several hosts may rightly report that they are the primary: poolers in front of
 * one server, or the nodes of a distributed database. The first in the list is used until it does not answer.
 */
export function takesTurn(
  client: HealthClient,
  endpoint: HealthEndpoint,
  report: RoleReport,
): boolean {
  if (report.role !== "primary" || endpoint.member.role !== "unknown") return true;
  const leader = hostsOf(client, declaredId(endpoint.id))
    .find(({ member }) => member.role === "primary")?.member;
  if (!leader) return true;
  const isPlain = report.generation === undefined && leader.generation === undefined;
  if (!leader.absence) return !isPlain;
  if (isPlain || isSameServer(leader.said?.report, report)) {
    // It is no outdated primary, only an address that has failed.
    const member = { ...leader, role: "unknown", said: undefined, claim: undefined } as const;
    updateTopology(client, { type: "removed", id: leader.endpoint.id });
    updateTopology(client, { type: "added", member });
  }
  return true;
}

/** Whether an endpoint with another declared id stays: the last one is never removed. */
export function hasOthers({ topology }: HealthClient, id: string): boolean {
  return topology.members.some((m) => declaredId(m.endpoint.id) !== id && !m.draining);
}
