/**
 * Takes a connection for `db.reserve()`: by the same path as a call, with its endpoint selection and retries, but without
 * a statement.
 *
 * @module
 */

import type { Bookmark } from "../model/replication-position.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import { query } from "./query.ts";
import type { CallScope, PinnedConnection } from "./state.ts";
import type { Break } from "./retry/crashes.ts";

/** What a reserved connection is asked for, after its options were checked. */
export interface ReserveTerms {
  /** Whether it has to be on the primary. Otherwise `preference` and `bookmark` decide, as for a read. */
  readonly onPrimary: boolean;
  /** The connections that broke under earlier attempts of its holder. */
  readonly breaks?: Break[];
  /** It is known to write. */
  readonly writes?: boolean;
  readonly preference: ReadPreference | undefined;
  readonly bookmark: Bookmark | undefined;
  /** The timeout for taking the connection, and for each statement on it. */
  readonly timeoutMs: number;
  /** `undefined`: the default, and no limit while the connection listens or holds a lock. */
  readonly idleTimeoutMs: number | undefined;
  /** `Infinity`: no limit. */
  readonly maxDurationMs: number;
  readonly signal: AbortSignal | undefined;
  /** The role and the settings of each statement that has none of its own. */
  readonly settings?: SessionSettings | undefined;
  /** Whether its holder would reserve another one and start again, if the connection were lost now. */
  readonly mayStartAgain?: () => boolean;
  /** Called after a commit on the connection, or after one that may have happened (`isDoubtful`). */
  readonly written: (isDoubtful: boolean) => void;
}

/** Puts the connection into `pinnedConnection`. Rejects as a call does that gets no connection. */
export async function takeConnection(
  scope: CallScope,
  { onPrimary, preference, bookmark, signal, settings }: ReserveTerms,
  pinnedConnection: PinnedConnection,
  timeoutMs: number,
): Promise<void> {
  pinnedConnection.isOpening = true;
  try {
    await query(scope, {
      text: "",
      params: [],
      pinnedConnection,
      isControl: true,
      intent: onPrimary ? "write" : "read",
      idempotent: true,
      timeoutMs,
      signal,
      preference,
      bookmark,
      settings,
    });
  } finally {
    pinnedConnection.isOpening = false;
  }
}
