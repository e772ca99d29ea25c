/**
 * The state of one call (MongoDB: operation): the statement, its deadline, and what its attempts have come to so far.
 *
 * @module
 */

import type { Failure } from "../model/failure.ts";
import type { Bookmark } from "../model/place.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { Answer, MayDecode, RowMode } from "../model/result.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import type { Safety, Statement } from "../model/statement.ts";
import type { Trace } from "../model/trace.ts";
import type { TransactionTerms } from "../model/transaction.ts";
import type { Transfer } from "../model/transfer.ts";
import type { Connection, PipelineReceiver, RunOptions } from "../ports.ts";
import type { HedgeStrategy } from "./rules/hedge.ts";
import type { Plan } from "../statement/statement-cache.ts";
import { clientFailure } from "../pool/pool-failure.ts";
import type { Lease } from "../pool/lease.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { ClassifiedFailure } from "./local-failure.ts";
import type { CallScope } from "./state.ts";

/** A pinned connection (MongoDB): a transaction, or a reservation, keeps it from statement to statement. */
export interface PinnedConnection {
  endpoint: HealthEndpoint | undefined;
  lease: Lease | undefined;
  /** A statement changed the state of the session: the connection is closed afterwards, not used again. */
  tainted: boolean;
  /** It was taken for writes: no statement counts once its server is replaced as the primary. */
  readonly needsPrimary: boolean;
  /** The call only takes a connection, and sends nothing. */
  isOpening?: boolean;
  /** While it is opening: is given a connection that is still logging in, on which it may begin a transaction. */
  onLogin?: ((endpoint: HealthEndpoint, connection: Connection) => void) | undefined;
  /** The statement may commit by itself: no transaction is open, or the text ends it. */
  commits?: boolean;
}

/** A batch: statements that are sent in one message and run in one transaction. */
export interface Batch {
  readonly statements: readonly Statement[];
  /** For `runBatch`. */
  readonly terms?: TransactionTerms;
  /** The classification of the batch as a whole. */
  readonly plan: Plan;
  /** Runs it in place of the connection's `runBatch`. */
  readonly run?: (connection: Connection) => Promise<Answer<unknown>>;
  /** For how long it has been on its way when its attempt begins: it was sent with a login. */
  readonly aheadMs?: number | undefined;
  /** Sends it as part of a pipeline, as `Connection.runPipelined` does. Only for a batch that may run twice at the same time. */
  readonly runPipelined?:
    | ((connection: Connection, receiver: PipelineReceiver) => boolean)
    | undefined;
}

/** A statement of another driver's (`holdfast/pg`): a `?` is no placeholder, and the database counts the parameters. */
export interface NativeStatement {
  /** How it is sent; `undefined`: it may be prepared. */
  readonly protocol: RunOptions["protocol"];
  /** Gets the failure that the call's error is made of. Its texts are not redacted. */
  readonly onFailure?: ((failure: Failure) => void) | undefined;
  /** Is told of the connection that the statement is sent on, unless other statements share it. */
  readonly onSent?: ((endpoint: HealthEndpoint, lease: Lease) => void) | undefined;
  /** Is offered the connection after the statement has ended on it, and returns whether it has taken it. */
  readonly keeps?: ((endpoint: HealthEndpoint, lease: Lease) => boolean) | undefined;
}

/** Given to a call that waited for a primary and may go on; it is returned when the call is answered. */
export interface AdmissionTicket {
  /** Identifies the period without a primary: when that began. */
  readonly since: number;
  readonly at: number;
}

/** The state of one call. */
export interface Operation {
  /** The process, or the request in Workers, that owns the connections. */
  readonly scope: CallScope;
  readonly statement: Statement;
  /** Runs instead of `statement`, which then only serves messages and the classification. */
  readonly batch: Batch | undefined;
  readonly transfer: Transfer | undefined;
  /** The cached classification of the text. */
  readonly plan: Plan;
  /** Becomes a write when a replica refuses what was taken for a read. */
  work: "read" | "write";
  safety: Safety;
  /** A read that calls an unknown function, which may write. Only on a replica is it certainly a read. */
  readonly mayWrite: boolean;
  readonly preference: ReadPreference;
  /** The position that a replica has to have replayed for this read. */
  readonly bookmark: Bookmark | undefined;
  /** Replicas that were asked and have not replayed the bookmark yet. */
  laggingReplicas: readonly string[];
  /** Whether the present endpoint was asked for its replication position. */
  isPositionChecked: boolean;
  readonly startedAt: number;
  /** For a trace: when the present attempt began; its wait for a connection is part of it. */
  attemptBeganAt: number;
  /** The time when the clock was last read for this call. Reading it costs, and between two waits no time passes. */
  now: number;
  readonly timeoutMs: number;
  /** That of a transfer moves with its progress. */
  deadlineAt: number;
  readonly signal: AbortSignal | undefined;
  /** The trace span that gets the attempts as events. */
  readonly trace: Trace | undefined;
  /** The pinned connection, if the call belongs to a transaction or a reservation. */
  readonly pinnedConnection: PinnedConnection | undefined;
  /** Whether values come back as the texts that the database sent. */
  readonly raw: boolean;
  readonly rowMode: RowMode | undefined;
  readonly mayDecode: MayDecode | undefined;
  /** The role and the settings of its session. */
  readonly settings: SessionSettings | undefined;
  /** Whether the prepared statement may stay on its connection. */
  readonly mayStay: boolean;
  /** The text holds several statements, and the result of each is wanted. */
  readonly isScript: boolean;
  readonly native: NativeStatement | undefined;
  /** The caller allows the statement to run twice in a row. */
  readonly isIdempotent: boolean;
  /** It is the COMMIT of a transaction that may have written. */
  readonly mayCommit: boolean;
  /** Whether the call carries an idempotency key: then it can be found out later whether the write was committed. */
  readonly hasIdempotencyKey: boolean;
  /** When to send a second attempt to another endpoint (hedged read); `undefined`: never. */
  readonly hedge: HedgeStrategy | undefined;
  /** The endpoint of the present attempt; of a hedged read, the one whose result counts. */
  endpoint: HealthEndpoint | undefined;
  attempts: number;
  /** How often a "read-only" refusal sent the call to another primary. */
  reroutes: number;
  /** The failed attempts after which the call waited for an endpoint: they use up no retry. */
  waits: number;
  /** The attempts that failed after the statement was sent. */
  lostAttempts: number;
  /** The ticket with which the last wait for a primary ended, until it is returned. */
  ticket: AdmissionTicket | undefined;
  /** Whether the call has already searched all endpoints for a primary. */
  searched: boolean;
  /** The endpoints that were tried and failed. */
  tried: readonly string[];
  /** The `round` of the circuit breaker when the present attempt began. Results of an earlier round do not count. */
  circuitRound: number;
  /** The epoch of the topology when the present attempt began: a write must not go to a primary of an earlier one. */
  epoch: number;
  /** Whether an attempt without an answer may have run the statement. */
  mayHaveRun: boolean;
  /** Another copy of this read may run, or may have run: the database has to refuse this one if it writes. */
  isSecondCopy: boolean;
  /** How the first copy was lost. That is the call's outcome if the second one is refused. */
  firstCopy: { readonly endpoint: HealthEndpoint; readonly failed: ClassifiedFailure } | undefined;
  /** How long the last attempt ran, without its wait for a connection. */
  serviceMs: number;
  /** The delay before the last retry: decorrelated jitter needs it. */
  delayMs: number;
}

/** The time left until the deadline; never negative. */
export function remainingMs(operation: Operation, now: number): number {
  return Math.max(0, operation.deadlineAt - now);
}

/** Keeps the connection for the transaction's next statement. */
export function pinConnection(
  { pinnedConnection, statement }: Operation,
  endpoint: HealthEndpoint,
  lease: Lease,
): void {
  if (pinnedConnection === undefined) return;
  pinnedConnection.lease = lease;
  pinnedConnection.endpoint = endpoint;
  pinnedConnection.tainted ||= statement.classification.leavesState;
}

/** Runs the call's statement, script or batch. The rows of a batch or a script are the answers of its statements. */
export function runOn<R>(connection: Connection, operation: Operation): Promise<Answer<R>> {
  const { statement, batch, pinnedConnection, isScript } = operation;
  if (pinnedConnection?.isOpening === true) return OPENED as Promise<Answer<R>>;
  if (batch?.run !== undefined) return batch.run(connection) as Promise<Answer<R>>;
  if (isScript) return runScriptOn<R>(connection, operation);
  return batch === undefined
    ? connection.run<R>(statement.text, statement.params, runOptionsFor(operation))
    : runBatchOn<R>(connection, batch, runOptionsFor(operation));
}

/** With a command, because a result without one is slow to make (`to-result.ts`). */
const OPENED: Promise<Answer<never>> = Promise.resolve({
  rows: [],
  fields: [],
  rowsAffected: 0,
  command: "",
});

async function runScriptOn<R>(
  connection: Connection,
  operation: Operation,
): Promise<Answer<R>> {
  if (connection.runScript === undefined) {
    throw clientFailure("NO_SCRIPT", "This endpoint runs one statement at a time");
  }
  const answers = await connection.runScript(operation.statement.text, runOptionsFor(operation));
  const warning = answers.findLast((answer) => answer.warning !== undefined)?.warning;
  return {
    rows: [...answers] as R[],
    fields: [],
    rowsAffected: 0,
    ...(warning === undefined ? {} : { warning }),
  };
}

async function runBatchOn<R>(
  connection: Connection,
  { statements, terms }: Batch,
  how: RunOptions,
): Promise<Answer<R>> {
  if (connection.runBatch === undefined || terms === undefined) {
    throw clientFailure("NO_BATCH", `This endpoint cannot run a batch in one message`);
  }
  const answers = await connection.runBatch(statements, terms, how);
  // The caller of a batch reads the answers from `rows`.
  return { rows: [...answers] as R[], fields: [], rowsAffected: 0 };
}

/**
 * Several statements and procedures are not prepared: a stale prepared statement is prepared and run again, by some
 * drivers on their own, and what commits halfway, as a procedure may, would then run twice.
 */
export function runOptionsFor(operation: Operation): RunOptions {
  const { rowMode, settings } = operation;
  let how = optionsOfFirstCopy(operation);
  if (rowMode !== undefined) how = { ...how, rowMode };
  if (settings !== undefined) how = withSettings(how, operation);
  return operation.isSecondCopy ? { ...how, readOnly: true } : how;
}

function withSettings(how: RunOptions, { plan, statement, settings }: Operation): RunOptions {
  const { control, classification: { statements, queryType, intent } } = plan;
  // The query that sets them takes a snapshot, after which the isolation level cannot be chosen.
  const setsMode = statements === 1 && control?.needsOther === "SET TRANSACTION";
  if (setsMode || statements === 0 || control?.movesBoundary === true) return how;
  const mayCommit = queryType === "procedure" || intent === "unknown";
  // A simple query could not share their round trip. One with a placeholder stays simple, to fail with the same code.
  const isSimple = how.protocol === "simple" || (!how.prepare && statement.params.length === 0);
  const mayBind = statements === 1 && !how.transfer && plan.placeholders.style !== "dollar";
  const protocol = isSimple && mayBind ? "unnamed" : how.protocol;
  return { ...how, settings, mayCommit, protocol, mayBeOld: false };
}

/** The values that no error of the call may show. Those of the application's own settings may be a user's claims. */
export function secretsOf({ statement: { params }, settings }: Operation): readonly unknown[] {
  const own = settings?.entries.filter(([name]) => name.includes("."));
  return own === undefined ? params : [...params, ...own.map(([, value]) => value)];
}

function optionsOfFirstCopy(operation: Operation): RunOptions {
  const how = optionsByText(operation);
  const { transfer, raw } = operation;
  // A COPY goes in a simple query: there the server's ReadyForQuery does not depend on when the COPY fails.
  if (transfer !== undefined) {
    return { ...how, raw, transfer, prepare: transfer.kind !== "copy", mayStay: false };
  }
  const protocol = operation.native?.protocol;
  if (protocol !== undefined) {
    // Only a simple query may hold several statements.
    const prepare = how.prepare || protocol === "unnamed";
    const { safety = "write", mayBeOld = false } = how;
    return { prepare, safety, mayBeOld, raw: true, mayStay: false, protocol };
  }
  if (!operation.mayStay) return { ...how, raw: operation.raw, mayStay: false };
  return operation.raw ? { raw: true, mayDecode: operation.mayDecode, ...how } : how;
}

function optionsByText(operation: Operation): RunOptions {
  const { statements, queryType } = operation.statement.classification;
  if (statements !== 1 || queryType === "procedure") return SCRIPT[operation.safety];
  const { plan: { isOneOff = false }, safety } = operation;
  const mayBeOld = mayComeFromCache(operation);
  if (isOneOff) return { prepare: true, safety, mayBeOld, isOneOff };
  return mayBeOld ? PREPARE_OLD : PREPARE[safety];
}

/**
 * Whether the answer may come from a cache (Hyperdrive). Not if the caller reads from the primary, set `maxLagMs`, has a
 * bookmark or is in a transaction; and not if an unknown function may write, because a cache would not run it.
 */
function mayComeFromCache(
  { work, mayWrite, preference, bookmark, pinnedConnection }: Operation,
): boolean {
  const { mode, maxLagMs } = preference;
  return work === "read" && !mayWrite && mode !== "primary" && maxLagMs === undefined &&
    bookmark === undefined && pinnedConnection === undefined;
}

const PREPARE = bySafety({ prepare: true });
const PREPARE_OLD: RunOptions = { ...PREPARE.read, mayBeOld: true };
const SCRIPT = bySafety({ prepare: false });

/** Built once, not for each attempt. */
function bySafety(options: RunOptions): Readonly<Record<Safety, RunOptions>> {
  return {
    read: { ...options, safety: "read" },
    idempotent: { ...options, safety: "idempotent" },
    write: { ...options, safety: "write" },
  };
}
