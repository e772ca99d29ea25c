/**
 * What a statement means on a reserved connection, where any text may begin or end a transaction or leave session state.
 * If it fails, an open transaction decides whether anything was kept.
 *
 * @module
 */

import type { Call, InsideCall } from "../call/prepare-operation.ts";
import { lendingFor, poolerError } from "../call/refuse-session-state.ts";
import type { Break } from "../call/retry/crashes.ts";
import { DeadlineError, isHoldfastError } from "../errors.ts";
import { knownLending, lendingOf } from "../health/detect-pooler.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { Bookmark } from "../model/replication-position.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import { isDuplicate } from "../outcomes/duplicate.ts";
import type { PoolerTest } from "../pool/session-reset/with-commit.ts";
import type { TransactionState } from "../ports/connector.ts";
import type { SessionClient } from "../sessions/state.ts";
import { commitsItself } from "../statement/implicit-commit.ts";
import type { Plan } from "../statement/statement-cache.ts";
import type { TransactionCommand } from "../statement/transaction-control.ts";
import type { ConnectionHolder } from "./connection-holder.ts";
import { transactionLost } from "./pinned-statement.ts";
import type { QueuedStatement } from "./queued-statement.ts";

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
  readonly comment?: string | undefined;
  /** For taking the connection. Its owner then resets it, and not the reservation. */
  readonly native?: Call["native"];
  /** Whether its holder would reserve another one and start again, if the connection were lost now. */
  readonly mayStartAgain?: () => boolean;
  /** Called after a commit on the connection, or after one that may have happened (`isDoubtful`). */
  readonly written: (isDoubtful: boolean) => void;
}

/** A statement for a reserved connection. */
export interface ReservedCall extends InsideCall, Pick<Call, "intent" | "timeoutMs"> {
  /** The session has no state that the caller needs: as for a first statement, another connection may take its place. */
  readonly mayMove?: boolean;
  /** If it is a plain BEGIN, it may be answered at once and sent with the next statement. */
  readonly mayDefer?: boolean;
}

type Holder = ConnectionHolder<ReserveTerms>;

/** The last state that the database reported, unless it lacks a BEGIN or a refusal; `idle` also for connectors that report none. */
export function stateOf({ connection, begin, refused, hasResetFailed }: Holder): TransactionState {
  if (!connection || hasResetFailed) return "idle";
  if (refused) return "failed";
  if (begin) return "open";
  return connection.transactionState ?? (connection.inTransaction === true ? "open" : "idle");
}

/** Whether session state stays with its connection. Only outside a transaction. */
export async function keepsSession({ scope, endpoint, connection }: Holder): Promise<boolean> {
  return !endpoint || !connection || await lendingOf(scope, endpoint, connection) === "kept";
}

/** `undefined`: the pooler is known to be in transaction mode. */
export function poolerTestOf(holder: Holder, isDue: boolean): PoolerTest | undefined {
  const { endpoint, connection, client: { settings } } = holder;
  if (!endpoint || !connection || knownLending(endpoint, connection) === "lent") return undefined;
  // Other clients of a full pooler wait for its session meanwhile.
  return { isDue, run: () => lendingFor(endpoint, connection, holder, settings.probe.timeoutMs) };
}

/** Throws if a pooler would not keep the session state that the statement leaves. */
export async function refuseLoss(holder: Holder, plan: Plan, call: ReservedCall): Promise<void> {
  const { scope, endpoint, connection } = holder;
  if (!endpoint || !connection || !plan.loss || stateOf(holder) !== "idle") return;
  // As with `pg`: a lone `set local` is no error, and a transaction that stays open may remove its state.
  const mayRun = !plan.left || plan.control?.leavesOpen && holder.lease?.isViaPooler;
  if (call.native && mayRun && !plan.session?.some(({ reads }) => reads !== undefined)) return;
  const lending = await lendingOf(scope, endpoint, connection);
  if (lending === "kept") return;
  // Without the advice to reserve a connection: the caller has done that.
  const [problem] = plan.loss;
  throw poolerError(endpoint, lending, problem);
}

/** RESET and DISCARD ALL leave no state, except that they remove what a pooler has set on the server session. */
export function undoesConnectQuery(connection: Holder["connection"], { effects }: Plan): boolean {
  if (!effects || !connection?.mayHaveConnectQuery) return false;
  return effects.some(({ changes }) =>
    changes.some((one) => one.kind === "set" ? one.value === null : one.kind === "discard")
  );
}

/** The connection's next user must not call the listeners of this one. */
export function removeListeners(connection: NonNullable<Holder["connection"]>): void {
  connection.onNotification = undefined;
  connection.onNotice = undefined;
}

/** How to send a statement now. Notes on the holder what follows from an open transaction, or from the lack of one. */
export function reservedStatement(holder: Holder, plan: Plan, call: ReservedCall): QueuedStatement {
  const { client, connection, begin, terms } = holder;
  const isInside = stateOf(holder) !== "idle" || call.options?.isWholeRead === true;
  const isControl = plan.classification.intent === "transaction";
  const mayCommit = commits(client, plan, isInside);
  holder.commits = !isInside || mayCommit;
  // Callers with `native` ask the catalog; a lone transaction is as `db.transaction`.
  if (!isInside && !isControl && !call.native && client.dialect === "postgres") {
    holder.noteUnseenState();
  }
  // Behind a pooler each transaction may reach another replica.
  const mayChangeServer = connection?.isPooled === true && (!isInside || begin !== undefined);
  return {
    call,
    isControl: true,
    intent: call.intent,
    bookmark: mayChangeServer ? terms.bookmark : undefined,
    // A lost connection does no harm to a BEGIN, a ROLLBACK or a statement in an open transaction: nothing of it is kept.
    idempotent: !mayCommit && (isInside || isControl),
  };
}

/** The caller's error for a statement that has failed. Notifies the session of what may have been written. */
export function reservedError(holder: Holder, error: unknown): unknown {
  const { terms, endpoint, lease } = holder;
  if (!isHoldfastError(error) || !endpoint) return error;
  if (error.executed !== "no" || isDuplicate(error)) terms.written(error.executed === "unknown");
  const isUndone = !lease && !holder.commits;
  return isUndone && !(error instanceof DeadlineError) ? transactionLost(endpoint, error) : error;
}

/** Of a statement that has succeeded. */
export function mayHaveWritten({ connection, needsPrimary }: Holder, plan: Plan): boolean {
  const { intent, callsUnknown } = plan.classification;
  if (intent === "read") return callsUnknown === true && needsPrimary;
  const isReported = (connection?.transactionState ?? connection?.inTransaction) !== undefined;
  return intent !== "transaction" || !isReported;
}

/**
 * State that only the end of the session removes: prepared statements (the connector's own may have gone as well), loaded
 * libraries, the seed of `random()`, connections of dblink, the origin and the temporary slots of replication.
 */
const OUTLASTS_RESET = /\b(?:prepare|deallocate|discard|load|setseed)\b|dblink|replication_/i;

/** Whether a text may leave such state. The query of a cursor is not classified. */
export function leavesForGood({ text, classification: { intent, leavesState } }: Plan): boolean {
  return intent === "unknown" || (leavesState || intent === "session") && OUTLASTS_RESET.test(text);
}

/** Whether a text may commit what a transaction has done so far. In doubt it may. */
function commits(
  client: SessionClient,
  { text, classification, control, commitsOpen }: Plan,
  isInside: boolean,
): boolean {
  const { intent, statements } = classification;
  if (isInside && commitsOpen) return true;
  if (intent === "transaction") return statements > 1 || COMMITS.includes(control?.commands[0]);
  return intent === "unknown" || commitsItself(client.dialect, text, classification);
}

const COMMITS: readonly (TransactionCommand | undefined)[] = [
  "commit",
  "commit prepared",
  "prepare transaction",
  "xa",
];
