/**
 * Failback: the declared primary becomes the primary again after it has been a healthy replica for a while without a break.
 *
 * @module
 */

import { primaryOf } from "../topology/rules/members.ts";
import { declaredId } from "../model/endpoint.ts";
import { UsageError } from "../errors.ts";
import { changePrimary } from "./switchover.ts";
import { actsForAll } from "./failover-preconditions.ts";
import { isReplicated } from "./server-sessions.ts";
import type { FailoverClient, FailoverEndpoint } from "./state.ts";

/** The endpoint declared as the primary; `undefined`: none was, or it is being removed. */
function declaredPrimary(client: FailoverClient): FailoverEndpoint | undefined {
  return [...client.endpoints.values()].find(({ member: { endpoint, draining } }) =>
    endpoint.role === "primary" && endpoint.access === "readWrite" && !draining
  );
}

/** The endpoints of a failback. Throws a `UsageError` if there is nothing to go back from. */
export function failbackEndpoints(
  client: FailoverClient,
): { readonly from: string; readonly to: string } {
  const home = declaredPrimary(client);
  if (!home) throw new UsageError("No endpoint was declared as the primary");
  const primary = primaryOf(client.topology)?.endpoint.id;
  const [from, to] = [primary && declaredId(primary), declaredId(home.id)];
  if (from !== undefined && from !== to) return { from, to };
  throw new UsageError(
    `There is nothing to go back from: ${
      primary === undefined ? "no endpoint" : `"${primary}"`
    } is the primary`,
  );
}

/** Begins automatic failbacks. */
export function watchFailback(client: FailoverClient): void {
  client.bus.on("probe", ({ endpoint }) => {
    const home = declaredPrimary(client);
    if (home?.id === endpoint) consider(client, home);
  });
  // Any change of state begins the hold-down anew, also between two health checks.
  const forget = ({ endpoint }: { readonly endpoint: string }): void => {
    if (declaredPrimary(client)?.id === endpoint) {
      client.failoverMemory.healthyReplicaSince = undefined;
    }
  };
  client.bus.on("health", forget);
  client.bus.on("role", forget);
  client.bus.on("circuit", forget);
}

function consider(client: FailoverClient, home: FailoverEndpoint): void {
  const { failoverMemory, settings, runtime: { clock } } = client;
  const primary = [...client.endpoints.values()].find(({ member }) => member.role === "primary");
  if (!primary || !isFit(home)) {
    failoverMemory.healthyReplicaSince = undefined;
    return;
  }
  const now = clock.now();
  failoverMemory.healthyReplicaSince ??= now;
  if (now - failoverMemory.healthyReplicaSince < settings.recovery.failbackAfterMs) return;
  if (client.runningFailover || failoverMemory.isFailingBack) return;
  if (!actsForAll(client) || !isReplicated(client, primary)) return;
  // One failback per hold-down, also if it fails: an event reports that.
  failoverMemory.healthyReplicaSince = now;
  failoverMemory.isFailingBack = true;
  void changePrimary(client.scope, primary, home, { isFailback: true }).catch(() => {})
    .finally(() => failoverMemory.isFailingBack = false);
}

function isFit({ member, health, circuit, connector }: FailoverEndpoint): boolean {
  return member.role === "replica" && health.state === "alive" && circuit.phase === "closed" &&
    member.endpoint.promotable && connector.followAt !== undefined;
}
