/**
 * What a stream or a COPY is started on, and what it asks of that.
 *
 * @module
 */

import type { ExclusiveUse, Sink } from "../model/transfer.ts";
import type { InsideCall } from "../call/prepare-operation.ts";
import type { ReserveTerms } from "../transactions/reserved-statement.ts";
import type { ScopeSource } from "../client/client-state.ts";
import { UsageError } from "../errors.ts";
import type { Result } from "../model/result.ts";
import type { ReserveOptions } from "../options/reserve.ts";
import type { Connector } from "../ports/connector.ts";
import type { SessionClient, SessionOwner } from "../sessions/state.ts";
import type { Plan } from "../statement/statement-cache.ts";
import type { Reservation } from "../transactions/reservation.ts";
import type { Activity } from "./activity.ts";
import type { TransferOptions } from "./options.ts";
import type { ConnectionHolder } from "../transactions/connection-holder.ts";

/** A session, which has to reserve a connection first. */
export interface SessionHost {
  readonly kind: "session";
  readonly owner: ScopeSource;
  readonly signal: AbortSignal | undefined;
  /** Resolves when the session's bookmark is checked. */
  readonly terms: (options: ReserveOptions) => Promise<ReserveTerms>;
}

/** A session, a transaction or a reserved connection. */
export type TransferHost =
  & { readonly sender: SessionOwner }
  & (
    | SessionHost
    | { readonly kind: "transaction"; readonly owner: ConnectionHolder; readonly run: RunInside }
    | { readonly kind: "reserved"; readonly owner: Reservation }
  );

/** Runs a statement in the transfer's transaction. */
export type RunInside = (call: InsideCall) => Promise<Result>;

/** One stream or COPY. */
export interface TransferCall<T> {
  readonly plan: Plan;
  readonly options: TransferOptions;
  readonly activity: Activity;
  /** Set for a COPY: what it refuses on a pinned connection. */
  readonly copy?: Omit<ExclusiveUse, "stop">;
  /** Runs again after a failure, until `activity.hasBegun`. A transaction of its own is committed when it resolves. */
  readonly work: (run: RunInside) => Promise<T>;
  /** The same work as one statement with `isWholeRead`, and the sink of its data. A plain read may be sent so. */
  readonly whole?: { readonly statement: InsideCall; readonly sink: Sink<never> } | undefined;
}

/** Whether it makes no difference if the statement is committed or rolled back. */
export function isPlainRead(
  { classification }: Plan,
  { intent = "read" }: TransferOptions,
): boolean {
  return intent === "read" && classification.intent === "read" &&
    classification.callsUnknown !== true;
}

/** Whether `stream()` works with the connector: by portals, or else by an SQL cursor. */
export function canStream({ dialect, transactions }: Connector): boolean {
  return dialect === "postgres" && transactions;
}

/** Throws a `UsageError` if the endpoint's connector cannot run the plan, by default a COPY; without an id, if none can. */
export function refuseConnector({ endpoints }: SessionClient, plan?: Plan, id?: string): void {
  const named = id === undefined ? undefined : endpoints.get(id);
  const among = (named ? [named] : [...endpoints.values()]).map(({ connector }) => connector);
  const isCopy = !plan || plan.classification.queryType === "copy";
  const [first] = among;
  if (!first || among.some((one) => isCopy ? one.streams : canStream(one))) return;
  const lack = canStream(first) ? "no COPY" : "neither streams nor COPY";
  throw new UsageError(
    `The connector "${first.name}" has ${lack}. Read and write in pages, or reach ` +
      'PostgreSQL with postgres() of "holdfast/postgres"',
  );
}
