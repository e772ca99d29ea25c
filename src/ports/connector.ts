/**
 * The port of a driver: a connector, and the connections that it opens. The core knows these types and no driver.
 *
 * @module
 */

import type { ConnectSlots, RequestProgress } from "./connect-slots.ts";
import type { Role } from "../model/endpoint.ts";
import type { Failure, ServerReport } from "../model/failure.ts";
import type { ResultLimit } from "../model/result-limit.ts";
import type {
  PositionCheck,
  PositionWait,
  ReplicationPosition,
} from "../model/replication-position.ts";
import type { Answer, MayDecode, Row, RowMode, ValueFormat } from "../model/result.ts";
import type { RowTexts, StoredRows } from "../model/row-texts.ts";
import type { Dialect, Safety } from "../model/statement.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import type { RoleReport } from "../model/role-report.ts";
import type { ServerView } from "../model/server-view.ts";
import type { BoundText, TransactionTerms } from "../model/transaction.ts";
import type { RowReceiver, StatementHook, Transfer } from "../model/transfer.ts";
import type { Clock, Runtime } from "./runtime.ts";
import type { ServerAddress } from "./server-address.ts";
import type { ValueOptionsByName } from "./value-options.ts";

/** The commands that a failover sends to one server. Each may be sent twice. Every rejection is a `Failure`. */
export interface Replication {
  view(): Promise<ServerView>;
  /**
   * Takes the server's failover lock until this connection ends. Resolves to false if another process has it. A
   * failover that holds the lock on enough replicas keeps a second one from running at the same time
   * (PostgreSQL: an advisory lock, which hot standbys grant as well).
   */
  lock(): Promise<boolean>;
  /** Releases the lock and restores the session, so that any other caller may use the connection. */
  unlock(): Promise<void>;
  /**
   * Fencing, on a replica: it stops receiving changes until `follow`. Its present replication connection ends a
   * moment later.
   */
  fence(): Promise<void>;
  /** On a replica: it receives its changes from `upstream` from now on (`followAt` of that endpoint's connector). */
  follow(upstream: string): Promise<void>;
  /** Promotes a replica. Settles when it is the primary, or after a moment at the latest; `view` then says which. */
  promote(): Promise<void>;
  /**
   * Synchronous replication: from now on a commit waits for `count` of these replicas; 0: for none. On a
   * replica it takes effect with its promotion.
   */
  synchronise(count: number, names: readonly string[]): Promise<void>;
  /** Makes new transactions read-only by default for all users, or ends that. */
  refuseWrites(refuses: boolean): Promise<void>;
}

/** A server's load and lag, as it reports them. Values that it cannot or may not report are absent. */
export interface Vitals {
  /** The number of connections open on the server, of all its clients. */
  readonly connectionsUsed?: number;
  /**
   * The number of connections that the server allows (PostgreSQL: `max_connections` without those reserved for
   * superusers).
   */
  readonly connectionsMax?: number;
  /** The replication lag, measured on the replica; absent on a primary. */
  readonly lagMs?: number;
  /** How long the replica is meant to hold changes back (PostgreSQL: `recovery_min_apply_delay`); absent: not at all. */
  readonly applyDelayMs?: number;
  /**
   * The server's position in the stream of changes, for comparing replicas of one primary (PostgreSQL: the LSN
   * received or replayed, whichever is higher). It never falls.
   */
  readonly position?: bigint;
}

/** The server process behind one session. Other sessions of the same server can ask what it is doing. */
export interface Backend {
  /** The server that it belongs to, by the name in `RoleReport.server`. */
  readonly server?: string;
  /** Changes with every message that arrives from the process. */
  readonly received: number;
  /**
   * Asks, over this session, which of `others` do nothing for the statement they have under way: they wait for
   * their client, or they are gone. Processes of another server, and those that this session may not inspect,
   * are left out. Rejects with a `Failure`.
   */
  idleAmong(others: readonly Backend[]): Promise<readonly Backend[]>;
}

/** How to run one statement. */
export interface RunOptions {
  /** Whether the statement may be prepared. Scripts of several statements may not. */
  readonly prepare: boolean;
  /** Whether the prepared statement may stay on its connection for the next call. @default {`prepare`} */
  readonly mayStay?: boolean;
  /**
   * The comment of the caller's session. Append it to the text, after a line break, as you send it. It differs from request
   * to request, so do not keep the statement prepared.
   */
  readonly comment?: string | undefined;
  /** @internal The text will probably not come again: nothing of it needs to be looked up or remembered. */
  readonly isOneOff?: boolean;
  /** @internal It is a part of a stream, or a COPY. */
  readonly transfer?: Transfer | undefined;
  /** @internal With `transfer`: it is sent with BEGIN and COMMIT. If it has written, its transaction stays open. */
  readonly isWholeRead?: boolean;
  /** @internal With `raw`. */
  readonly receiver?: RowReceiver | undefined;
  /** Whether a query cache between the client and the database may answer with an older result. @default {false} */
  readonly mayBeOld?: boolean;
  /**
   * How safe it is to run the statement twice, for a connector whose server side retries by itself.
   * @default {"write"}
   */
  readonly safety?: Safety;
  /**
   * Whether each row is a `RawRow` of the texts that the database wrote. Texts among the parameters are then
   * sent as they are, whatever their type.
   * @default {false}
   */
  readonly raw?: boolean;
  /** `array`: each row is an array of its values. The core makes them for a connector that returns objects. */
  readonly rowMode?: RowMode | undefined;
  /** @internal With `raw`, for the query builders. A connector may ignore it. */
  readonly mayDecode?: MayDecode | undefined;
  /**
   * @internal The statement runs with these, or not at all, and they end with its transaction. All statements of a
   * transaction have the same ones, but BEGIN, SET TRANSACTION and its end, which have none.
   */
  readonly settings?: SessionSettings | undefined;
  /** @internal A connector may ignore it. */
  readonly limit?: ResultLimit | undefined;
  /** @internal In place of `limit.values`, for a statement without a limit. */
  readonly values?: ValueFormat | undefined;
  /** @internal Only a connector with `streams` calls it. */
  readonly watcher?: StatementHook | undefined;
  /** @internal A connector with `parseRows` adds each row that it has parsed. Never with `raw`. */
  readonly rowTexts?: Map<unknown, RowTexts> | undefined;
  /** @internal A pool proxy has to clear the session afterwards, whatever the text. */
  readonly clearsSession?: boolean | undefined;
  /** @internal On all steps of `runSteps`, with `isOneOff`: no other client gets the session unless all succeed (`Connection.holdsSession`). */
  readonly holdsSession?: boolean | undefined;
  /** @internal Its rows have no date, so it may share a request with a step that changes their format. */
  readonly hasNoDates?: boolean | undefined;
  /** @internal Beside `settings`: outside a transaction block it may commit halfway, as a procedure may. */
  readonly mayCommit?: boolean;
  /**
   * Whether the database has to refuse the statement if it writes. It is set for the second copy of a read, because a
   * `select` can write through a view.
   * @default {false}
   */
  readonly readOnly?: boolean;
  /** @internal With `readOnly`: removes what the rollback leaves in the session. @default it releases advisory locks */
  readonly reset?: string | undefined;
  /**
   * @internal Sends a `raw` statement as `pg` does, with nothing remembered from earlier runs: in a simple query, or as
   * the unnamed statement.
   */
  readonly protocol?: "simple" | "unnamed" | undefined;
}

/** @internal What the caller's options ask of the driver. The core passes it on as one value. */
export type DriverOptions = Partial<Omit<RunOptions, "prepare" | "safety">>;

/** A notification, as `NOTIFY` sends it to sessions that `LISTEN`. */
export interface Notification {
  /** The channel's name. */
  readonly channel: string;
  /** The payload; empty if there was none. */
  readonly payload: string;
  /** The id of the server process that sent the notification. */
  readonly processId: number;
}

/** A message from the server that is not an error (`NOTICE`, `WARNING`, `INFO` …), as from `raise notice`. */
export interface Notice extends ServerReport {
  /** The SQLSTATE code. */
  readonly code?: string;
  /** The primary message. */
  readonly message: string;
}

/** Whether a transaction is open. `failed`: an error aborted it, and the server refuses statements until a rollback. */
export type TransactionState = "idle" | "open" | "failed";

/** Gets the outcomes of pipelined statements: one call of `resolve` or `reject` for each, in the order of sending. */
export interface PipelineReceiver<A = Answer> {
  /** Other statements are about to be added: the write is to wait for them. */
  readonly expectsMore: boolean;
  /** @internal The answers to the statements before this one may wait for its own. */
  readonly coalesces?: boolean;
  /** @internal The connection sets it once they do. */
  isCoalesced?: boolean;
  /** The next statement was answered. */
  readonly resolve: (answer: A) => void;
  /** The next statement failed. With the code `NOT_RUN` it is sent again. */
  readonly reject: (failure: Failure) => void;
}

/** @internal One statement of a request (`pool/send.ts`). */
export interface Step extends BoundText {
  readonly options: RunOptions;
}

/** @internal What became of statements that were sent together. */
export interface StepsOutcome {
  /** The answers of the first steps, in their order; of all, if there is no failure. */
  readonly answers: readonly Answer[];
  /**
   * The failure of the next step. The steps after it did not run if the connection is still usable, or if the failure is
   * an error that the database reported. Otherwise any of them may have run.
   */
  readonly failure?: Failure | undefined;
}

/** A role report, with the rest of a full health check if the same statement has brought it. */
export interface Inspection extends RoleReport {
  /** The answer of `rehearse`. */
  readonly writable?: boolean;
  /** The answer of `measure`. */
  readonly vitals?: Vitals;
  /** How long the server took to measure the vitals. This time does not count as its latency. */
  readonly measuringMs?: number;
}

/** @internal The answer of `inspect` that came with a login, and how long it took. */
export interface LoginReport {
  readonly report: Inspection;
  readonly elapsedMs: number;
}

/** @internal A database session that outlives the HTTP connection that opened it. */
export interface IdleSession extends Pick<Connection, "usable" | "close" | "destroy"> {
  readonly maxIdleMs: number;
  setRef(keepsAlive: boolean): void;
}

/** @internal The idle sessions of a pool. */
export interface SessionSource {
  /** A session that was idle counts as dead if its first answer takes longer. */
  readonly validateTimeoutMs: number;
  /** Takes the one used last. Those that do not fit are closed. */
  take<S extends IdleSession>(fits: (session: IdleSession) => session is S): S | undefined;
  /** Takes over the session of a connection whose call has ended. `expiresAt`: the end of that connection's lifetime. */
  keep(connection: Connection, expiresAt: number, now: number): void;
  clear(): void;
}

/** @internal What idle sessions need of their pool. */
export interface SessionPool {
  readonly place: { readonly clock: Clock; readonly invocation?: Runtime["invocation"] };
  readonly limits: { readonly idleTimeoutMs: number; readonly validateTimeoutMs: number };
  readonly closer: { close(session: IdleSession): void };
}

/** One open connection to one database. One caller, or one pipeline, uses it at a time. Every rejection is a `Failure`. */
export interface Connection {
  /** Whether the connection can still be used: false once it is closed or broken. */
  readonly usable: boolean;
  /** The role that the server reported in its handshake or a later status message, if the protocol has that. */
  readonly toldRole: Role | undefined;
  /**
   * Whether new transactions are read-only by default, as the database last reported. Absent: the connector
   * cannot know.
   */
  readonly onlyReads?: boolean;
  /**
   * Whether a transaction is open on the connection, as the database last reported. Absent: the connector
   * cannot know.
   */
  readonly inTransaction?: boolean;
  /** The transaction's state in more detail. Absent: the connector cannot know. */
  readonly transactionState?: TransactionState;
  /**
   * The id of the server process that serves this session. Absent: it is unknown, or it may change (behind a
   * pooler).
   */
  readonly processId?: number | undefined;
  /** The server process itself, if other sessions can ask what it is doing. Absent: they cannot. */
  readonly backend?: Backend | undefined;
  /** Called for each notification on the channels that the session listens on. Errors that it throws are ignored. */
  onNotification?: ((notification: Notification) => void) | undefined;
  /** Called for each notice of the session. Errors that it throws are ignored. */
  onNotice?: ((notice: Notice) => void) | undefined;
  /** Runs one statement. The text has placeholders in the dialect's own form. */
  run<R = Row>(text: string, params: readonly unknown[], options: RunOptions): Promise<Answer<R>>;
  /** Whether `runPipelined` can be used on this connection. @default {false} */
  readonly pipelines?: boolean;
  /**
   * As `run`, but further statements may be given to this function until the connection writes them, all in one write.
   * Each is a transaction of its own.
   *
   * @returns `false`, with nothing sent, if the statement needs the connection for itself or comes too late
   */
  runPipelined?(
    text: string,
    params: readonly unknown[],
    options: RunOptions,
    receiver: PipelineReceiver,
  ): boolean;
  /** @internal No statement will be added to those of `runPipelined`: writes them now. */
  flush?(): void;
  /**
   * Runs statements as one transaction in one message, and resolves to the answer of each. If it rejects with a
   * database error, nothing was committed. Required if the connector says `batches`.
   */
  runBatch?(
    statements: readonly BoundText[],
    terms: TransactionTerms,
    options?: Partial<RunOptions>,
  ): Promise<readonly Answer[]>;
  /**
   * Runs a text of any number of statements, without parameters, in one message. Resolves to the answer of
   * each, in their order; rejects with the first error. Absent: the connector cannot do this.
   */
  runScript?(text: string, options?: Partial<RunOptions>): Promise<readonly Answer[]>;
  /**
   * @internal Runs statements of one transaction in as few round trips as it can, which is one on a warm connection. The
   * transaction is open, or the first step begins it; only the last step may end it. It stops at the first failure, and
   * never rejects. Steps that begin their transaction may be rolled back and sent again before the outcome is reported;
   * if they commit it, only if the commit's `safety` is `read`, or it has not run.
   *
   * A single step with `readOnly` gets a read-only transaction of its own, here and in `runPipelined`. That is rolled back
   * and the session is reset, also after an error.
   */
  runSteps?(steps: readonly Step[]): Promise<StepsOutcome>;
  /**
   * Asks the server for its role. The query bypasses any query cache. With `isFull`, `rehearse` and `measure` are called
   * next, with the result: a connector may ask for everything in this one statement, and answer those two from it.
   */
  inspect(isFull?: boolean): Promise<Inspection>;
  /**
   * @internal Where watching an idle socket is costly, lets the connection leave that out during a short pause, unless it has
   * an `onNotification`. `onLost` may then come late, or the next statement fails unsent.
   */
  deferIdleWatch?(): void;
  /** @internal After `deferIdleWatch`: it has served a statement, and had ended before the next one was sent. */
  readonly wasLostWhileIdle?: boolean;
  /** @internal What `ConnectOptions.asksRole` has brought, if anything. */
  readonly loginReport?: LoginReport | undefined;
  /**
   * Begins a transaction, checks whether it could write, and rolls it back. It changes nothing. `writable` is
   * false if the database would refuse a write. Rejects with a `Failure` if the database cannot even begin or
   * end a transaction. Absent: the connector cannot check this.
   */
  rehearse?(known?: Inspection): Promise<{ readonly writable: boolean }>;
  /** Asks the server for its load and lag. The query bypasses any query cache. Absent: the connector cannot do this. */
  measure?(known?: Inspection): Promise<Vitals>;
  /**
   * Asks the server for its replication position. With `reach`, a replica answers once it has reached that
   * position, or when the time is over. The query bypasses any query cache. `undefined`: the user may not read
   * the position. Absent: the connector cannot do this.
   */
  place?(reach?: PositionWait): Promise<ReplicationPosition | undefined>;
  /** @internal Whether each transaction may reach another server, as behind a pooler. It then heeds `positionCheck`. */
  readonly isPooled?: boolean;
  /**
   * @internal Only behind a proxy that connects to its server after the login: what was last sent. `description`: the
   * types of the running write were asked for, and the write itself is unsent.
   */
  readonly sentToProxy?: "nothing" | "description" | "statement" | undefined;
  /** @internal Only over HTTP. */
  readonly requests?: RequestProgress;
  /** @internal Whether a proxy may give it a session on each of several servers, and it needs no prepared statement. */
  readonly clearsByDiscard?: boolean;
  /** @internal Whether a pooler may have given the server session a role or settings, which RESET ALL would remove. */
  readonly mayHaveConnectQuery?: boolean;
  /** @internal Whether it can keep a pooler's server session across transactions. An error then closes it. */
  readonly holdsSession?: boolean;
  /** @internal The value that the server last reported for a setting that poolers track too. `name` is in lower case. */
  reported?(name: string): string | undefined;
  /**
   * @internal Taken and cleared by the next `run…` call. If that begins outside a transaction, the server that it reaches
   * is asked for its position first. If the check fails, so does the call, and no transaction stays open.
   */
  positionCheck?: PositionCheck | undefined;
  /** Asks a replica to become the primary. Settles when the request was sent, not when the replica is promoted. */
  promote?(): Promise<void>;
  /** The commands for a failover without data loss. Absent: the connector can only promote. */
  readonly replication?: Replication;
  /**
   * Closes the connection at once. A running statement rejects with a broken `Failure`. The server is asked to
   * cancel it, in the background and within a time limit.
   */
  destroy(): void;
  /** Closes the connection properly. Never rejects, and takes no longer than the connector's own limit. */
  close(): Promise<void>;
  /** Set by the pool, and called once if the connection is lost while it is idle. */
  onLost: (() => void) | undefined;
  /** @internal Over HTTP: gives up its session, if it has one that another caller may use. `close` follows. */
  detachSession?(): IdleSession | undefined;
  /** @internal Set by a pool that calls `detachSession`. */
  idleSessions?: SessionSource | undefined;
  /** @internal Over HTTP: opens a session to listen on. `false`: a pooler lends it; `undefined`: that needs a test. */
  hasOwnSession?(): Promise<boolean | undefined>;
  /** @internal Why the connection has ended. */
  readonly endedBy?: Failure | undefined;
  /**
   * Whether the open connection keeps the process alive, as a socket's `ref()` and `unref()`. Absent: it never
   * does.
   */
  setRef?(keepsAlive: boolean): void;
}

/** The limits of a connect attempt. */
export interface ConnectOptions {
  /** The timeout for all of it: name lookup, connection, TLS and login. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  /**
   * Keeps the runtime alive for work that the connection still has to do after its caller got an answer, such
   * as cancelling a statement on the server (Workers: `ctx.waitUntil`). Absent: the runtime stays alive by
   * itself.
   */
  readonly waitUntil?: (work: Promise<unknown>) => void;
  /**
   * Asks for a pipelined login. A connector that can do this may call it once before the login is over. It may `run`
   * one read on the connection, and returns whether it did. `connect` settles as ever, without waiting for that read,
   * whose result only counts if `connect` resolves to the same connection. With `runSteps` it may instead begin a
   * transaction there, now or later in the login.
   */
  readonly sendEarly?: (connection: Connection) => boolean;
  /** @internal The server's role is about to be asked for: a connector may do that with the login. `full`: see `inspect`. */
  readonly asksRole?: boolean | "full";
  /** @internal With `asksRole: true`: another client's recent report will do, if the login shows the same server in the same role. */
  readonly takesRecentReport?: boolean;
  /** @internal A call waits for this health check, which may therefore use the credentials of that caller. */
  readonly isForCall?: boolean;
  /** @internal Where the platform limits pending connects: one is to be taken for each connect and fetch. */
  readonly slots?: ConnectSlots | undefined;
  /** @internal To be called when the socket is asked for, and whenever the server answers a step of the connect. */
  readonly onProgress?: () => void;
}

/**
 * Marks a `connect` function that does no I/O and settles at once, so that it needs neither a timer nor a signal. The mark
 * is on the function: a connector that wraps it does not inherit it.
 */
export interface ImmediateConnect {
  readonly isImmediate?: boolean;
}

/**
 * @internal Marks a `connect` function that chooses among several hosts: a client then uses each host by itself. As with
 * `ImmediateConnect`, a function that wraps it does not inherit the mark, and so still sees every connect.
 */
export interface SeveralHosts {
  readonly hosts?: {
    /** The kind of server that is asked for; `undefined`: any, and rather the primary. */
    readonly wanted: "primary" | "standby" | "preferStandby" | undefined;
    /** @internal Whether a host in read-only mode is unsuitable. */
    readonly needsWrites?: boolean;
    /** The `connect` to each host, by a name without secrets, in the order of preference. */
    readonly each: ReadonlyMap<string, Connector["connect"]>;
  };
}

/** An invalid option of a connector. It is reported together with all other invalid options. */
export interface ConnectorProblem {
  readonly path: string;
  /** The invalid value, without secrets. */
  readonly value: string;
  readonly allowed: string;
}

/** A connector: opens connections to one endpoint with one driver. */
export interface Connector {
  /** The driver's name in messages, such as `postgres`. */
  readonly name: string;
  readonly dialect: Dialect;
  /** `http`: a connection serves one call, whose statements run in the asynchronous context of their caller. */
  readonly transport: "http" | "socket";
  /** @internal Its calls go by RPC to a pool object, whose few connections all requests share. */
  readonly hasPoolObject?: boolean;
  /** @internal `pass` is pending while a framework would hold back the caller's request. A failure ends the attempt. */
  readonly gate?: { isNeeded(): boolean; readonly pass: () => Promise<Failure | undefined> };
  /** Whether a connection supports transactions over several statements. */
  readonly transactions: boolean;
  /** Whether its connections have `runBatch`. @default {false} */
  readonly batches?: boolean;
  /** @internal Whether its connections heed `RunOptions.transfer`. */
  readonly streams?: boolean;
  /** @internal As `streams`, but without COPY. */
  readonly hasPortals?: boolean;
  /** @internal Whether it can receive notifications. @default whether `transport` is `socket` */
  readonly listens?: boolean;
  /** @internal Whether its connections have `runSteps`. */
  readonly runsSteps?: boolean;
  /**
   * @internal Whether it gets its credentials from a function of the application, or sends through its `fetch`. Such a
   * function may need the asynchronous context of a call.
   */
  readonly mayNeedCaller?: boolean;
  /** @internal Whether its connections heed `RunOptions.settings`. Otherwise a call with settings is refused. */
  readonly appliesSettings?: boolean;
  /** @internal Its option `types`, for the query builders, which parse raw rows themselves. */
  readonly types?: object | undefined;
  /** @internal For a pool whose sessions may outlive their call. */
  readonly keepSessions?: (pool: SessionPool) => SessionSource;
  /** @internal Makes the rows again whose `RunOptions.rowTexts` were stored. Throws what a parser throws. */
  readonly parseRows?: ((stored: StoredRows, options: DriverOptions) => Row[]) | undefined;
  /** @internal Its options that shape values. Absent: they are unknown. */
  readonly valueOptions?: (() => ValueOptionsByName) | undefined;
  /** @internal Its option `transform.column.to`, which is the default of the client's `columnCase`. */
  readonly columnOfKey?: ((key: string) => string) | undefined;
  /** @internal `false`: it only stands in for a database, and has no system catalog to be asked. */
  readonly hasCatalog?: boolean;
  /** Whether its connections have `place`. @default {false} */
  readonly places?: boolean;
  /** @internal What lies behind its address, and may answer a read with `RunOptions.mayBeOld`. */
  readonly staleReads?: "replicas" | "cache" | undefined;
  /** The most parameters that it can send with one statement. @default as many as the database accepts */
  readonly maxParams?: number;
  /** The invalid options of this connector; empty or absent if there are none. */
  readonly problems?: readonly ConnectorProblem[];
  /**
   * Whether the database suspends itself when it is idle, and costs money while it is awake. Such a database
   * gets no periodic probes.
   * @default {false}
   */
  readonly scalesToZero?: boolean;
  /** @internal What a store knows the server by. Absent: by the endpoint's id. */
  readonly serverAddress?: ServerAddress | undefined;
  /** @internal Its address is not named as loopback. A new client then takes a refused connect for a restart. */
  readonly isRemote?: boolean;
  /** @internal The provider fails over behind the address, so the endpoint is never promoted in place of another. */
  readonly hasFixedRole?: boolean;
  /** @internal For a drop-in's own client: whether another client of this process has had an answer from its address. */
  readonly knownAddress?: { readonly hasAnswered: boolean };
  /** @internal Another driver's connect timeout, which also ends a call's wait for a server that gives no connection. */
  readonly maxConnectWaitMs?: number;
  /** @internal For a drop-in's own client: the driver that it replaces opens all connections that it needs at once. */
  readonly opensAtOnce?: boolean;
  /** The address at which replicas reach this server (`host:port`). Absent: unknown. */
  readonly followAt?: string;
  /**
   * A connector to the server itself, if `connect` leads through a pooler. A failover uses it. Absent: there is
   * no direct way.
   */
  readonly direct?: Connector;
  /** Makes a new connector with the same options and no state of this one. Absent: this one has no state. */
  renew?(): Connector;
  /** Rejects with a `Failure` in phase `connecting`. */
  connect(options: ConnectOptions): Promise<Connection>;
}
