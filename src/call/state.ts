/**
 * The state of one call (MongoDB: operation), and the parts of a client's state that a call uses.
 *
 * @module
 */

import type { HealthEndpoint, HealthHooks, HealthScope } from "../health/state.ts";
import type { CallerContext } from "../async/caller-context.ts";
import type { Pool } from "../pool/pool.ts";
import type { RoutingClient, RoutingSettings } from "../routing/state.ts";
import type { ExecutionStrategy } from "./rules/execution.ts";
import type { HedgeStrategy } from "./rules/hedge.ts";
import type { Budget } from "./rules/retry-budget.ts";
import type { Failure } from "../model/failure.ts";
import type { Outcome } from "../model/outcome.ts";
import type { Bookmark } from "../model/replication-position.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { Answer } from "../model/result.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import type { Safety, Statement } from "../model/statement.ts";
import type { Trace } from "../ports/trace.ts";
import type { TransactionTerms } from "../model/transaction.ts";
import type { Transfer } from "../model/transfer.ts";
import type {
  Backend,
  Connection,
  DriverOptions,
  PipelineReceiver,
  RunOptions,
} from "../ports/connector.ts";
import type { Plan } from "../statement/statement-cache.ts";
import type { LeaseOwner } from "../pool/lease-owner.ts";
import type { ColumnSettings } from "../statement/tag/column-case.ts";
import type { Left } from "../statement/session/session-use.ts";
import type { Lease } from "../pool/lease.ts";
import type { NoEndpoint } from "../routing/select-endpoint.ts";
import type { Break } from "./retry/crashes.ts";
import type { RunRequest } from "../pool/send.ts";
import type { AbortListeners } from "../async/abort-listeners.ts";
import type { WaitEnd } from "../async/wait.ts";
import type { OptionError } from "../errors.ts";
import type { Connector } from "../ports/connector.ts";

/** The settings for calls, and those of the folders below. */
export interface CallSettings extends RoutingSettings, ColumnSettings {
  /** A retry budget other than the default one also limits the unsent calls that leave a failing server. */
  readonly hasOwnRetryBudget: boolean;
  readonly execution: ExecutionStrategy;
  /** That of the first endpoint's connector, or `Infinity`. */
  readonly maxConnectWaitMs: number;
  /** That of the first endpoint's connector. Only a client that a drop-in has made has one, and its user has no options of calls. */
  readonly knownAddress: Connector["knownAddress"];
  /** When a hedged read sends its second attempt; `undefined`: reads are not hedged. */
  readonly hedge: HedgeStrategy | undefined;
}

/** The parts of a client that calls use. */
export interface CallClient extends RoutingClient {
  readonly settings: CallSettings;
  readonly hooks: CallHooks;
  readonly budget: Budget;
  /** With `deferUrlCheck`: why the client has been closed from the start. */
  readonly deferredError: (() => OptionError) | undefined;
  running: number;
  /** Ends the wait of `whenIdle` (`in-flight.ts`). */
  onIdle: (() => void) | undefined;
}

/** The owner of connections: the process, or one request in Workers. */
export interface CallScope extends HealthScope {
  readonly client: CallClient;
  readonly pending: HealthScope["pending"] & {
    /** The last question to each endpoint about the connections in use (`lost-connection.ts`). */
    readonly idleQueries: WeakMap<HealthEndpoint, IdleQuestion>;
    readonly confirmation: Confirmation;
    /** Of the calls that wait for facts: thousands may share one signal. */
    readonly abortListeners: AbortListeners;
  };
  poolOf(endpoint: HealthEndpoint): Pool;
}

/** What selection may have to wait for, in the order in which it needs them. */
export type Fact =
  | "sharedState"
  | "measurements"
  | "endpoint"
  | "role"
  | "confirmation"
  | "bookmark";

/** What selection lacks before it can name a server, and how long that is waited for (`selection/await-facts.ts`). */
export interface MissingFacts {
  readonly lacks: Fact;
  readonly limitMs: number;
  /**
   * Asks for the facts. The wait ends when the promise settles, or at `wake`. Absent: the call polls, because the facts may
   * arrive in another request, and requests in Workers cannot wake each other.
   */
  readonly request?: ((wake: () => void) => Promise<unknown> | undefined) | undefined;
  /** Whether `limitMs` is the pause of a poll although there is a `request`, and so takes one timer. */
  readonly isPause?: boolean;
  /** The wait has ended: returns what the call still waits for before it selects again, or throws the call's error. */
  readonly review?: (end: WaitEnd) => MissingFacts | Promise<void> | undefined;
}

/** Whether writes may go to the primary (`selection/confirm-primary.ts`). */
export interface Confirmation {
  /** Until then they may without a further check, as long as the topology is this one. */
  renewAt: number;
  topology: CallClient["topology"] | undefined;
  round: ConfirmationRound | undefined;
}

/** The rivals of the primary are being asked. */
export interface ConfirmationRound {
  readonly since: number;
  /** How many replicas streamed from the primary before. */
  readonly followers: number;
  /** When the wait for silent rivals ends at the latest. */
  silentBy: number;
  /** The functions that wake the calls, in the order of their arrival. */
  readonly waiting: Map<Operation, () => void>;
  /** Calls wait, or were woken and have not gone on yet. */
  holdsCalls?: boolean;
}

/** One question to the server, about all connections in use on an endpoint. */
export interface IdleQuestion {
  readonly askedAt: number;
  /** How many connections were opened for such questions, and since when they are counted. */
  readonly opened: { readonly since: number; count: number };
  readonly about: ReadonlySet<Backend>;
  readonly idle: Promise<ReadonlySet<Backend>>;
}

/** A failed attempt with its classification. */
export interface ClassifiedFailure {
  readonly outcome: Outcome;
  /** The original message. It may contain parameter values until it is redacted. */
  readonly message: string;
  /** The connector's failure, if the failure came from the connector. */
  readonly failure: Failure | undefined;
  /** The earlier failure of the connection, if the statement was not sent because of it. */
  readonly earlier?: Failure | undefined;
  /** holdfast took the unsent call from a queue. No work is repeated, so it goes elsewhere even without retry budget. */
  readonly isMove?: boolean;
}

/** A pinned connection (MongoDB): a transaction, or a reservation, keeps it from statement to statement. */
export interface PinnedConnection {
  endpoint: HealthEndpoint | undefined;
  lease: Lease | undefined;
  /** It was taken for writes: no statement counts once its server is replaced as the primary. */
  readonly needsPrimary: boolean;
  /** It is known to write, so it waits for a server that takes writes. */
  writes?: boolean | undefined;
  /** The call only takes a connection, and sends nothing. */
  isOpening?: boolean;
  /** While it is opening: is given a connection that is still logging in, on which it may begin a transaction. */
  onLogin?: ((endpoint: HealthEndpoint, connection: Connection) => void) | undefined;
  /** The statement may commit by itself: no transaction is open, or the text ends it. */
  commits?: boolean;
  /** A part of its transaction may be committed already, so an error must not speak of all or nothing. */
  readonly isPartlyCommitted?: boolean;
  /** For the `breaks` of its statements. */
  breaks?: Break[] | undefined;
  /** The call that took the connection: it says which endpoints are suitable. */
  routedAs?: Operation | undefined;
  /** Whether its holder would start again on another connection, if this one were lost now. */
  readonly mayStartAgain?: () => boolean;
  /** Behind a pooler: the session state of its open transaction. */
  uncommitted?: UncommittedState | undefined;
}

/** Session state that a transaction has to remove before it commits. */
export interface UncommittedState {
  readonly left: Left[];
  /** What was there at any savepoint, and so may come back with a ROLLBACK TO. */
  readonly saved: Left[];
}

/** A batch: statements that are sent in one message and run in one transaction. */
export interface Batch {
  readonly statements: readonly Statement[];
  /** Of a whole transaction in one message. */
  readonly terms?: TransactionTerms;
  /** The classification of the batch as a whole. */
  readonly plan: Plan;
  /** In place of `terms`: its steps, each with its own options. */
  readonly request?: RunRequest;
  /** Takes the place of `send`. */
  readonly run?: ((connection: Connection) => Promise<Answer<unknown>>) | undefined;
  /** For how long it has been on its way when its attempt begins: it was sent with a login. */
  readonly aheadMs?: number | undefined;
  /** Sends it as part of a pipeline. Only for a batch that may run twice at the same time. */
  readonly runPipelined?:
    | ((connection: Connection, receiver: PipelineReceiver) => boolean)
    | undefined;
}

/** A statement of another driver's (`holdfast/pg`): rows are raw, `?` is no placeholder, the database counts the parameters. */
export interface NativeStatement {
  /** How it is sent; `undefined`: it may be prepared. */
  readonly protocol: RunOptions["protocol"];
  readonly receiver?: RunOptions["receiver"];
  /** The longest wait for a server that gives no connection. Not for a busy pool, nor for the statement. 0: no limit. */
  readonly connectTimeoutMs?: number | undefined;
  /** Replaces the check of session state behind a pooler (`refuse-session-state.ts`). */
  readonly refuseLeak?: (
    endpoint: HealthEndpoint,
    connection: Connection,
    operation: Operation,
  ) => Promise<void>;
  /** Gets the failure that the call's error is made of. Its texts are not redacted. */
  readonly onFailure?: ((failure: Failure) => void) | undefined;
  /** Is told of the connection that the statement is sent on, unless other statements share it. The statement waits for it. */
  readonly onSent?:
    | ((endpoint: HealthEndpoint, lease: Lease) => Promise<void> | undefined)
    | undefined;
  /** Returns those of the call's settings that this connection does not have already. */
  readonly settingsOn?: ((connection: Connection) => SessionSettings | undefined) | undefined;
  /** Provides the connection in place of the pool. No other statement shares that. */
  readonly owner?: LeaseOwner | undefined;
}

/** Given to a call that waited for a primary and may go on; it is returned when the call is answered. */
export interface AdmissionTicket {
  readonly at: number;
}

/** As `send`, with what keeps the call's state from staying in the database session (`pool/session-reset/`). */
export type Isolate = (
  connection: Connection,
  request: RunRequest,
  endpoint: HealthEndpoint,
  plan: Plan,
) => Promise<Answer>;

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
  /** It is not known to write, such as a BEGIN: a server that refuses writes may get it. */
  mayOnlyRead: boolean;
  readonly preference: ReadPreference;
  /** The position that a replica has to have replayed for this read. */
  readonly bookmark: Bookmark | undefined;
  /** Replicas that were asked and have not replayed the bookmark yet. */
  laggingReplicas: readonly string[];
  laggedAt: number | undefined;
  preselected: HealthEndpoint | undefined;
  /** With `maxLagMs`: the time at which a lag has to be valid for the present attempt. */
  lagsAsOf: number | undefined;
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
  /** See `NativeStatement`; `Infinity`: no limit. */
  readonly connectTimeoutMs: number;
  /** When that time is over. The time in which the call had a connection does not count. */
  connectBy: number;
  readonly signal: AbortSignal | undefined;
  /** The trace span that gets the attempts as events. */
  readonly trace: Trace | undefined;
  /** The pinned connection, if the call belongs to a transaction or a reservation. */
  readonly pinnedConnection: PinnedConnection | undefined;
  readonly options: DriverOptions | undefined;
  /** The role and the settings of its session. */
  readonly settings: SessionSettings | undefined;
  readonly isolate: Isolate | undefined;
  /** The text holds several statements, and the result of each is wanted. */
  readonly isScript: boolean;
  readonly native: NativeStatement | undefined;
  /** The caller allows the statement to run twice in a row. */
  readonly isIdempotent: boolean;
  /** It is the COMMIT of a transaction that may have written. */
  readonly mayCommit: boolean;
  /** Whether the call carries an idempotency key: then it can be found out later whether the write was committed. */
  readonly hasIdempotencyKey: boolean;
  /** When to send a second attempt to another endpoint (hedged read); `undefined`: only if the first is silent. */
  readonly hedge: HedgeStrategy | undefined;
  /** The call has `hedge: false`: it never runs on two endpoints at once. */
  readonly refusesHedge: boolean;
  /** The endpoint of the present attempt; of a hedged read, the one whose result counts. */
  endpoint: HealthEndpoint | undefined;
  attempts: number;
  /** How often a "read-only" refusal sent the call to another primary. */
  reroutes: number;
  /** The failed attempts after which the call waited for an endpoint: they use up no retry. */
  waits: number;
  /** How long it has waited for the end of an outage. */
  waitedMs: number;
  /** The attempts that failed after the statement was sent. */
  lostAttempts: number;
  /** The connections that broke under the call, or under the transaction that it belongs to. */
  breaks: Break[] | undefined;
  /** The ticket with which the last wait for a primary ended, until it is returned. */
  ticket: AdmissionTicket | undefined;
  /** Whether the call has already searched all endpoints for a primary. */
  searched: boolean;
  /** Whether it has asked for roles itself (`selection/check-role.ts`). */
  hasAskedRoles: boolean;
  /** The presumed primary, if the present attempt asks for its role in the same request. */
  checksRoleOf: HealthEndpoint | undefined;
  /** Set if an attempt may go over HTTP. It may begin in a shared timer, or when another call frees a connection. */
  context: CallerContext | undefined;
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

/**
 * Hooks by which other capabilities take part in a call: failover, sessions, hedged reads.
 *
 * If a hook returns missing facts or a promise, the call waits, and may fail by that. With `undefined` the call goes on at once.
 */
export interface CallHooks extends HealthHooks {
  /** Throws if a text cannot run with a session's settings. */
  refuseSettings?(client: CallClient, plan: Plan): void;
  /** A call begins. */
  begin?(scope: CallScope, operation: Operation): MissingFacts | undefined;
  /** An endpoint is about to be selected: before each attempt. */
  beforeSelection?(client: CallClient, operation: Operation): MissingFacts | undefined;
  /** No endpoint can take the call. It fails, unless this hook knows of something to wait for. */
  nowhere(client: CallClient, operation: Operation, nowhere: NoEndpoint): MissingFacts | undefined;
  /** For the option `hedge`. */
  readonly hedging?: Hedging;
  /** An endpoint was selected, and the store may have barred it. After a wait the call selects again. */
  checkRecord?(endpoint: HealthEndpoint, operation: Operation): MissingFacts | undefined;
  /** An endpoint was selected for a call whose bookmark is not checked yet. After a wait the call selects again. */
  checkBookmark?(endpoint: HealthEndpoint, operation: Operation): MissingFacts | undefined;
  /** A connection was found, and a statement with a bookmark is about to be sent on it. */
  beforeStatement?(
    client: CallClient,
    endpoint: HealthEndpoint,
    lease: Lease,
    operation: Operation,
  ): Promise<void> | undefined;
  /** Whether `beforeStatement` would use the connection: then the statement cannot be pipelined. */
  checksFirst?(endpoint: HealthEndpoint, lease: Lease, operation: Operation): boolean;
  /** Whether the endpoint only lacks the session's writes: the call goes to another one at once, and no attempt counts. */
  skipsStaleReplica?(
    client: CallClient,
    endpoint: HealthEndpoint,
    operation: Operation,
    thrown: unknown,
  ): boolean;
  /** An attempt failed, and the call has no other endpoint to try at once. A wait takes the place of retry or error. */
  afterFailure(
    client: CallClient,
    operation: Operation,
    failed: FailedAttempt,
  ): MissingFacts | undefined;
  /** Whether a call that fails at the endpoint may wait and run again, even if it has no retry left. */
  mayWaitAfterFailure(client: CallClient, endpoint: HealthEndpoint): boolean;
  /** What the error of a call that no endpoint has served says about waiting; empty: nothing. */
  describeWait(client: CallClient, operation: Operation): string;
  /** An endpoint refused a write as read-only. Rejects with `cause()` if there is no other primary, or session, to try. */
  reroute(
    client: CallClient,
    operation: Operation,
    refused: HealthEndpoint,
    cause: () => Error,
  ): Promise<void>;
  /** A call ended, whether it was answered or failed. */
  ended?(scope: CallScope, operation: Operation): void;
}

/** Hedges reads that are slow, on an endpoint that is not silent. */
export interface Hedging {
  delayMs(endpoint: HealthEndpoint, operation: Operation): number | undefined;
  overtaken(client: CallClient, endpoint: HealthEndpoint, operation: Operation): void;
}

/** An attempt that failed. */
export interface FailedAttempt extends ClassifiedFailure {
  readonly endpoint: HealthEndpoint;
  /** Whether the call fails unless it waits: it has no retry left. */
  readonly isLast: boolean;
  /** The call's error, if it waits in vain. */
  readonly toError: () => Error;
}
