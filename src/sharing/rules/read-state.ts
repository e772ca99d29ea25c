/**
 * Parser for the stored state: newer code, older code or damage may have changed it.
 *
 * @module
 */

import {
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
import { noReporters } from "./fleet.ts";
import {
  FOLLOWED,
  readDigest,
  readFailure,
  readFormat,
  toReason,
  toRole,
  WRITE_COUNTS,
} from "./read-wire.ts";
import {
  type Accuser,
  type Assigned,
  type Cluster,
  MAX_ACCUSERS,
  MAX_ENDPOINTS,
  MAX_REPORTERS,
  type Presence,
  type ReporterCount,
  type SharedCircuit,
  type SharedEndpoint,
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
  fleet: [{
    reporters: [(list) => readList(list, MAX_REPORTERS, PRESENCE, "reporter"), []],
    isolates: [toMass, noReporters],
  }, { reporters: [], isolates: noReporters }],
  endpoints: [(list) => readList(list, MAX_ENDPOINTS, ENDPOINT, "id"), []],
  assignment: ASSIGNED,
};

const PRESENCE: Schema<Presence> = {
  reporter: [readReporter, REQUIRED],
  seq: [readCount, 0],
  at: [readNumber, REQUIRED],
  prober: [readFlag, false],
  database: readCount,
};

function toMass(value: unknown): ReporterCount | undefined {
  const count = readBy<ReporterCount>({
    mass: [readAmount, 0],
    at: [readNumber, 0],
    from: [readNumber, Infinity],
  }, value);
  return count && { ...count, from: Math.min(count.at, count.from) };
}

const ENDPOINT: Schema<Omit<SharedEndpoint, "decision">> = {
  id: [readId, REQUIRED],
  circuit: [toCircuit, { phase: "closed", round: 0 }],
  accusers: [(list) => readList(list, MAX_ACCUSERS, toAccuser, "reporter"), []],
  heldSince: readNumber,
  suspicion: {
    since: [readNumber, REQUIRED],
    by: [readReporter, REQUIRED],
    checkedAt: readNumber,
    trial: { token: [readCount, REQUIRED], by: [readReporter, REQUIRED] },
    isConfirmed: readFlag,
    failure: readFailure,
  },
  failures: { since: [readNumber, REQUIRED], lastAt: [readNumber, REQUIRED] },
  outdatedAt: readNumber,
  follows: FOLLOWED,
  database: readDigest,
  aloneSince: readNumber,
  lacksWrites: readFlag,
  baseline: WRITE_COUNTS,
  users: [toMass, noReporters],
  // The clock correction (`store-clock.ts`) turns this into the present time.
  heardAt: [readNumber, Number.MAX_SAFE_INTEGER],
  answeredAt: readNumber,
  calledAt: readNumber,
  ramp: { startedAt: [readNumber, REQUIRED], overMs: [readAmount, REQUIRED] },
  role: { role: [toRole, REQUIRED], generation: readCount, at: [readNumber, REQUIRED] },
  lag: {
    lagMs: [readAmount, REQUIRED],
    at: [readNumber, REQUIRED],
    position: readAmount,
    stoppedForMs: readAmount,
    primaryAnswered: readFlag,
  },
  removed: readFlag,
};

function toAccuser(value: unknown): Accuser | undefined {
  const accuser = readBy<Accuser>({
    reporter: [readReporter, REQUIRED],
    firstAt: [readNumber, Infinity],
    lastAt: [readNumber, REQUIRED],
    prober: [readFlag, false],
    looks: readFlag,
  }, value);
  return accuser && { ...accuser, firstAt: Math.min(accuser.lastAt, accuser.firstAt) };
}

/** The fields of every phase. */
type AnyCircuit =
  & Partial<Omit<Extract<SharedCircuit, { phase: "open" }>, "phase">>
  & { readonly phase?: string; readonly round: number; readonly because: string };

/** An unknown phase counts as closed: each process still has a circuit breaker of its own. */
function toCircuit(value: unknown): SharedCircuit | undefined {
  const circuit = readBy<AnyCircuit>({
    phase: readId,
    round: [readCount, 0],
    since: readNumber,
    pausedAt: readNumber,
    until: readNumber,
    openings: readCount,
    because: [toReason, ""],
    failedBy: readReporter,
    trial: {
      token: [readCount, REQUIRED],
      by: [readReporter, REQUIRED],
      until: [readNumber, REQUIRED],
    },
  }, value);
  if (circuit === undefined) return undefined;
  const { phase, round, since, openings } = circuit;
  if (phase === "isolated") return { phase, round };
  if (phase !== "open" || since === undefined) {
    return { phase: "closed", round, ...given("since", since), ...given("openings", openings) };
  }
  const { pausedAt = since, until = since } = circuit;
  return { ...circuit, phase, since, pausedAt, until, openings: openings || 1 };
}
