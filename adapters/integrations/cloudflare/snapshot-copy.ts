/**
 * Copies the shared health state from the Durable Object to Workers KV, where new isolates can read it. A copy is
 * written after each change, within KV's write rate limit.
 *
 * The record of the last write is in the object's storage, because a deploy or ten idle seconds clear its memory.
 *
 * @module
 */

import { succeeds } from "../../../src/async/wait.ts";
import type { Snapshot } from "../../../src/model/shared-state.ts";
import { assignmentsOf } from "../../../src/sharing/rules/identity/register.ts";
import { fieldsOf, readCount, readNumber } from "../../../src/sharing/rules/read-json.ts";
import type { Cluster } from "../../../src/sharing/rules/state.ts";
import { backoffMs } from "../../../src/time/backoff.ts";
import { parseJson } from "../../shared/web/exact-json.ts";
import { PLATFORM_CLOCK } from "../../shared/web/wait.ts";
import type { PersistentState, SnapshotCopy } from "../../stores/durable-object/mod.ts";

/** The minimum interval between two writes. KV allows one write per second to a key. */
export const WRITE_INTERVAL_MS = 1_000;
/** A write that takes longer counts as failed (our choice). */
const WRITE_TIMEOUT_MS = 10_000;
/** The pauses after failed writes (our choice). They grow because KV's daily write limit may have been reached. */
const RETRIES = { firstMs: 5_000, maxMs: 300_000, jitterRatio: 0 };
const ROW = "copy";

/** The last write of the copy. */
interface LastWrite {
  /** `routingOf` the state in KV. Absent while that is unknown: a write without an answer may have arrived. */
  readonly routing?: unknown;
  /** When it ended, or else when it began. */
  readonly at: number;
  /** The writes that have failed in a row. */
  readonly failures: number;
}

type CopiedState = Pick<PersistentState, "cluster" | "now" | "readRow" | "writeRow">;

/** Tracks what was copied last, and when the next write is allowed. */
export class SnapshotCopier {
  readonly #copy: SnapshotCopy;
  readonly #state: CopiedState;
  #last: LastWrite | undefined;
  #isWriting = false;

  constructor(copy: SnapshotCopy, state: CopiedState) {
    this.#copy = copy;
    this.#state = state;
  }

  /** The time until the next write, or `undefined` if the copy is current. */
  dueInMs(): number | undefined {
    // If the object is evicted during the write, only an alarm repeats it.
    if (this.#isWriting) return WRITE_INTERVAL_MS;
    const { routing, at, failures } = this.#lastWrite;
    if (routing === routingOf(this.#state.cluster)) return undefined;
    const pauseMs = failures === 0 ? WRITE_INTERVAL_MS : backoffMs(failures, 0, RETRIES);
    // `Math.abs` keeps a clock that was set back from blocking writes.
    return Math.max(0, pauseMs - Math.abs(this.#state.now() - at));
  }

  /** Writes the snapshot of the present state. Rejects only if the object's storage fails. */
  async write(snapshot: Snapshot): Promise<void> {
    const routing = routingOf(this.#state.cluster);
    const { failures } = this.#lastWrite;
    this.#record({ failures });
    this.#isWriting = true;
    const bound = { clock: PLATFORM_CLOCK, limitMs: WRITE_TIMEOUT_MS };
    const isWritten = await succeeds(() => this.#copy.write(snapshot), bound);
    this.#isWriting = false;
    this.#record(isWritten ? { routing, failures: 0 } : { failures: failures + 1 });
  }

  get #lastWrite(): LastWrite {
    this.#last ??= readLastWrite(this.#state.readRow(ROW));
    return this.#last;
  }

  #record(write: Omit<LastWrite, "at">): void {
    this.#last = { ...write, at: this.#state.now() };
    this.#state.writeRow(ROW, JSON.stringify(this.#last));
  }
}

/** Without a readable record nothing is known of the copy, and a write is due. */
function readLastWrite(stored: unknown): LastWrite {
  const { routing, at, failures } = fieldsOf(parseJson(String(stored))) ?? {};
  return { routing, at: readNumber(at) ?? -Infinity, failures: readCount(failures) ?? 0 };
}

/** What a new isolate's routing depends on. A trial that fails changes none of it. */
function routingOf(cluster: Cluster): string {
  const states = cluster.endpoints.map((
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
  // Only lists: the keys of an object may have another order once the state is read from storage.
  const assignments = assignmentsOf(cluster).map(({ number, from, to }) => [number, from, to]);
  return JSON.stringify([states, assignments]);
}
