/**
 * The capabilities of a client, by their names: `holdfast` has all of them, `holdfast/core` those that it is given.
 *
 * @module
 */

import type { Bookmarks } from "./bookmarks.ts";
import type { runWithCookies } from "./cookie-session.ts";
import type { Capability, ClientState } from "../client/client-state.ts";
import { UsageError } from "../errors.ts";
import type { runBatchOnce } from "../exactly-once/idempotent-batch.ts";
import type { runFunctionOnce } from "../exactly-once/idempotent-function.ts";
import type { writeOnce } from "../exactly-once/idempotent-write.ts";
import type { failbackEndpoints } from "../failover/failback.ts";
import type { listenOn } from "../options/listen.ts";
import type { changePrimary } from "./manual-failover.ts";
import type { readAlerts } from "../options/alerts.ts";
import type { readSharing } from "../options/sharing.ts";
import type { readIn } from "../sessions/lazy-result.ts";
import type { readRequired, readSettings } from "../options/session-settings.ts";
import type { readTokens } from "../options/tokens.ts";
import type { reserveFor, reserveOne } from "./reserving.ts";
import type { isolateEverywhere, releaseHere } from "../sharing/operator-isolation.ts";
import type { TransferHost } from "../streaming/host.ts";
import type { stream } from "../streaming/stream.ts";
import type { Tokens } from "./tokens.ts";
import type { runBatch } from "../transactions/batch.ts";
import type { runTransaction } from "../transactions/retry-transaction.ts";
import type { SessionOwner } from "../sessions/state.ts";
import type { Reservation } from "../transactions/reservation.ts";

/** The functions of transactions, batches and reserved connections. `Reserved`: the public class of those. */
export interface Transactions<Reserved> extends Capability {
  readonly name: "transactions";
  readonly runTransaction: typeof runTransaction;
  readonly runBatch: typeof runBatch;
  readonly reserveOne: typeof reserveOne;
  readonly reserveFor: typeof reserveFor;
  readonly ReservedConnection: new (reservation: Reservation, session: SessionOwner) => Reserved;
}

/** The function of streams. */
export interface Streaming extends Capability {
  readonly name: "streaming";
  readonly stream: typeof stream;
}

/** The functions of exactly-once writes. */
export interface ExactlyOnce extends Capability {
  readonly name: "exactlyOnce";
  readonly readOptions: typeof readTokens;
  readonly writeOnce: typeof writeOnce;
  readonly runFunctionOnce: typeof runFunctionOnce;
  readonly runBatchOnce: typeof runBatchOnce;
  readonly Tokens: typeof Tokens;
}

/** The functions of sessions that read their own writes. */
export interface ReadYourWrites extends Capability {
  readonly name: "readYourWrites";
  readonly Bookmarks: typeof Bookmarks;
  readonly runWithCookies: typeof runWithCookies;
  readonly readIn: typeof readIn;
}

/** The functions of a session's role and settings. */
export interface SettingsOfSessions extends Capability {
  readonly name: "sessionSettings";
  readonly readOptions: typeof readSettings;
  readonly readRequired: typeof readRequired;
  readonly readIn: typeof readIn;
}

/** The functions of failovers. */
export interface Failover extends Capability {
  readonly name: "failover";
  readonly changePrimary: typeof changePrimary;
  readonly failbackEndpoints: typeof failbackEndpoints;
}

/** The functions of state that processes share through a store. */
export interface Sharing extends Capability {
  readonly name: "sharing";
  readonly readOptions: typeof readSharing;
  readonly isolateEverywhere: typeof isolateEverywhere;
  readonly releaseHere: typeof releaseHere;
}

/** The functions of alerts. */
export interface Alerts extends Capability {
  readonly name: "alerts";
  readonly readOptions: typeof readAlerts;
}

/** The function behind `db.listen()`. */
export interface Listening extends Capability {
  readonly name: "listening";
  readonly listenOn: typeof listenOn;
}

/** Hedged reads are hooks alone. */
export interface HedgedReads extends Capability {
  readonly name: "hedgedReads";
}

/** The capabilities that a client has. */
export interface Capabilities<Reserved = unknown> {
  readonly transactions?: Transactions<Reserved>;
  readonly streaming?: Streaming;
  readonly readYourWrites?: ReadYourWrites;
  readonly sessionSettings?: SettingsOfSessions;
  readonly exactlyOnce?: ExactlyOnce;
  readonly hedgedReads?: HedgedReads;
  readonly alerts?: Alerts;
  readonly failover?: Failover;
  readonly sharing?: Sharing;
  readonly listening?: Listening;
}

/** As `required`, for a transaction or a reservation, which knows only its client. */
export function streamingOf({ owner }: TransferHost): Streaming {
  const found = (owner.client as ClientState).capabilities.find((one) => "stream" in one);
  return found as Streaming | undefined ?? required({}, "streaming");
}

/** A capability that a call needs. Throws a `UsageError` that says how to add it. */
export function required<Reserved, N extends keyof Capabilities>(
  has: Capabilities<Reserved>,
  name: N,
): NonNullable<Capabilities<Reserved>[N]> {
  const capability = has[name];
  if (capability !== undefined) return capability;
  throw new UsageError(
    `This client was created without ${name}. Add it: createHoldfast(options, { ${name} }), both from "holdfast/core"`,
  );
}
