/**
 * Whether a primary has the writes that were made up to a position, perhaps on one of its predecessors. A promoted server
 * begins a new timeline where its replay has ended (PostgreSQL manual, "Timelines"): what lies beyond that fork on the
 * former timeline is lost.
 *
 * @module
 */

/** What has become of writes. */
export type WritesState = "kept" | "lost" | "unknown";

/** A position on a timeline at which writes had been made. */
export interface Written {
  readonly timeline: number;
  readonly position: bigint | number;
  /** The writes came after it, by an unknown distance. */
  readonly isBefore?: boolean;
}

/** `forks`: for each timeline, the position at which it began. */
export function stateOfWrites(
  { timeline, position, isBefore = false }: Written,
  primary: Written,
  forks: ReadonlyMap<number, number>,
): WritesState {
  if (timeline > primary.timeline || position > primary.position) return "lost";
  const since = [...forks].filter(([begun]) => begun > timeline && begun <= primary.timeline);
  if (since.some(([, fork]) => position > fork)) return "lost";
  return isBefore || since.length < primary.timeline - timeline ? "unknown" : "kept";
}

/** What has become of two groups of writes together. */
export function worse(one: WritesState, other: WritesState): WritesState {
  return one === "lost" || other === "kept" ? one : other;
}
