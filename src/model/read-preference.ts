/**
 * Read preference: which endpoints may serve a read. The names are MongoDB's.
 *
 * @module
 */

import type { Tags } from "./endpoint.ts";

/**
 * The modes of a read preference, as in MongoDB. Options also accept `replica` and `replicaPreferred` for `secondary`
 * and `secondaryPreferred`.
 */
export type ReadPreferenceMode =
  | "primary"
  | "primaryPreferred"
  | "secondary"
  | "secondaryPreferred"
  | "nearest";

/** All modes, for error messages. */
export const READ_PREFERENCE_MODES: readonly ReadPreferenceMode[] = [
  "primary",
  "primaryPreferred",
  "secondary",
  "secondaryPreferred",
  "nearest",
];

/** A read preference after normalisation. */
export interface ReadPreference {
  readonly mode: ReadPreferenceMode;
  /**
   * Tag sets in order of preference. The first set that matches some endpoint is used. An empty set matches
   * every endpoint. An empty list sets no condition.
   */
  readonly tags: readonly Tags[];
  /** `nearest`: endpoints up to this much slower than the fastest one count as near. @default {15} */
  readonly latencyWindowMs: number;
  /** A replica with a larger measured lag serves no such read; `undefined`: any lag is accepted. */
  readonly maxLagMs: number | undefined;
  /**
   * Absent if a call or its session has asked for it. `client`: the client's default. A session reads from the primary
   * without having asked while its bookmark is not known yet (`pinned`), or because it was given one (`bookmark`).
   */
  readonly source?: "client" | "pinned" | "bookmark";
}
