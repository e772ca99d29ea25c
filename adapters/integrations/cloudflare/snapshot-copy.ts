/**
 * Copies the shared health state from the Durable Object to Workers KV, where new isolates can read it. A copy is
 * written after each change, within KV's write rate limit.
 *
 * @module
 */

import type { Snapshot } from "../../../src/model/shared-state.ts";
import type { SnapshotCopy } from "../../stores/durable-object/mod.ts";
import type { Cluster } from "../../../src/sharing/rules/state.ts";

/** The minimum interval between two writes. KV allows one write per second to a key. */
const WRITE_INTERVAL_MS = 1_000;
/** The delay after a failed write. It is long because KV's daily write limit may have been reached. */
const AFTER_FAILURE_MS = 60_000;

/** Tracks what was copied last, and when the next write is allowed. */
export class SnapshotCopier {
  readonly #copy: SnapshotCopy;
  readonly #now: () => number;
  #copied: string | undefined;
  #nextAt = -Infinity;
  #isWriting = false;

  constructor(copy: SnapshotCopy, now: () => number) {
    this.#copy = copy;
    this.#now = now;
  }

  /** Records the state found at start-up, which is assumed to have been copied already. Later calls do nothing. */
  begin(cluster: Cluster): void {
    this.#copied ??= routingOf(cluster);
  }

  /** The time until the next write, or `undefined` if the copy is current or a write is in progress. */
  dueInMs(cluster: Cluster): number | undefined {
    if (this.#copied === routingOf(cluster) || this.#isWriting) return undefined;
    return Math.max(0, this.#nextAt - this.#now());
  }

  /** Writes the snapshot if a write is due. Never rejects. */
  async write(cluster: Cluster, snapshot: Snapshot): Promise<void> {
    if (this.dueInMs(cluster) !== 0) return;
    this.#isWriting = true;
    this.#nextAt = this.#now() + WRITE_INTERVAL_MS;
    try {
      await this.#copy.write(snapshot);
      this.#copied = routingOf(cluster);
    } catch {
      this.#nextAt = this.#now() + AFTER_FAILURE_MS;
    } finally {
      this.#isWriting = false;
    }
  }
}

/** What a new isolate's routing depends on. A trial that fails changes none of it. */
function routingOf({ endpoints, assignment, otherAssignments }: Cluster): string {
  const states = endpoints.map((
    {
      id,
      circuit,
      heldSince,
      suspicion,
      role,
      removed,
      outdatedAt,
      decision,
      lag,
      answeredAt,
      aloneSince,
    },
  ) => [
    id,
    circuit.phase,
    circuit.round,
    heldSince,
    lag?.stoppedForMs === undefined,
    lag?.primaryAnswered,
    suspicion?.since,
    role?.role,
    role?.generation,
    removed,
    outdatedAt === undefined,
    decision?.number,
    answeredAt === undefined,
    aloneSince,
  ]);
  return JSON.stringify([states, assignment, otherAssignments]);
}
