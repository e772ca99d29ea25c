/**
 * The shared state, as the Durable Object stores it: in memory, and in SQLite whenever its version changes.
 *
 * @module
 */

import { decodeCluster, encodeCluster } from "../../../src/sharing/rules/codec.ts";
import type { StepContext } from "../../../src/sharing/rules/shared-circuit.ts";
import type { Cluster } from "../../../src/sharing/rules/state.ts";
import { stepSharedState } from "../../../src/sharing/rules/step.ts";
import { newerFormatError, readStoredState, timeAfter } from "../cell/stored-state.ts";
import type { StoreOperation } from "../cell/store-operation.ts";

/** The part of `DurableObjectStorage` that `PersistentState` uses. The object must be SQLite-backed. */
export interface SqlStorage {
  readonly sql: {
    exec(query: string, ...bindings: string[]): Iterable<Record<string, unknown>>;
  };
}

/** The dependencies of a `PersistentState`. */
export interface PersistentStateParts {
  readonly storage: SqlStorage;
  /** Returns wall-clock milliseconds. Timestamps from a monotonic clock would be invalid after the object restarts. */
  readonly now: () => number;
  /** Receives warnings. */
  readonly warn: (because: string) => void;
}

const NAME = "durable-object";
const CLUSTER = "cluster";
/** The name of the row that keeps the last corrupt state, truncated, for debugging. */
const UNREADABLE = "unreadable";
const MAX_UNREADABLE_LENGTH = 65_536;

/** Loads the shared state at first use, and stores each new version. */
export class PersistentState {
  readonly #parts: PersistentStateParts;
  #cluster: Cluster | undefined;
  #lastAt = -Infinity;

  constructor(parts: PersistentStateParts) {
    this.#parts = parts;
  }

  /**
   * Applies an event to the state, stores the state if its version changed, and returns the response. The method is
   * synchronous, so concurrent calls cannot interleave.
   */
  apply<T>({ event, answer }: StoreOperation<T>, context: StepContext): T {
    const now = this.now();
    const before = this.cluster;
    const after = stepSharedState(before, event, now, context);
    if (after.version !== before.version) this.writeRow(CLUSTER, encodeCluster(after));
    this.#cluster = after;
    return answer(after, before, { now, rules: context.rules });
  }

  /** The current shared state. Throws a `StoreError` if a newer release of holdfast stored it in an unknown format. */
  get cluster(): Cluster {
    this.#cluster ??= this.#read();
    return this.#cluster;
  }

  /** The current time. A backward step of the clock is ignored unless it exceeds a minute. */
  now(): number {
    this.#lastAt = timeAfter(this.#lastAt, this.#parts.now());
    return this.#lastAt;
  }

  /** The value of a row in the object's table, or `undefined`. A release ignores the rows that it does not know. */
  readRow(name: string): unknown {
    const { sql } = this.#parts.storage;
    sql.exec("create table if not exists holdfast (name text primary key, value text not null)");
    const [row] = [...sql.exec("select value from holdfast where name = ?", name)];
    return row?.["value"];
  }

  /** Stores a row. The table exists once any row has been read. */
  writeRow(name: string, value: string): void {
    const upsert =
      "insert into holdfast values (?, ?) on conflict (name) do update set value = excluded.value";
    this.#parts.storage.sql.exec(upsert, name, value);
  }

  #read(): Cluster {
    const text = this.readRow(CLUSTER);
    // A non-string value may come from a newer holdfast release, and must not be treated as missing and overwritten.
    if (text !== undefined && typeof text !== "string") throw newerFormatError(NAME);
    const { cluster, now } = readStoredState({ text, mark: "", now: this.now() }, NAME);
    this.#lastAt = now;
    if (text !== undefined && decodeCluster(text)?.origin !== cluster.origin) {
      this.writeRow(UNREADABLE, text.slice(0, MAX_UNREADABLE_LENGTH));
      this.#parts.warn(
        "the stored state was unusable: it was reset, and the isolates report again",
      );
    }
    return cluster;
  }
}
