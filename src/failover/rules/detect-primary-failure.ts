/**
 * Failure detection of the primary, from more than one point of view: this process's connection, and the replicas' streams.
 *
 * - **Refused**: no process listens on the port. If no replica receives changes either, the primary is dead at once.
 * - **Broken**: the connection is accepted and dropped. With synchronous replication this counts as refused, otherwise as
 *   silent.
 * - **Silent**: a frozen server's streams stay open for a minute, and a partition looks the same from here. The primary counts
 *   as dead only after a second in which no replica received any change.
 * - **An error of the server** (full, starting, a wrong password): the primary is alive.
 *
 * @module
 */

/**
 * How the primary met the last query. `lives`: it answered, if only with an error. `broken`: the connection was accepted and
 * dropped, as by a proxy that has lost its server, or by a dying server.
 */
export type PrimaryResponse = "lives" | "refused" | "broken" | "silent";

/** What a replica reports of its stream from the primary. */
export interface ReplicaStream {
  readonly id: string;
  readonly position: bigint;
  readonly receiving: boolean;
}

/** The observations of one round. */
export interface Observations {
  readonly response: PrimaryResponse;
  readonly replicas: readonly ReplicaStream[];
  /** How many of the servers that count for the quorum answered. */
  readonly answering: number;
  /** The quorum. */
  readonly needed: number;
  /** Whether commits wait for replicas. If no replica receives then, the primary acknowledges no commit any more. */
  readonly synchronous: boolean;
}

/** The position of a replica, and since when it stands still. */
interface StreamPosition {
  readonly id: string;
  readonly position: bigint;
  readonly since: number;
}

/** The state of one investigation. */
export interface Investigation {
  readonly beganAt: number;
  /** Since when the primary has given no answer, without a break. */
  readonly silentSince: number | undefined;
  readonly positions: readonly StreamPosition[];
  readonly finding: PrimaryFinding;
}

/** What the observations say of the primary; `open`: not enough yet. */
export type PrimaryFinding =
  | { readonly is: "open" | "alive" | "dead" }
  /** The observations contradict each other. No failover follows: two primaries are worse than none. */
  | { readonly is: "doubtful"; readonly because: string };

/** A primary in use writes within a second, and changes that were on the way when it died arrive long before. */
const STILL_MS = 1_000;
/** After so long without a quorum the investigation ends in doubt. */
const MOST_MS = 5_000;

export function beginInvestigation(now: number): Investigation {
  return { beganAt: now, silentSince: undefined, positions: [], finding: { is: "open" } };
}

/** Adds the observations of one round. */
export function stepInvestigation(
  before: Investigation,
  observations: Observations,
  now: number,
): Investigation {
  const positions = observations.replicas.map(({ id, position }): StreamPosition => {
    const known = before.positions.find((one) => one.id === id);
    return known && known.position >= position ? known : { id, position, since: now };
  });
  const silentSince = observations.response === "silent" || observations.response === "broken"
    ? before.silentSince ?? now
    : undefined;
  const after = { ...before, silentSince, positions };
  return { ...after, finding: judge(after, observations, now) };
}

function judge(
  investigation: Investigation,
  observations: Observations,
  now: number,
): PrimaryFinding {
  const { response, replicas, answering, needed, synchronous } = observations;
  if (response === "lives") return { is: "alive" };
  const doubtAfter = (ms: number, because: string): PrimaryFinding =>
    now - investigation.beganAt >= ms ? { is: "doubtful", because } : { is: "open" };
  if (answering < needed) {
    const because = `${answering} of its replicas answer, and ${needed} are needed to decide`;
    return doubtAfter(MOST_MS, because);
  }
  const receiving = replicas.filter((one) => one.receiving);
  const [first] = receiving;
  const isPlain = response === "refused" || (response === "broken" && synchronous);
  if (isPlain && !first) return { is: "dead" };
  const moving = receiving.find(({ id }) =>
    investigation.positions.some((one) => one.id === id && now - one.since < STILL_MS)
  );
  if (moving) return doubtAfter(2 * STILL_MS, stillReceives(moving.id));
  if (response === "refused" && first) {
    return doubtAfter(2 * STILL_MS, `endpoint "${first.id}" is still connected to it`);
  }
  const isSilent = now - (investigation.silentSince ?? now) >= STILL_MS;
  return { is: isSilent ? "dead" : "open" };
}

/** Why a primary that does not answer is not replaced. */
export function stillReceives(id: string): string {
  return `endpoint "${id}" still receives changes: the primary seems to be alive, and only unreachable from here`;
}
