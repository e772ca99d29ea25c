/**
 * Parser for the stored state: newer code, older code or damage may have changed it.
 *
 * @module
 */

import {
  field,
  fieldsOf,
  given,
  readAmount,
  readBy,
  readCount,
  readFlag,
  readId,
  readList,
  readNumber,
  readReporter,
  REQUIRED,
  type Schema,
} from "./read-json.ts";
import { readFormat, toReason, toRole } from "./read-wire.ts";
import {
  type Accuser,
  type Assigned,
  type Cluster,
  type Fleet,
  MAX_ACCUSERS,
  MAX_ENDPOINTS,
  MAX_REPORTERS,
  type Presence,
  type ReporterCount,
  type SharedCircuit,
  type SharedEndpoint,
  type Trial,
} from "./state.ts";

/**
 * The state; `undefined`: it is unusable. Without origin and version the store has to begin anew.
 * If the version fell instead, processes would take the state for an old copy and ignore it.
 */
export function toCluster(value: unknown): Cluster | undefined {
  const cluster = readBy(CLUSTER, value);
  if (cluster === undefined) return undefined;
  const granted = cluster.endpoints.map(({ circuit }) => {
    return circuit.phase === "open" ? circuit.trial?.token ?? 0 : 0;
  });
  // No token may be granted twice.
  return { ...cluster, tokens: Math.max(cluster.tokens, ...granted) };
}

/** A change of the primary. */
export const ASSIGNED: Schema<Assigned> = {
  number: [readCount, REQUIRED],
  from: [readId, REQUIRED],
  to: [readId, REQUIRED],
  back: readFlag,
  at: [readNumber, 0],
};

const CLUSTER: Schema<
  Omit<Cluster, "otherAssignments" | "servers" | "lists" | "changes" | "alerts">
> = {
  v: [readFormat, REQUIRED],
  origin: [readId, REQUIRED],
  version: [readCount, REQUIRED],
  tokens: [readCount, 0],
  fleet: [toFleet, REQUIRED],
  endpoints: [(list) => readList(list, MAX_ENDPOINTS, ENDPOINT, "id"), []],
  assignment: ASSIGNED,
};

function toFleet(value: unknown): Fleet {
  const fields = fieldsOf(value) ?? {};
  return {
    reporters: readList(field(fields, "reporters"), MAX_REPORTERS, PRESENCE, "reporter"),
    isolates: toMass(field(fields, "isolates")),
  };
}

const PRESENCE: Schema<Presence> = {
  reporter: [readReporter, REQUIRED],
  seq: [readCount, 0],
  at: [readNumber, REQUIRED],
  prober: [readFlag, false],
  database: readCount,
};

function toMass(value: unknown): ReporterCount {
  const fields = fieldsOf(value) ?? {};
  const mass = readAmount(field(fields, "mass")) ?? 0;
  const at = readNumber(field(fields, "at")) ?? 0;
  return { mass, at, from: Math.min(at, readNumber(field(fields, "from")) ?? at) };
}

const ENDPOINT: Schema<SharedEndpoint> = {
  id: [readId, REQUIRED],
  circuit: [toCircuit, REQUIRED],
  accusers: [(list) => readList(list, MAX_ACCUSERS, toAccuser, "reporter"), []],
  heldSince: readNumber,
  suspicion: {
    since: [readNumber, REQUIRED],
    by: [readReporter, REQUIRED],
    checkedAt: readNumber,
    trial: { token: [readCount, REQUIRED], by: [readReporter, REQUIRED] },
    isConfirmed: readFlag,
  },
  outdatedAt: readNumber,
  users: [toMass, REQUIRED],
  // The clock correction (`store-clock.ts`) turns this into the present time.
  heardAt: [readNumber, Number.MAX_SAFE_INTEGER],
  answeredAt: readNumber,
  ramp: { startedAt: [readNumber, REQUIRED], overMs: [readAmount, REQUIRED] },
  role: { role: [toRole, REQUIRED], generation: readCount, at: [readNumber, REQUIRED] },
  lag: { lagMs: [readAmount, REQUIRED], at: [readNumber, REQUIRED] },
  removed: readFlag,
};

function toAccuser(value: unknown): Accuser | undefined {
  const fields = fieldsOf(value) ?? {};
  const reporter = readReporter(field(fields, "reporter"));
  const lastAt = readNumber(field(fields, "lastAt"));
  if (reporter === undefined || lastAt === undefined) return undefined;
  const firstAt = Math.min(lastAt, readNumber(field(fields, "firstAt")) ?? lastAt);
  const prober = field(fields, "prober") === true;
  const looks = readFlag(field(fields, "looks"));
  return { reporter, firstAt, lastAt, prober, ...given("looks", looks) };
}

/** An unknown phase counts as closed: each process still has a circuit breaker of its own. */
function toCircuit(value: unknown): SharedCircuit {
  const fields = fieldsOf(value) ?? {};
  const round = readCount(field(fields, "round")) ?? 0;
  const phase = field(fields, "phase");
  if (phase === "isolated") return { phase, round };
  const since = readNumber(field(fields, "since"));
  if (phase !== "open" || since === undefined) {
    const openings = readCount(field(fields, "openings"));
    return { phase: "closed", round, ...given("since", since), ...given("openings", openings) };
  }
  return {
    phase,
    round,
    since,
    pausedAt: readNumber(field(fields, "pausedAt")) ?? since,
    until: readNumber(field(fields, "until")) ?? since,
    openings: Math.max(1, readCount(field(fields, "openings")) ?? 1),
    because: toReason(field(fields, "because")) ?? "",
    ...given("failedBy", readReporter(field(fields, "failedBy"))),
    ...given("trial", readBy(TRIAL, field(fields, "trial"))),
  };
}

const TRIAL: Schema<Trial> = {
  token: [readCount, REQUIRED],
  by: [readReporter, REQUIRED],
  until: [readNumber, REQUIRED],
};
