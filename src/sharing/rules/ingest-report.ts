/**
 * Takes a report into the shared state as evidence. What the evidence leads to is decided in
 * `cluster-decision.ts`.
 *
 * @module
 */

import type { EndpointReport, Report, RoleClaim } from "../../model/shared-state.ts";
import { changeEndpoint } from "./change-endpoint.ts";
import { withinBounds } from "./evidence.ts";
import { laterFigure } from "../../health/rules/replication-lag.ts";
import { addReport } from "./fleet.ts";
import { recover, settle, type StepContext } from "./shared-circuit.ts";
import { AT_ONCE_MS, type Cluster, MAX_ACCUSERS, type SharedEndpoint } from "./state.ts";
import { withSuspicion } from "./suspicion.ts";

/**
 * An answer after none for this time means that the endpoint is back (our choice: longer than two
 * syncs during an outage).
 */
const RESUMED_MS = 5_000;

/** What is known of the report besides its text. */
export interface ReportTerms {
  readonly now: number;
  readonly context: StepContext;
  /** How much time the report covers. */
  readonly coveredMs: number | undefined;
  /** What was observed longer ago than this no longer counts. */
  readonly evidenceMs: number;
  /** The time in which all processes report. */
  readonly roundMs: number;
}

/** The state after one report. */
export function ingestReport(cluster: Cluster, report: Report, terms: ReportTerms): Cluster {
  const after = report.endpoints.reduce(
    (state, word) =>
      changeEndpoint(state, word.id, terms.now, (one) => ingestFinding(one, word, report, terms)),
    cluster,
  );
  return { ...after, endpoints: withinBounds(after.endpoints) };
}

function ingestFinding(
  before: SharedEndpoint,
  word: EndpointReport,
  report: Report,
  terms: ReportTerms,
): SharedEndpoint {
  const { now, context, coveredMs } = terms;
  let endpoint: SharedEndpoint = { ...before, heardAt: now };
  const { saw, trial, role, lag } = word;
  if (trial) {
    endpoint = settle(endpoint, { ...trial, by: report.reporter }, now, context);
  }
  if (saw === "up") endpoint = withAnswer(endpoint, word, report, terms);
  if (saw === "down") endpoint = withAccusation(endpoint, word, report, terms);
  endpoint = withSuspicion(endpoint, word, report.reporter, terms);
  // A process that cannot reach the endpoint still uses it: when the endpoint is back, the count
  // goes on from where it was. A new process is about to use what it names. Until it has, it would
  // be missing from the users, while others already report the endpoint down.
  const uses = saw !== undefined || coveredMs === undefined;
  if (uses && !report.prober && endpoint.circuit.phase === "closed") {
    // While the endpoint was out, the count of its users did not decay. That time must not count twice.
    const closedForMs = now - (endpoint.circuit.since ?? -Infinity);
    const inUseMs = coveredMs ? Math.min(coveredMs, closedForMs) : coveredMs;
    endpoint = { ...endpoint, users: addReport(endpoint.users, inUseMs, now) };
  }
  if (role) endpoint = withRole(endpoint, role, now);
  if (word.follows && endpoint.role !== before.role) {
    endpoint = { ...endpoint, follows: word.follows };
  }
  if (word.database) endpoint = { ...endpoint, database: word.database };
  if (lag) {
    const { agoMs, ...figure } = lag;
    endpoint = { ...endpoint, lag: laterFigure(endpoint.lag, { ...figure, at: now - agoMs }) };
  }
  return withOutdated(withCall(endpoint, word, now), word, now);
}

function withCall(
  endpoint: SharedEndpoint,
  { calledAgoMs = Infinity }: EndpointReport,
  now: number,
): SharedEndpoint {
  const calledAt = now - calledAgoMs;
  return calledAt > (endpoint.calledAt ?? -Infinity) ? { ...endpoint, calledAt } : endpoint;
}

function withAnswer(
  endpoint: SharedEndpoint,
  word: EndpointReport,
  report: Report,
  { now, context }: ReportTerms,
): SharedEndpoint {
  const at = now - (word.agoMs ?? 0);
  const { circuit, heldSince, answeredAt = -Infinity } = endpoint;
  const answered = {
    ...endpoint,
    answeredAt: Math.max(answeredAt, at),
    accusers: endpoint.accusers.filter((one) =>
      one.reporter !== report.reporter || at < one.firstAt
    ),
  };
  if (circuit.phase === "open" && at > circuit.pausedAt) {
    // The next trial is due earlier, and decides. It is not due at once: if a part of the fleet gets
    // answers all along, every trial of the others fails.
    const until = Math.max(now, circuit.pausedAt + context.rules.cooldownMs);
    return until < circuit.until ? { ...answered, circuit: { ...circuit, until } } : answered;
  }
  // If a part of the fleet has had answers all along, the endpoint has not come back for the
  // others.
  const isBack = heldSince !== undefined && at > heldSince && at - answeredAt >= RESUMED_MS;
  return isBack ? recover(answered, now) : answered;
}

function withAccusation(
  endpoint: SharedEndpoint,
  { agoMs = 0 }: EndpointReport,
  { reporter, prober = false, looks }: Report,
  { now, evidenceMs }: ReportTerms,
): SharedEndpoint {
  const { circuit, removed } = endpoint;
  if (circuit.phase !== "closed" || removed) return endpoint;
  // A process that sends no calls there any more does not notice that the endpoint is back. Without
  // a limit its report would count for ever.
  if (agoMs > evidenceMs) return endpoint;
  // The endpoint has come back since. A process that has not learned of it yet repeats what all
  // knew before.
  if (now - agoMs <= (circuit.since ?? -Infinity)) return endpoint;
  const firstAt = endpoint.accusers.find((one) => one.reporter === reporter)?.firstAt ?? now;
  const others = endpoint.accusers.filter((one) => one.reporter !== reporter);
  const latest = { reporter, firstAt, lastAt: now, prober, ...(looks && { looks }) };
  return { ...endpoint, accusers: [...others, latest].slice(-MAX_ACCUSERS) };
}

function withRole(
  endpoint: SharedEndpoint,
  { role, generation, agoMs }: RoleClaim,
  now: number,
): SharedEndpoint {
  const at = now - agoMs;
  const { role: known } = endpoint;
  if (known && known.at >= at) return endpoint;
  if (role === "primary" && known?.role === "primary") {
    generation ??= known.generation;
    // Two processes that use one address may reach two servers there. Of two primaries the one of the
    // older generation is not the primary any more, unless the other is gone, as after an upgrade.
    if ((generation ?? 0) < (known.generation ?? 0) && at - known.at < AT_ONCE_MS) return endpoint;
  }
  return { ...endpoint, role: { role, ...(generation !== undefined && { generation }), at } };
}

function withOutdated(
  endpoint: SharedEndpoint,
  { outdatedAgoMs = Infinity }: EndpointReport,
  now: number,
): SharedEndpoint {
  const { outdatedAt: known = -Infinity, ...rest } = endpoint;
  const outdatedAt = Math.max(Math.min(known, now), now - outdatedAgoMs);
  return outdatedAt > (rest.role?.at ?? -Infinity) ? { ...rest, outdatedAt } : rest;
}
