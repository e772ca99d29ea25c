/**
 * What a checker found.
 */

import type { Op } from "../history.ts";

/** What must hold. */
export type Rule =
  /** What was acknowledged is there. */
  | "lost"
  /** Nothing is there twice. */
  | "twice"
  /** What was said not to have been executed is not there. */
  | "denied"
  /** Nothing is there that nobody asked for. */
  | "unasked"
  /** A counter counts its acknowledged calls, and of the doubtful ones each once at most. */
  | "counter"
  /** Money is neither made nor destroyed, and the balances are what the transfers say. */
  | "money"
  /** A session reads what it wrote, and never what is older than what it read. */
  | "session"
  /** One primary in an epoch, and no older one after a newer one. */
  | "primaries"
  /** The replicas are the primary's equals. */
  | "replicas";

/** One breach of a rule. */
export interface Violation {
  readonly rule: Rule;
  readonly says: string;
  /** The call it is about, if it is about one. */
  readonly op?: Op;
}
