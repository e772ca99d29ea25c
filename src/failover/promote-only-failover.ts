/**
 * A failover by promotion alone: promotes the replica, if it is promotable, and then switches the roles.
 *
 * @module
 */

import { declaredId } from "../model/endpoint.ts";
import { FailoverError, HoldfastError } from "../errors.ts";
import { Failure } from "../model/failure.ts";
import { generationOf } from "../model/topology.ts";
import type { RoleReport } from "../model/role-report.ts";
import { changePrimary } from "./switchover.ts";
import type { FailoverReport } from "./failover-report.ts";
import { runExclusively } from "./run-exclusively.ts";
import { openConnection } from "../pool/open-connection.ts";
import { isReplicated } from "./server-sessions.ts";
import { probe } from "../health/probe.ts";
import { reportRecovered } from "../health/record-attempt.ts";
import { type Bound, cancelAll, type CancelSet, wait, withTimeout } from "../async/wait.ts";
import { updateTopology } from "../topology/update-topology.ts";
import type { FailoverClient, FailoverEndpoint, FailoverScope } from "./state.ts";

/** pg_promote(true) polls every 100 ms. Polling every few milliseconds sees the new primary sooner. */
const POLL_MS = 5;

/** How long statements under way on the old primary may still take. A frozen one must not delay the failover. */
const QUIET_MS = 300;

/** The default timeout of a failover that a person starts. */
export const FAILOVER_TIMEOUT_MS = 30_000;

/** The limits of a failover. */
export interface FailoverTerms {
  readonly timeoutMs: number;
  /**
   * Why the failover must stop, asked until the replica was asked to promote; `undefined`: it may go on. Only an automatic
   * failover has this check: a person may promote a replica while the primary is alive.
   */
  readonly whyNotYet?: () => string | undefined;
}

/** One failover under way. */
interface FailoverRequest extends FailoverTerms {
  readonly scope: FailoverScope;
  readonly from: FailoverEndpoint;
  readonly to: FailoverEndpoint;
  readonly deadlineAt: number;
  /** Ends all waiting at once when the failover must stop. */
  readonly cancels: CancelSet;
  /** Whether the replica was asked to promote: from then on it may become the primary at any time. */
  isPromotionRequested: boolean;
}

/**
 * Makes `to` the primary instead of `from`. One failover at a time: two could make two primaries.
 *
 * The old primary is fenced before the promotion, as commits that it still acknowledged would be lost: no call goes to `from`
 * meanwhile, and calls that need a primary wait for the result.
 */
export async function failover(
  scope: FailoverScope,
  from: FailoverEndpoint,
  to: FailoverEndpoint,
  terms: FailoverTerms,
): Promise<FailoverReport> {
  const { client } = scope;
  const isByPlan = isReplicated(client, from) && isReplicated(client, to) &&
    to.member.endpoint.promotable;
  if (isByPlan && terms.whyNotYet === undefined) {
    return await changePrimary(scope, from, to, terms.timeoutMs);
  }
  return await runExclusively(client, from, terms, () => handOver(scope, from, to, terms));
}

async function handOver(
  scope: FailoverScope,
  from: FailoverEndpoint,
  to: FailoverEndpoint,
  terms: FailoverTerms,
): Promise<FailoverReport> {
  const { client } = scope;
  const startedAt = client.runtime.clock.now();
  const names = { from: from.id, to: to.id };
  const promotes = to.member.endpoint.promotable && to.member.endpoint.access !== "readOnly";
  const deadlineAt = startedAt + terms.timeoutMs;
  const cancels: CancelSet = new Set();
  const request: FailoverRequest = {
    ...terms,
    scope,
    from,
    to,
    deadlineAt,
    cancels,
    isPromotionRequested: false,
  };
  const wasDown = from.health.state === "down";
  const unguard = stopWhenForbidden(client, request);
  client.bus.emit({ type: "failover", ...names, phase: "started", promoted: promotes });
  try {
    await awaitLastWrites(client, request);
    refuseIfStopped(request);
    const report = promotes ? await promote(client, request) : undefined;
    const promoted = report !== undefined;
    from.askedToPromote = [];
    updateTopology(client, { type: "assigned", from: from.id, to: to.id });
    if (report !== undefined) {
      updateTopology(client, { type: "reported", id: to.id, report });
      reportRecovered(client, to);
    }
    client.bus.emit({ type: "failover", ...names, phase: "done", promoted });
    return {
      ...names,
      promoted,
      generation: report?.generation,
      elapsedMs: client.runtime.clock.now() - startedAt,
    };
  } catch (error) {
    // The old primary came back: the replicas asked in this outage do not matter in the next one.
    if (wasDown && from.health.state === "alive") from.askedToPromote = [];
    client.bus.emit({ type: "failover", ...names, phase: "failed", promoted: false });
    throw error;
  } finally {
    unguard();
  }
}

/** Ends all waiting when the failover must stop or the client closes. */
function stopWhenForbidden(client: FailoverClient, request: FailoverRequest): () => void {
  const cut = (): void => cancelAll(request.cancels);
  client.cancels.add(cut);
  const unheed = client.bus.on("health", () => {
    if (!request.isPromotionRequested && request.whyNotYet?.() !== undefined) cut();
  });
  return () => {
    client.cancels.delete(cut);
    unheed();
  };
}

/** Throws if the failover must stop. */
function refuseIfStopped({ to, isPromotionRequested, whyNotYet }: FailoverRequest): void {
  const because = isPromotionRequested ? undefined : whyNotYet?.();
  if (because !== undefined) throw notPromoted(to, because);
}

function notPromoted(to: FailoverEndpoint, because: string): FailoverError {
  return new FailoverError(
    `${because}: endpoint "${to.id}" was not asked to become the primary. Roles are unchanged`,
    { endpoint: to.id },
  );
}

/** Probes the old primary a last time: it may be back, and a promotion cannot be undone. */
async function probeOldPrimary(
  client: FailoverClient,
  { scope, from, to, whyNotYet }: FailoverRequest,
): Promise<void> {
  if (whyNotYet === undefined) return;
  let answers = false;
  const looked = probe(scope, from).then(({ alive }) => void (answers = alive));
  await wait(client, undefined, QUIET_MS, looked);
  if (answers) throw notPromoted(to, `Endpoint "${from.id}" answers again`);
}

/** Waits a moment for statements on the old primary: commits acknowledged after the promotion would be lost. */
async function awaitLastWrites(client: FailoverClient, request: FailoverRequest): Promise<void> {
  const { clock } = client.runtime;
  const giveUpAt = clock.now() + QUIET_MS;
  while (request.from.member.load.inFlight > 0 && clock.now() < giveUpAt) {
    refuseIfStopped(request);
    await wait(client, undefined, POLL_MS);
  }
}

/** Refuses an old primary that came back: it still reports itself a primary, and only its generation shows its age. */
function refuseOldPrimary(
  client: FailoverClient,
  to: FailoverEndpoint,
  report: RoleReport,
): RoleReport {
  if (report.generation === undefined || report.generation >= generationOf(client.topology)) {
    return report;
  }
  throw new FailoverError(
    `Endpoint "${to.id}" is an old primary that was failed over before: make it a replica first. ` +
      "Roles are unchanged",
    { endpoint: to.id },
  );
}

/** Asks for the promotion, through the promote hook if there is one. */
async function requestPromotion(
  client: FailoverClient,
  { from, to, cancels }: FailoverRequest,
  promote: () => Promise<void> | undefined,
): Promise<void> {
  const { promote: hook } = client.settings.recovery;
  if (hook === undefined) return await promote();
  const controller = new AbortController();
  const cut = (): void => controller.abort();
  cancels.add(cut);
  try {
    const { epoch } = client.topology;
    await hook(declaredId(to.id), { from: declaredId(from.id), epoch, signal: controller.signal });
  } finally {
    cancels.delete(cut);
  }
}

/** Promotes the replica, and waits until the database reports itself the primary. */
async function promote(
  client: FailoverClient,
  request: FailoverRequest,
): Promise<RoleReport | undefined> {
  const { scope, from, to, deadlineAt, cancels } = request;
  const { clock } = client.runtime;
  const left = (): number => Math.max(1, deadlineAt - clock.now());
  const late = (): Error =>
    new FailoverError(
      `Endpoint "${to.id}" was asked to become the primary, but did not report itself as the primary in time. ` +
        "Roles are unchanged; holdfast follows as soon as it does",
      { endpoint: to.id },
    );
  try {
    const limit = (): Bound => ({ clock, limitMs: left(), cancels });
    const connection = await openConnection(to.connector, {
      ...limit(),
      limitMs: Math.min(left(), client.settings.pool.connectTimeoutMs),
    });
    try {
      let report = await withTimeout(connection.inspect(), limit(), late);
      if (report.role === "primary") return refuseOldPrimary(client, to, report);
      await probeOldPrimary(client, request);
      refuseIfStopped(request);
      const { promote: hook } = client.settings.recovery;
      if (connection.promote === undefined && hook === undefined) return undefined;
      // No time is left to see the result.
      if (clock.now() >= deadlineAt) throw notPromoted(to, "There was no time left");
      request.isPromotionRequested = true;
      if (!from.askedToPromote.includes(to.id)) {
        from.askedToPromote = [...from.askedToPromote, to.id];
      }
      await withTimeout(
        requestPromotion(client, request, () => connection.promote?.()),
        limit(),
        late,
      );
      for (;;) {
        report = await withTimeout(connection.inspect(), limit(), late);
        if (report.role === "primary") return report;
        if (clock.now() >= deadlineAt) throw late();
        if ((await wait(client, undefined, POLL_MS)) === "closed") throw late();
      }
    } finally {
      connection.destroy();
    }
  } catch (thrown) {
    refuseIfStopped(request);
    if (thrown instanceof HoldfastError) throw thrown;
    scope.keep(probe(scope, to));
    const said = thrown instanceof Failure ? thrown.message : String(thrown);
    throw new FailoverError(
      `Endpoint "${to.id}" could not be promoted: ${said}. Roles are unchanged`,
      { endpoint: to.id },
    );
  }
}
