/**
 * Manual failover: checks an operator's request to change the primary, and carries it out.
 *
 * @module
 */

import { primaryOf } from "../topology/rules/members.ts";
import { declaredId } from "../model/endpoint.ts";
import type { FailoverReport } from "../failover/failover-report.ts";
import { inScope } from "../client/open-scope.ts";
import { startBackgroundTasks } from "../client/background-tasks.ts";
import { isFresh } from "../sharing/shared-state.ts";
import { publish } from "../sharing/broadcast-command.ts";
import {
  type ChangeOptions,
  changePrimary as failover,
  probeBoth,
} from "../failover/switchover.ts";
import { FailoverError, UsageError } from "../errors.ts";
import { endpointOf } from "./find-endpoint.ts";
import { Inspector, show } from "../ports/inspector.ts";
import type { ClientState } from "../client/client-state.ts";
import { requestCheck } from "../health/probes/requests.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { nameInUrl, neededForComparison } from "../topology/doubted-database.ts";
import { isBesideReference, whyOtherDatabase } from "../topology/rules/other-database.ts";

/**
 * Makes `to` the primary in place of `from`. Throws a `UsageError` for a request that makes no sense, or a
 * `FailoverError`.
 */
export async function changePrimary(
  client: ClientState,
  from: string,
  to: string,
  options: ChangeOptions,
): Promise<FailoverReport> {
  const inspector = new Inspector();
  const { isFailback: _, ...given } = inspector.record("options", options);
  inspector.onlyKnown("options", given, ["timeoutMs"]);
  inspector.finish();
  if (from === to) throw new UsageError(`A failover needs two endpoints; both are ${show(from)}`);
  const target = endpointOf(client, to);
  if (target.member.endpoint.access === "readOnly") {
    throw new UsageError(`Endpoint "${to}" is declared read-only: it cannot become the primary`);
  }
  if (target.member.draining) {
    throw new UsageError(`Endpoint "${to}" is being removed: it cannot become the primary`);
  }
  const source = endpointOf(client, from);
  const assumed = primaryOf(client.topology)?.endpoint.id;
  return await inScope(client, async (scope) => {
    // A new client knows neither the recorded primary nor the barred servers.
    if (client.sharedState && !isFresh(client.sharedState, client.runtime.clock.now())) {
      startBackgroundTasks(client);
      await client.hooks.refreshSharedState?.(scope, true);
    }
    const primary = primaryOf(client.topology)?.endpoint.id;
    // A repeated command from a new client names the declared primary, and goes on working.
    const isOther = [assumed, primary].every((id) => id !== undefined && declaredId(id) !== from);
    if (isOther && !(primary === target.id && await probeBoth(scope, source, target))) {
      throw new UsageError(`Endpoint ${show(from)} is not the primary, ${show(primary)} is`);
    }
    const needed = neededForComparison(client, target, nameInUrl(target));
    if (needed.length > 0) await Promise.all(needed.map((one) => requestCheck(scope, one)));
    refuseOtherDatabase(client, target);
    const { isChoice, ...report } = await failover(scope, source, target, options);
    // Other processes see a promotion in the database itself. They learn any other choice from the store.
    if (!report.promoted || isChoice) await publish(client, { type: "failover", from, to });
    return { ...report, from, to };
  });
}

/** Once such a server is promoted, this client has no primary. */
function refuseOtherDatabase({ topology }: ClientState, { id, member }: HealthEndpoint): void {
  const why = whyOtherDatabase(topology, member);
  if (why === undefined || isBesideReference(topology, member)) return;
  throw new FailoverError(
    `Endpoint "${id}" cannot become the primary: ${why}. Roles are unchanged`,
    { endpoint: id },
  );
}
