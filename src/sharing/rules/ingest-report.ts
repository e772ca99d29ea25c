/**
 * Takes a report into the shared state as evidence. What the evidence leads to is decided in
 * `cluster-decision.ts`.
 *
 * @module
 */

import type { EndpointReport, LagReport, Report, RoleClaim } from "../../model/shared-state.ts";
import { addAccuser, removeAccuser, withinBounds } from "./evidence.ts";
import { addReport, noReporters } from "./fleet.ts";
import { isId } from "./read-json.ts";
import { bringTrialForward, recover, settle, type StepContext } from "./shared-circuit.ts";
import { AT_ONCE_MS, type Cluster, MAX_ENDPOINTS, type SharedEndpoint } from "./state.ts";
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
  const told = new Map(report.endpoints.slice(0, MAX_ENDPOINTS).map((one) => [one.id, one]));
  const known = cluster.endpoints.map((one) => {
    const word = told.get(one.id);
    told.delete(one.id);
    return word === undefined ? one : ingestFinding(one, word, report, terms);
  });
  const room = Math.max(0, MAX_ENDPOINTS - known.length);
  const strangers = [...told.values()].filter(({ id }) => isId(id)).slice(0, room);
  const added = strangers.map((word) => {
    return ingestFinding(newEndpoint(word.id, terms.now), word, report, terms);
  });
  return { ...cluster, endpoints: withinBounds([...known, ...added]) };
}

/** An endpoint that no process has reported before. */
export function newEndpoint(id: string, now: number): SharedEndpoint {
  return {
    id,
    circuit: { phase: "closed", round: 0 },
    accusers: [],
    users: noReporters,
    heardAt: now,
  };
}

function ingestFinding(
  before: SharedEndpoint,
  word: EndpointReport,
  report: Report,
  terms: ReportTerms,
): SharedEndpoint {
  const { now, context } = terms;
  let endpoint: SharedEndpoint = { ...before, heardAt: now };
  const { saw, trial } = word;
  if (trial !== undefined) {
    endpoint = settle(endpoint, { ...trial, by: report.reporter }, now, context);
  }
  if (saw === "up") endpoint = withAnswer(endpoint, word, report, terms);
  if (saw === "down") endpoint = withAccusation(endpoint, word, report, terms);
  endpoint = withSuspicion(endpoint, word, report.reporter, terms);
  // A process that cannot reach the endpoint still uses it: when the endpoint is back, the count
  // goes on from where it was. A new process is about to use what it names. Until it has, it would
  // be missing from the users, while others already report the endpoint down.
  const uses = saw !== undefined || terms.coveredMs === undefined;
  if (uses && report.prober !== true && endpoint.circuit.phase === "closed") {
    endpoint = {
      ...endpoint,
      users: addReport(endpoint.users, coveredInUse(endpoint, terms), now),
    };
  }
  return withLag(withOutdated(withRole(endpoint, word.role, now), word, now), word.lag, now);
}

/**
 * While the endpoint was out, no process used it and the count of its users did not decay. That
 * time must not count twice.
 */
function coveredInUse(
  { circuit }: SharedEndpoint,
  { now, coveredMs }: ReportTerms,
): number | undefined {
  if (coveredMs === undefined || circuit.phase !== "closed") return coveredMs;
  return circuit.since === undefined ? coveredMs : Math.min(coveredMs, now - circuit.since);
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
    accusers: removeAccuser(endpoint.accusers, report, word, now),
  };
  if (circuit.phase === "open" && at > circuit.pausedAt) {
    return bringTrialForward(answered, now, context.rules);
  }
  // If a part of the fleet has had answers all along, the endpoint has not come back for the
  // others.
  const isBack = heldSince !== undefined && at > heldSince && at - answeredAt >= RESUMED_MS;
  return isBack ? recover(answered, now) : answered;
}

function withAccusation(
  endpoint: SharedEndpoint,
  { agoMs = 0 }: EndpointReport,
  report: Report,
  { now, evidenceMs }: ReportTerms,
): SharedEndpoint {
  const { circuit, removed } = endpoint;
  if (circuit.phase !== "closed" || removed === true) return endpoint;
  // A process that sends no calls there any more does not notice that the endpoint is back. Without
  // a limit its report would count for ever.
  if (agoMs > evidenceMs) return endpoint;
  // The endpoint has come back since. A process that has not learned of it yet repeats what all
  // knew before.
  if (circuit.since !== undefined && now - agoMs <= circuit.since) return endpoint;
  return { ...endpoint, accusers: addAccuser(endpoint.accusers, report, now) };
}

function withRole(
  endpoint: SharedEndpoint,
  word: RoleClaim | undefined,
  now: number,
): SharedEndpoint {
  if (word === undefined) return endpoint;
  const { agoMs, ...said } = word;
  const at = now - agoMs;
  const { role: known } = endpoint;
  if (known !== undefined && known.at >= at) return endpoint;
  if (said.role !== "primary" || known?.role !== "primary") {
    return { ...endpoint, role: { ...said, at } };
  }
  // Two processes that use one address may reach two servers there. Of two primaries the one of the
  // older generation is not the primary any more, unless the other is gone, as after an upgrade.
  const [told = known.generation, before = 0] = [said.generation, known.generation];
  if (told !== undefined && told < before && at - known.at < AT_ONCE_MS) return endpoint;
  return {
    ...endpoint,
    role: { role: "primary", ...(told === undefined ? {} : { generation: told }), at },
  };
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

function withLag(
  endpoint: SharedEndpoint,
  word: LagReport | undefined,
  now: number,
): SharedEndpoint {
  if (word === undefined) return endpoint;
  const at = now - word.agoMs;
  if (endpoint.lag !== undefined && endpoint.lag.at >= at) return endpoint;
  return { ...endpoint, lag: { lagMs: word.lagMs, at } };
}
