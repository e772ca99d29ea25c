/**
 * What one event left behind, as plain data. All times are `instant()`s, which the processes of a machine share.
 */

import type { EventName } from "./events.ts";
import type { Contestant } from "./ways.ts";

export interface Failure {
  readonly code: string;
  /** What holdfast's error says about whether the statement ran. The bare drivers do not say. */
  readonly executed?: string | undefined;
  readonly message: string;
}

/** What a read of one key found. */
export interface Sighting {
  readonly found: boolean;
  readonly onReplica: boolean;
}

/** A read asks for a key whose write was acknowledged: in the session that wrote it, or with its bookmark. */
export type CallKind = "write" | "read" | "bookmark" | "read by bookmark";

export interface Call {
  readonly kind: CallKind;
  readonly key: string;
  readonly beganAt: number;
  /** Missing if the call never ended. */
  readonly endedAt?: number | undefined;
  readonly failure?: Failure | undefined;
  readonly sighting?: Sighting | undefined;
}

/** A line for the timeline. */
export interface Note {
  readonly at: number;
  readonly text: string;
}

export interface History extends Contestant {
  readonly calls: readonly Call[];
  /** holdfast's events. */
  readonly events: readonly Note[];
  /** Uncaught errors: each would have ended an application. */
  readonly crashes: readonly Note[];
}

export interface Run {
  readonly event: EventName;
  readonly beganAt: number;
  /** When the clients were told to begin no more calls. */
  readonly endedAt: number;
  /** When the test saw a replica promoted that may lack writes; missing if the event loses none. */
  readonly failedOverAt?: number | undefined;
  /** What was done to the cluster. */
  readonly steps: readonly Note[];
  readonly histories: readonly History[];
  /** How often each key is on the primary in the end. */
  readonly rows: ReadonlyMap<string, number>;
}
