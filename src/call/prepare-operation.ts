/**
 * The first step of a call: its text is classified, its parameters are bound, its deadline is set. What cannot work is
 * refused here, before anything is sent.
 *
 * @module
 */

import {
  AbortedError,
  ClosedError,
  type OptionError,
  ParameterError,
  UsageError,
} from "../errors.ts";
import type { WaitEnd } from "../async/wait.ts";
import type { Intent, Statement } from "../model/statement.ts";
import type { Bookmark } from "../model/replication-position.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import type { Trace } from "../ports/trace.ts";
import type { Transfer } from "../model/transfer.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import { deposit } from "./rules/retry-budget.ts";
import type { HedgeStrategy } from "./rules/hedge.ts";
import { bind } from "../statement/placeholders.ts";
import { COMMITS_ITSELF, commitsItself } from "../statement/implicit-commit.ts";
import { type Plan, planFor } from "../statement/statement-cache.ts";
import { psqlError } from "../statement/psql-commands.ts";
import type { SqlFragment } from "../statement/tag/fragment.ts";
import type {
  Batch,
  CallClient,
  CallScope,
  Isolate,
  NativeStatement,
  Operation,
  PinnedConnection,
} from "./state.ts";
import { refuseSessionState } from "./refuse-session-state.ts";
import type { Break } from "./retry/crashes.ts";
import type { DriverOptions } from "../ports/connector.ts";
import { RAW } from "../pool/send.ts";
import type { ErrorFacts } from "../model/error.ts";

/** A call with its options, after these were checked. */
export interface Call {
  readonly text: string;
  readonly params: readonly unknown[];
  /** What the statement does, according to the caller. It replaces the classification. */
  readonly intent?: Intent | undefined;
  /** Whether a server that refuses writes may get it. @default {whether it is not known to write} */
  readonly mayOnlyRead?: boolean;
  /** It is routed as a write, whatever it is. */
  readonly onPrimary?: boolean;
  readonly idempotent?: boolean;
  readonly bulk?: boolean;
  /** Of earlier calls with the same work. */
  readonly breaks?: Break[];
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly preference?: ReadPreference | undefined;
  /** The position that a replica has to have replayed for this read. */
  readonly bookmark?: Bookmark | undefined;
  /** Replaces the client's setting; `false`: no hedged read. */
  readonly hedge?: HedgeStrategy | false | undefined;
  readonly trace?: Trace | undefined;
  /** It is our own question, which the query log leaves out. */
  readonly isUnlogged?: boolean;
  /** Runs instead of `text` and `params`, which then only serve messages. */
  readonly batch?: Batch | undefined;
  /** It is a part of a stream, or a COPY. Only on a pinned connection. */
  readonly transfer?: Transfer | undefined;
  /** The pinned connection of the transaction or reservation that the call belongs to. */
  readonly pinnedConnection?: PinnedConnection;
  readonly options?: DriverOptions | undefined;
  /** The role and the settings of its session. */
  readonly settings?: SessionSettings | undefined;
  /** Its session's comment. */
  readonly comment?: string | undefined;
  readonly isolate?: Isolate | undefined;
  /** The text holds several statements and no parameters, and the result of each is wanted. */
  readonly isScript?: boolean;
  /** That of `text`, if it was looked up already. A second lookup would count as a repetition of the text. */
  plan?: Plan | undefined;
  readonly native?: NativeStatement | undefined;
  /** The read was sent before, on a connection that was lost. */
  readonly isSecondCopy?: boolean | undefined;
  /** Our own BEGIN, COMMIT or ROLLBACK. */
  readonly isControl?: boolean | undefined;
  /** A transaction's statement that may commit: even if it is safe to repeat, its error has to say whether it may have run. */
  readonly mayCommit?: boolean;
  /** The call carries an idempotency key: its outcome can be found out later, so it need not wait for a silent endpoint. */
  readonly hasIdempotencyKey?: boolean;
}

/** A statement on a pinned connection. */
export type InsideCall =
  & Pick<
    Call,
    | "text"
    | "plan"
    | "params"
    | "transfer"
    | "signal"
    | "options"
    | "settings"
    | "comment"
    | "isScript"
    | "native"
    | "isSecondCopy"
  >
  & {
    /** holdfast's own read of the catalog, in the caller's transaction. */
    readonly isLookup?: boolean;
    /** The source of `text` and `params`, if the `sql` tag made them. */
    readonly fragment?: SqlFragment | undefined;
  };

/** Throws a `ClosedError`, `AbortedError`, `UsageError` or `ParameterError`; nothing was sent then. */
export function prepareOperation(scope: CallScope, call: Call): Operation {
  const { client } = scope;
  if (client.closed && !call.pinnedConnection?.lease) {
    throw closedError(client);
  }
  if (call.signal?.aborted === true) {
    throw new AbortedError("The signal fired before the call began: nothing was sent", {
      cause: call.signal.reason,
    });
  }
  // The parameters of a batch were counted for each of its statements.
  if (!call.batch) refuseTooMany(client, call.params.length);
  const plan = call.batch?.plan ?? call.plan ?? planFor(client.plans, call.text, client.dialect);
  if (plan.psqlCommand) throw psqlError(plan.psqlCommand);
  const statement = new CallStatement(call, plan);
  refuseTransactionControl(plan, call);
  refuseSessionState(plan, call);
  if (call.settings) client.hooks.refuseSettings?.(client, plan);
  const hasKeyInTransaction = call.pinnedConnection !== undefined &&
    call.hasIdempotencyKey === true;
  if (hasKeyInTransaction && commitsItself(client.dialect, call.text, statement.classification)) {
    throw new UsageError(COMMITS_ITSELF);
  }
  const operation = new CallOperation(scope, call, plan, statement);
  // A transaction is one call, however many statements it has and however often it runs.
  if (!call.pinnedConnection) deposit(client.budget, operation.now);
  return operation;
}

/**
 * Not an object literal: with many calls in flight V8 allocates those in the old generation (pretenuring), where they
 * stay until a full collection.
 */
class CallStatement implements Statement {
  declare readonly text;
  declare readonly params;
  declare readonly classification;

  constructor(call: Call, plan: Plan) {
    const isAsGiven = call.isScript === true || call.native !== undefined;
    this.text = isAsGiven ? plan.text : plan.placeholders.text;
    this.params = isAsGiven ? call.params : bind(plan.placeholders, call.params);
    this.classification = plan.classification;
  }
}

/** A class for the same reason. */
class CallOperation implements Operation {
  declare readonly scope;
  declare readonly statement;
  declare readonly batch;
  declare readonly transfer;
  declare readonly plan;
  declare work: Operation["work"];
  declare safety: Operation["safety"];
  declare readonly mayWrite;
  declare mayOnlyRead;
  declare readonly preference;
  declare readonly bookmark;
  declare readonly startedAt;
  declare now;
  declare readonly timeoutMs;
  declare deadlineAt;
  declare readonly connectTimeoutMs;
  declare connectBy;
  declare readonly signal;
  declare readonly trace;
  declare readonly pinnedConnection;
  declare readonly options;
  declare readonly settings;
  declare readonly isolate;
  declare readonly isScript;
  declare readonly native;
  declare readonly isIdempotent;
  declare readonly mayCommit;
  declare isSecondCopy;
  firstCopy = undefined;
  declare readonly hasIdempotencyKey;
  declare readonly hedge;
  declare readonly refusesHedge;
  laggingReplicas = NONE;
  isPositionChecked = false;
  attemptBeganAt = 0;
  endpoint = undefined;
  attempts = 0;
  reroutes = 0;
  waits = 0;
  waitedMs = 0;
  lostAttempts = 0;
  declare breaks;
  ticket = undefined;
  searched = false;
  tried = NONE;
  circuitRound = 0;
  epoch = 0;
  mayHaveRun = false;
  serviceMs = 0;
  delayMs = 0;
  laggedAt = undefined;
  preselected = undefined;
  lagsAsOf = undefined;
  hasAskedRoles = false;
  checksRoleOf = undefined;
  context = undefined;
  subrequestsBefore = undefined;

  constructor(scope: CallScope, call: Call, plan: Plan, statement: Statement) {
    const { client } = scope;
    const isRead = (call.intent ?? plan.classification.intent) === "read";
    this.scope = scope;
    this.statement = statement;
    this.batch = call.batch;
    this.transfer = call.transfer;
    this.plan = plan;
    this.work = isRead && !call.onPrimary ? "read" : "write";
    this.safety = isRead ? "read" : call.idempotent === true ? "idempotent" : "write";
    this.mayWrite = isRead && call.intent === undefined && call.idempotent !== true &&
      plan.classification.callsUnknown === true;
    const pinned = call.pinnedConnection;
    this.mayOnlyRead = pinned ? !pinned.lease && pinned.writes !== true : call.mayOnlyRead ??
      (isRead || call.intent === undefined && plan.classification.feared === true);
    this.preference = call.preference ?? client.settings.readPreference;
    this.bookmark = call.bookmark;
    this.now = client.runtime.clock.now();
    this.startedAt = this.now;
    this.timeoutMs = timeoutOf(client, call);
    this.deadlineAt = this.now + this.timeoutMs;
    this.connectTimeoutMs = call.native?.connectTimeoutMs || scope.client.settings.maxConnectWaitMs;
    this.connectBy = this.now + this.connectTimeoutMs;
    this.signal = call.signal;
    this.trace = call.trace;
    this.pinnedConnection = pinned;
    this.breaks = call.breaks ?? pinned?.breaks;
    const options = call.native ? RAW : call.options, { comment } = call;
    this.options = comment === undefined ? options : { ...options, comment };
    this.settings = call.settings;
    this.isolate = call.isolate;
    this.isScript = call.isScript === true;
    this.native = call.native;
    this.isIdempotent = call.idempotent === true;
    this.mayCommit = call.mayCommit === true;
    this.isSecondCopy = call.isSecondCopy === true;
    this.hasIdempotencyKey = call.hasIdempotencyKey === true;
    this.refusesHedge = call.hedge === false;
    this.hedge = isRead ? hedgeOf(client, call) : undefined;
  }
}

/** The error of a new call of a closed client. */
export function closedError({ deferredError }: CallClient): ClosedError | OptionError {
  return deferredError?.() ??
    new ClosedError("The client was closed: create another one, or close it later");
}

/** The error of a call that was still running when `close()` ended. */
export function closedUnderway(operation: Operation): ClosedError {
  return new ClosedError(
    "The client was closed before the call finished",
    factsOf(operation),
  );
}

/** Throws if `close()` or the caller's signal has ended a wait between the call's attempts. */
export function throwIfEnded(operation: Operation, end: WaitEnd, when: string): void {
  if (end === "closed") throw closedUnderway(operation);
  if (operation.signal?.aborted === true) {
    throw new AbortedError(`The caller's signal fired ${when}`, {
      ...factsOf(operation),
      cause: operation.signal.reason,
    });
  }
}

const NONE: readonly string[] = [];

/**
 * Only a read that may run on several endpoints is hedged. An idempotent write is not: idempotent means that it may run
 * twice in a row, not twice at the same time.
 */
function hedgeOf(client: CallClient, call: Call): HedgeStrategy | undefined {
  if (call.pinnedConnection || call.onPrimary || call.hedge === false) {
    return undefined;
  }
  // A read with a bookmark may wait for a replica to catch up: the time it takes says nothing about the endpoint.
  if (call.bookmark) return undefined;
  return call.hedge ?? client.settings.hedge;
}

/**
 * Refuses a BEGIN or COMMIT outside of `transaction()`. Each query takes its own connection from the pool: the statements
 * after a BEGIN would commit one by one, or be undone when the connection is cleared for the next caller.
 */
function refuseTransactionControl({ control, classification }: Plan, call: Call): void {
  if (call.isControl || !control) return;
  if (call.pinnedConnection) {
    if (!control.movesBoundary) return;
    throw new UsageError(ENDS_BY_ITSELF);
  }
  // PostgreSQL runs a script in a transaction of its own, which a COMMIT among its statements may end.
  const isControlOnly = classification.intent === "transaction";
  if (control.leavesOpen || isControlOnly && control.endsOther) {
    throw new UsageError(
      "A transaction cannot be begun or ended by a query, because each query may run on another " +
        "connection: use transaction(async (tx) => { … }), or begin and end it in one text",
    );
  }
  if (isControlOnly && control.needsOther !== undefined) {
    throw new UsageError(
      `${control.needsOther} needs a transaction: ` +
        "run it inside transaction(async (tx) => { … })",
    );
  }
}

export const ENDS_BY_ITSELF: string =
  "A transaction ends when its function returns (commit) or throws (rollback), not by a query: " +
  "each later statement would be committed separately";

/** Every connector takes this many parameters: most calls need not check any. */
const ALWAYS_FIT = 1_000;
/** PostgreSQL's protocol counts parameters with 16 bits. */
const MOST_IN_POSTGRES = 65_535;

/** Throws a `ParameterError` for more parameters than every endpoint of the client can take. */
export function refuseTooMany(client: CallClient, given: number): void {
  if (given <= ALWAYS_FIT) return;
  let most = client.dialect === "postgres" ? MOST_IN_POSTGRES : Infinity;
  for (const { connector } of client.endpoints.values()) {
    most = Math.min(most, connector.maxParams ?? Infinity);
  }
  if (given <= most) return;
  const instead = client.dialect === "postgres"
    ? "use sql.insert() or sql.in(), pass arrays (`insert into t select * from unnest($1::int[], $2::text[])`, `where id = any($1)`)"
    : "write fewer rows at a time";
  const message = `A statement can have ${most} parameters here, and ${given} were given. ` +
    `Nothing was sent: ${instead}, or send several statements with db.batch`;
  throw new ParameterError(message, most, given);
}

/** What the error of a call says that ends between its attempts. */
export function factsOf(operation: Operation): ErrorFacts {
  return { attempts: operation.attempts, executed: operation.mayHaveRun ? "unknown" : "no" };
}

/** A call's own timeout, or the client's for its kind. */
export function timeoutOf(
  { settings }: CallClient,
  call: Pick<Call, "timeoutMs" | "bulk">,
): number {
  const { timeout } = settings.execution;
  return call.timeoutMs ?? (call.bulk === true ? timeout.bulkMs : timeout.queryMs);
}
