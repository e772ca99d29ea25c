/**
 * Candidate selection for a failover by promotion alone: the replica with the most changes, if the replicas report their
 * positions, and if no replica still receives changes from the primary.
 *
 * @module
 */

import { stillReceives } from "./rules/detect-primary-failure.ts";
import { stoppedReceiving } from "./rules/candidate.ts";
import { hadStoppedReceiving } from "../health/stopped-receiving.ts";
import { wait } from "../async/wait.ts";
import type { FailoverClient, FailoverEndpoint } from "./state.ts";
import { requestCheck, requestVitals } from "../health/probes/requests.ts";

/**
 * Between two probes of a replica. A primary in use writes within a second, and changes that were on the way when it died
 * arrive long before it counts as down.
 */
const APART_MS = 1_000;
/** Two probes, and two more for a replica that could not answer: a passing refusal (53300) decides nothing. */
const MAX_ROUNDS = 4;
/** How many probes of other callers are awaited before this one is given up. */
const MAX_JOINED = 20;

/** The result of the selection. */
export interface Choice {
  readonly to: FailoverEndpoint;
  /** Why it is not to be promoted: any choice could be wrong. */
  readonly because?: string;
}

/** The position of a replica by this selection's probe; `incapable`: its connector never reports one. */
type ReplicaPosition = bigint | "dead" | "untold" | "incapable";

/** The replicas' positions, in this round and when first reported. */
interface Positions {
  readonly now: ReadonlyMap<FailoverEndpoint, ReplicaPosition>;
  readonly first: Map<FailoverEndpoint, { readonly position: bigint; readonly round: number }>;
  readonly round: number;
}

/**
 * Probes all replicas at least twice, as long as `isWanted` holds. `undefined`: no replica that may be promoted is alive,
 * or none is needed any more. Never rejects.
 */
export async function chooseCandidate(
  client: FailoverClient,
  from: FailoverEndpoint,
  isWanted: () => boolean,
): Promise<Choice | undefined> {
  const first: Positions["first"] = new Map();
  let vague: FailoverEndpoint | undefined;
  for (let round = 0; round < MAX_ROUNDS; round++) {
    if (round > 0 && (await wait(client, undefined, APART_MS)) === "closed") return undefined;
    // The old primary is probed as well: it may have come back within the second between two rounds.
    const [now, old] = await Promise.all([
      probeReplicas(client),
      round > 0 ? requestCheck(client.scope, from) : undefined,
    ]);
    if (old?.alive === true || !isWanted()) return undefined;
    const positions: Positions = { now, first, round };
    const moving = findMoving(positions);
    if (moving) return { to: moving, because: stillReceives(moving.id) };
    const living = [...now.keys()].filter((endpoint) => {
      return now.get(endpoint) !== "dead" && mayBecomePrimary(client, endpoint);
    });
    if (living.length === 0) return undefined;
    if (round === 0) continue;
    vague = findWithoutPosition(living, positions);
    if (!vague) return unlessStopped(mostAdvanced(living, positions), from);
  }
  if (!vague) return undefined;
  return {
    to: vague,
    because: `endpoint "${vague.id}" lives, but did not report its replication position`,
  };
}

function unlessStopped(to: FailoverEndpoint, from: FailoverEndpoint): Choice {
  return hadStoppedReceiving(to, from) ? { to, because: stoppedReceiving(to.id, from.id) } : { to };
}

/** Probes all replicas, including those that may not be promoted: they too show whether the primary still writes. */
async function probeReplicas(
  client: FailoverClient,
): Promise<ReadonlyMap<FailoverEndpoint, ReplicaPosition>> {
  const replicas = [...client.endpoints.values()].filter(({ member }) => member.role === "replica");
  return new Map(
    await Promise.all(
      replicas.map(async (endpoint) => [endpoint, await probeReplica(client, endpoint)] as const),
    ),
  );
}

/** Probes one replica anew: a probe under way may be a quick one that does not measure the position. */
async function probeReplica(
  client: FailoverClient,
  endpoint: FailoverEndpoint,
): Promise<ReplicaPosition> {
  const { scope } = client;
  const { probes } = scope.pending;
  for (let joined = 0; probes.has(endpoint); joined++) {
    if (joined === MAX_JOINED) return "untold";
    await probes.get(endpoint);
  }
  const found = await requestVitals(scope, endpoint);
  if (!found.alive) return "dead";
  // A full server has answered, but the last known position is old.
  if (!found.report) return "untold";
  return endpoint.vitals.position ?? (found.failed === undefined ? "incapable" : "untold");
}

/**
 * Whether a replica may be promoted. An isolated one may not: as the primary it would get no calls. After one replica was
 * asked to promote no other one is asked: the first may still promote at any time, whatever it answered.
 */
function mayBecomePrimary(
  client: FailoverClient,
  { id, circuit, member }: FailoverEndpoint,
): boolean {
  const { role, draining, endpoint } = member;
  if (role !== "replica" || draining || circuit.phase === "isolated") return false;
  if (!endpoint.promotable || endpoint.access !== "readWrite") return false;
  if (endpoint.host?.wanted === "primary") return false;
  return [...client.endpoints.values()].every(({ askedToPromote }) =>
    askedToPromote.every((other) => other === id)
  );
}

/** A replica whose position has moved since its first report: a server sends it changes. */
function findMoving({ now, first, round }: Positions): FailoverEndpoint | undefined {
  for (const [endpoint, position] of now) {
    if (typeof position !== "bigint") continue;
    const before = first.get(endpoint);
    if (!before) first.set(endpoint, { position, round });
    else if (position > before.position) return endpoint;
  }
  return undefined;
}

/** A replica that has not reported its position twice, although it can or others have. */
function findWithoutPosition(
  living: readonly FailoverEndpoint[],
  { now, first, round }: Positions,
): FailoverEndpoint | undefined {
  if (living.every((endpoint) => now.get(endpoint) === "incapable")) return undefined;
  return living.find((endpoint) => {
    return typeof now.get(endpoint) !== "bigint" || (first.get(endpoint)?.round ?? round) === round;
  });
}

function mostAdvanced(living: readonly FailoverEndpoint[], { now }: Positions): FailoverEndpoint {
  const positionOf = (endpoint: FailoverEndpoint): bigint => {
    const position = now.get(endpoint);
    // If no replica reports a position, all are equal.
    return typeof position === "bigint" ? position : -1n;
  };
  return living.reduce((
    best,
    endpoint,
  ) => (positionOf(endpoint) > positionOf(best) ? endpoint : best));
}
