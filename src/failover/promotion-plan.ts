/**
 * The short plan of a failover: promotes the replica, if it is promotable, and then switches the roles.
 *
 * @module
 */

import { type Bound, cancelAll, type CancelSet, wait, withTimeout } from "../async/wait.ts";
import { FailoverError, HoldfastError } from "../errors.ts";
import { declaredId } from "../model/endpoint.ts";
import { Failure, messageOf } from "../model/failure.ts";
import type { RoleReport } from "../model/role-report.ts";
import { generationOf } from "../model/topology.ts";
import { openConnection } from "../pool/open-connection.ts";
import type { Connection } from "../ports/connector.ts";
import { callHook } from "./hooks.ts";
import { adoptNewPrimary, emitFailed, POLL_MS, unreachable } from "./run-failover.ts";
import type { FailoverPlan, FailoverTerms, PlanResult } from "./run-failover.ts";
import type { FailoverEndpoint, FailoverScope } from "./state.ts";
import { requestCheck } from "../health/probes/requests.ts";

/** How long statements under way on the old primary may still take. A frozen one must not delay the failover. */
const QUIET_MS = 300;

export function promotionPlan(
  scope: FailoverScope,
  from: FailoverEndpoint,
  to: FailoverEndpoint,
  terms: FailoverTerms & { readonly isRolesOnly?: boolean },
): FailoverPlan {
  const { client } = scope;
  const { clock } = client.runtime;
  const deadlineAt = terms.startedAt + terms.timeoutMs;
  const { promotable, access } = to.member.endpoint;
  const promotes = promotable && access !== "readOnly" && !terms.isRolesOnly;
  const cancels: CancelSet = new Set();
  let { whyNotYet } = terms;
  return { from, to, terms, promotes, run };

  async function run(): Promise<PlanResult> {
    const wasDown = from.health.state === "down";
    // All waiting ends when the failover must stop or the client closes.
    const cut = (): void => cancelAll(cancels);
    client.cancels.add(cut);
    const unheed = client.bus.on("health", () => whyNotYet?.() === undefined ? undefined : cut());
    try {
      await awaitLastWrites();
      refuseIf(whyNotYet?.());
      const report = promotes ? await connectAndPromote() : undefined;
      adoptNewPrimary(client, from, to, report);
      return { to: to.id, promoted: report !== undefined, generation: report?.generation };
    } catch (error) {
      // The old primary came back: the replicas asked in this outage do not matter in the next one.
      if (wasDown && from.health.state === "alive") from.askedToPromote = [];
      emitFailed(client, from.id, to.id, messageOf(error));
      throw error;
    } finally {
      client.cancels.delete(cut);
      unheed();
    }
  }

  /** Waits a moment for statements on the old primary: commits acknowledged after the promotion would be lost. */
  async function awaitLastWrites(): Promise<void> {
    const giveUpAt = clock.now() + QUIET_MS;
    while (from.member.load.inFlight > 0 && clock.now() < giveUpAt) {
      refuseIf(whyNotYet?.());
      await wait(client, undefined, POLL_MS);
    }
  }

  async function connectAndPromote(): Promise<RoleReport | undefined> {
    let connection: Connection | undefined;
    try {
      connection = await openConnection(to.connector, bound(client.settings.pool.connectTimeoutMs));
      const report = await withTimeout(connection.inspect(), bound(), late);
      if (report.role !== "primary") return await promote(connection);
      // An old primary that came back still reports itself a primary, and only its generation shows its age.
      if ((report.generation ?? Infinity) >= generationOf(client.topology)) return report;
      throw failed(
        `Endpoint "${to.id}" is an old primary that was failed over before: make it a replica first`,
      );
    } catch (thrown) {
      refuseIf(whyNotYet?.());
      if (thrown instanceof HoldfastError) throw thrown;
      scope.keep(requestCheck(scope, to));
      const isAsked = from.askedToPromote.includes(to.id);
      if (thrown instanceof Failure && thrown.origin === "network" && !isAsked) {
        throw failed(unreachable(to.id, thrown));
      }
      const message = thrown instanceof Failure ? thrown.message : String(thrown);
      throw failed(`Endpoint "${to.id}" could not be promoted: ${message}`);
    } finally {
      connection?.destroy();
    }
  }

  /** Promotes the replica, and waits until the database reports itself the primary. */
  async function promote(connection: Connection): Promise<RoleReport | undefined> {
    if (whyNotYet) await probeOldPrimary();
    refuseIf(whyNotYet?.());
    const hook = client.settings.recovery.promote;
    if (connection.promote === undefined && !hook) return undefined;
    // No time is left to see the result.
    if (clock.now() >= deadlineAt) refuseIf("There was no time left");
    // From now on the replica may become the primary at any time.
    whyNotYet = undefined;
    from.askedToPromote = [...new Set([...from.askedToPromote, to.id])];
    const { epoch } = client.topology;
    await callHook(
      bound(),
      late,
      (signal) =>
        hook
          ? hook(declaredId(to.id), { from: declaredId(from.id), epoch, signal })
          : connection.promote?.(),
    );
    for (;;) {
      const report = await withTimeout(connection.inspect(), bound(), late);
      if (report.role === "primary") return report;
      if (clock.now() >= deadlineAt) throw late();
      if ((await wait(client, undefined, POLL_MS)) === "closed") throw late();
    }
  }

  /** Probes the old primary a last time: it may be back, and a promotion cannot be undone. */
  async function probeOldPrimary(): Promise<void> {
    let answers = false;
    const looked = requestCheck(scope, from).then(({ alive }) => {
      answers = alive;
    });
    await wait(client, undefined, QUIET_MS, looked);
    if (answers) refuseIf(`Endpoint "${from.id}" answers again`);
  }

  function bound(mostMs = Infinity): Bound {
    return { clock, limitMs: Math.min(mostMs, Math.max(1, deadlineAt - clock.now())), cancels };
  }

  function refuseIf(because: string | undefined): void {
    if (because === undefined) return;
    throw failed(`${because}: endpoint "${to.id}" was not asked to become the primary`);
  }

  function late(): FailoverError {
    return failed(
      `Endpoint "${to.id}" was asked to become the primary, but did not report itself as the primary in time`,
      "; holdfast follows as soon as it does",
    );
  }

  function failed(because: string, outlook = ""): FailoverError {
    return new FailoverError(`${because}. Roles are unchanged${outlook}`, { endpoint: to.id });
  }
}
