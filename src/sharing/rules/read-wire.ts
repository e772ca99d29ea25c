/**
 * Parsers for the messages between processes and a store: reports, snapshots and commands, of any
 * version.
 *
 * @module
 */

import { CLUSTER_DEFAULTS } from "../../model/cluster-rules.ts";
import {
  BAR_REASONS,
  type Decision,
  type History,
  PRIMARY_REASONS,
  type WriteCounts,
} from "../../model/decision.ts";
import {
  type Command,
  type EndpointReport,
  type EndpointSnapshot,
  type FollowedTimeline,
  type LagReport,
  MAX_CHANGES,
  type Report,
  type RoleClaim,
  type SentAlert,
  type SentDecision,
  type SentFailures,
  SHARED_STATE_FORMAT,
  type Snapshot,
  type StateChange,
} from "../../model/shared-state.ts";
import type { Role } from "../../model/endpoint.ts";
import {
  readAmount,
  readBy,
  readCount,
  readFlag,
  readId,
  readList,
  readMs,
  readReporter,
  REQUIRED,
  type Schema,
} from "./read-json.ts";
import { MAX_ALERTS, MAX_ENDPOINTS, MAX_REASON_LENGTH } from "./state.ts";

/** Every format version that this code can read counts as the present one. */
export function readFormat(value: unknown): number | undefined {
  return (readCount(value) ?? Infinity) <= SHARED_STATE_FORMAT ? SHARED_STATE_FORMAT : undefined;
}

/** `undefined`: it is no role. */
export function toRole(value: unknown): Role | undefined {
  return value === "primary" || value === "replica" ? value : undefined;
}

/** A reason, cut at its limit. */
export function toReason(value: unknown): string | undefined {
  return typeof value === "string" ? value.slice(0, MAX_REASON_LENGTH) : undefined;
}

/** The rule for a text of this form. */
function matching<T extends string>(form: RegExp): (value: unknown) => T | undefined {
  return (value) => typeof value === "string" && form.test(value) ? value as T : undefined;
}

/** It becomes part of a stored id. */
export function readFailure(value: unknown): string | undefined {
  return typeof value === "string" && /^[\w (),]{1,60}$/.test(value) ? value : undefined;
}

/** A hash of `model/digest.ts`. */
export const readDigest: (value: unknown) => string | undefined = matching(/^\w{1,13}$/);
const readPhase = matching<SentAlert["phase"]>(/^(firing|resolved)$/);

const CHANGE: Schema<StateChange> = {
  change: [matching(/^(down|back|primary|isolated|released|outdated|foreign|rejoined)$/), REQUIRED],
  agoMs: [readAmount, 0],
  because: [toReason, ""],
};

const SENT_ALERT: Schema<SentAlert> = {
  key: [readDigest, REQUIRED],
  phase: [readPhase, REQUIRED],
  number: [readCount, 0],
  by: [readReporter, REQUIRED],
  agoMs: [readAmount, 0],
};

/** The rule for a list that may be absent. */
function listOf<T>(schema: Schema<T> & object, limit: number): (value: unknown) => T[] | undefined {
  return (value) =>
    Array.isArray(value)
      ? value.slice(0, limit).flatMap((one) => readBy<T>(schema, one) ?? [])
      : undefined;
}

/** `undefined`: it is no reason that this release knows. */
export function toDecisionReason(value: unknown): Decision["reason"] | undefined {
  return [...PRIMARY_REASONS, ...BAR_REASONS].find((reason) => reason === value);
}

/** The identifier becomes part of a stored id. PostgreSQL's has up to 20 characters. */
export const HISTORY: Schema<History> = {
  system: matching(/^[\w-]{1,20}$/),
  generation: [readCount, REQUIRED],
};

const DECISION: Schema<SentDecision> = {
  ...HISTORY,
  reason: [toDecisionReason, REQUIRED],
  agoMs: [readAmount, 0],
  former: HISTORY,
  forkedAt: readCount,
  isListedAsReplica: readFlag,
};

export const WRITE_COUNTS: Schema<WriteCounts> = {
  transactions: [readCount, REQUIRED],
};

export const FOLLOWED: Schema<FollowedTimeline> = {
  server: [matching(/^[\w. -]{1,32}$/), REQUIRED],
  timeline: [readCount, REQUIRED],
};

const FAILURES: Schema<SentFailures> = {
  lastedMs: [readAmount, REQUIRED],
  agoMs: [readAmount, REQUIRED],
};

const ROLE: Schema<RoleClaim> = {
  role: [toRole, REQUIRED],
  generation: readCount,
  // It is compared with the age of a decision, which may be many days.
  agoMs: [readCount, 0],
};

const LAG: Schema<LagReport> = {
  lagMs: [readMs, REQUIRED],
  agoMs: [readMs, 0],
  position: readAmount,
  stoppedForMs: readAmount,
  primaryAnswered: readFlag,
};

const ENDPOINT_REPORT: Schema<EndpointReport> = {
  id: [readId, REQUIRED],
  saw: (value) => value === "up" || value === "down" ? value : undefined,
  agoMs: readMs,
  silent: readFlag,
  silentForMs: readMs,
  failures: FAILURES,
  failure: readFailure,
  checks: readFlag,
  outdatedAgoMs: readMs,
  calledAgoMs: readMs,
  follows: FOLLOWED,
  database: readDigest,
  decision: DECISION,
  aloneForMs: readMs,
  lacksWrites: readFlag,
  role: ROLE,
  lag: LAG,
  trial: {
    token: [readCount, REQUIRED],
    passed: [(value) => typeof value === "boolean" ? value : undefined, REQUIRED],
  },
};

/** A process's report. */
export const REPORT: Schema<Omit<Report, "servers">> = {
  v: [readFormat, REQUIRED],
  reporter: [readReporter, REQUIRED],
  seq: [readCount, 0],
  // A report without this field covers almost no time. It is not a first one, which would count
  // as one more process.
  sinceMs: [readMs, 1],
  prober: readFlag,
  looks: readFlag,
  proposal: { after: [readCount, REQUIRED], assignment: [readCount, 0] },
  occasional: readFlag,
  alert: { key: [readDigest, REQUIRED], phase: [readPhase, REQUIRED], after: readCount },
  endpoints: [(list) => readList(list, MAX_ENDPOINTS, ENDPOINT_REPORT, "id"), []],
};

const ENDPOINT_SNAPSHOT: Schema<EndpointSnapshot> = {
  id: [readId, REQUIRED],
  // An unknown phase takes no endpoint out of use.
  phase: [
    (value) => value === "open" || value === "halfOpen" || value === "isolated" ? value : undefined,
    "closed",
  ],
  round: [readCount, 0],
  openForMs: readMs,
  remainingMs: readMs,
  openings: readCount,
  held: readFlag,
  accused: readFlag,
  suspectForMs: readMs,
  outdated: readFlag,
  follows: FOLLOWED,
  database: readDigest,
  decision: { ...DECISION, number: [readCount, REQUIRED] },
  failures: FAILURES,
  answeredAgoMs: readMs,
  calledAgoMs: readMs,
  aloneForMs: readMs,
  lacksWrites: readFlag,
  baseline: WRITE_COUNTS,
  trial: { token: [readCount, REQUIRED], by: [readReporter, REQUIRED] },
  because: toReason,
  ramp: { elapsedMs: [readMs, 0], overMs: [readMs, REQUIRED] },
  role: ROLE,
  lag: LAG,
  removed: readFlag,
  changes: listOf<StateChange>(CHANGE, MAX_CHANGES),
  roleChanges: listOf<StateChange>(CHANGE, MAX_CHANGES),
};

/** A store's answer. */
export const SNAPSHOT: Schema<Omit<Snapshot, "servers">> = {
  v: [readFormat, REQUIRED],
  origin: [readId, REQUIRED],
  version: [readCount, REQUIRED],
  // An interval of 0 would make a process sync without a pause.
  nextSyncMs: [(value) => readMs(value) || CLUSTER_DEFAULTS.quietSyncMs, REQUIRED],
  spreadMs: [readMs, 0],
  fleet: [readCount, 1],
  probes: [readFlag, false],
  endpoints: [(list) => readList(list, MAX_ENDPOINTS, ENDPOINT_SNAPSHOT, "id"), []],
  assignment: {
    number: [readCount, REQUIRED],
    from: [readId, REQUIRED],
    to: [readId, REQUIRED],
    back: readFlag,
    agoMs: [readCount, 0],
  },
  alerts: listOf<SentAlert>(SENT_ALERT, MAX_ALERTS),
  unrecorded: readFlag,
  refusal: toReason,
  isContended: readFlag,
  repeatInMs: readMs,
};

/** An operator's command; `undefined`: it is invalid. */
export function toCommand(value: unknown): Command | undefined {
  const { type, endpoint, from, to } =
    readBy<Partial<Record<"type" | "endpoint" | "from" | "to", string>>>({
      type: readId,
      endpoint: readId,
      from: readId,
      to: readId,
    }, value) ?? {};
  if (type === "failback") return { type };
  if (type === "failover") return from && to && from !== to ? { type, from, to } : undefined;
  const isKnown = type === "isolate" || type === "release" || type === "remove" || type === "add";
  return isKnown && endpoint ? { type, endpoint } : undefined;
}
