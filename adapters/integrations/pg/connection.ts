/**
 * Emulates the `Connection` class of `pg`. Queries and cursors call one method per frontend protocol message (`parse`,
 * `bind`, `execute`), and receive one event per backend message (`dataRow`, `readyForQuery`).
 *
 * @module
 */

import type { BindConfig } from "pg";
import { UsageError } from "../../../src/errors.ts";
import type { Notice, Notification } from "../../../src/ports/connector.ts";
import { captureContext, type QueuedCall, runInCallerContext } from "./waiting/caller.ts";
import type { ClientGroup } from "./client-group.ts";
import { ClientSession } from "./client-session.ts";
import type { ReleaseAction, SessionListener } from "./session-loss.ts";
import type { PgDriver } from "./driver.ts";
import { clearInterval, EventEmitter, nextTick, setImmediate, setInterval } from "./platform.ts";
import { type ClientSocket, isCopyStream } from "./socket.ts";
import { ChunkReader } from "./cursors.ts";
import { pgFields } from "../../shared/query-builders/pg-fields.ts";
import { MAX_TIMEOUT_MS, toMs } from "../../shared/query-builders/session.ts";
import type { Source } from "./config/source.ts";
import { isLocksLost } from "./locks/lost-locks.ts";
import {
  type BoundStatement,
  emitResult,
  emitSafely,
  RowEvents,
  type RunResult,
  throwLater,
} from "./messages.ts";
import { RollbackIfOpen } from "./open-transaction.ts";
import { toPgError } from "./to-pg-error.ts";

const NONE: readonly unknown[] = [];
const STATUS = { idle: "I", open: "T", failed: "E" } as const;

const NO_BINARY =
  "holdfast/pg reads results as text, so the parsers for `binary` would not apply. Nothing was sent. Remove that option";
const NO_PARAMETER_TYPES =
  "holdfast/pg cannot send the types of parameters, so the server might read them as other types. Nothing was sent. " +
  "Write casts such as $1::int8 in place of the list in `types`";

interface ParseConfig {
  readonly name?: string;
  readonly text?: string;
  /** The query's option `types`. `pg` sends an array there as the OIDs of the parameters. */
  readonly types?: unknown;
}

/** The group of a `pg` client, with the holdfast client that it uses and may have to close. */
export interface Membership extends Omit<Source, "options"> {
  readonly group: ClientGroup;
}

/** A `pg.Query`, a cursor or a stream. */
export interface PgQuery extends QueuedCall, Partial<EventEmitter> {
  readonly callback?: unknown;
  readonly text?: unknown;
  readonly types?: unknown;
  query_timeout?: unknown;
  handleError(error: Error, connection: ClientConnection): void;
}

/** The object that a `pg` client sees as its `connection`. */
export class ClientConnection extends EventEmitter implements SessionListener {
  /** The SQL text of each named statement. `pg` reads and writes this record. */
  readonly parsedStatements: Record<string, string> = {};
  readonly submittedNamedStatements: Record<string, string> = {};
  readonly stream: ClientSocket;
  /** `pg.Client.end()` reads this flag to decide whether there is a connection to close. */
  _connecting = false;
  /** Whether the client has a `notice` listener. The client assigns this function. */
  wantsNotices: () => boolean = () => false;
  /** Returns the query that the client is running or submitting. The client assigns this function. */
  activeQuery: () => PgQuery | undefined = () => undefined;
  /** Returns the queries that `pg` has not submitted yet. The client assigns this function. */
  queue: () => PgQuery[] = () => [];
  /** The query that is being submitted. With the option `pipeline` it is not active yet. */
  nextQuery: PgQuery | undefined;
  /** The `query_timeout` of the last call of `query()`, which `pg` does not copy to its `Query`. */
  nextTimeout: unknown;
  /** Whether the client has lost a lock or a LISTEN. Its `error` event is then emitted even without a listener. */
  mustBeHeard = false;
  /** The Workers request that the client belongs to. */
  request: ClientGroup["request"];
  /** Removes the idle client from its pool. The pool assigns this function. */
  leavePool: () => void = () => {};
  /** Emits `error` on the client's pool. The pool assigns this function. */
  tellPool: (error: Error) => void = () => {};
  /** Fills `listenersAtLoss`. The pool assigns this function. */
  mayHaveLost: () => void = () => {};
  /** The client's `error` listeners when it was checked out and lost its connection: those that `pg` would have called. */
  listenersAtLoss: ReturnType<EventEmitter["listeners"]> = [];
  /** Reports a loss of session state that the catalog reveals only after the client has ended. */
  reportLater: ((fatal: Error | undefined) => void) | undefined;
  /** Lets the pool replace the client before its release. `undefined`: the client is in no `Pool`. */
  freePlace: (() => void) | undefined;
  /** Whether a transaction must end with the client's checkout (`open-transaction.ts`). The pool assigns this field. */
  changesCallers = false;
  /** Set by `end()` while it resets or closes the server session. */
  cleared: Promise<void> | undefined;
  readonly #driver: PgDriver;
  readonly #join: () => Membership;
  #joined: (Membership & { readonly session: ClientSession }) | undefined;
  /** Keeps the process alive in place of a socket, until this client ends or the holdfast client is closed. */
  #keepAlive: ReturnType<typeof setInterval> | undefined;
  /** Set while the client counts as connected. */
  #leaveGroup: (() => void) | undefined;
  #texts = new Map<string, string>();
  /** The statements that were parsed with the types of their parameters. */
  #typed: Set<string> | undefined;
  #bound: BoundStatement | undefined;
  /** The row limit of the pending Execute message. 0 means all rows. */
  #requestedRows: number | undefined;
  /** The reader of the open cursor, if any. */
  #chunkReader: ChunkReader | undefined;
  #checkouts = 0;
  #isReleased = false;
  #processId: number | undefined;
  #isEnded = false;
  #running: BoundStatement | undefined;
  /** The running query's callback. The timer of `pg` replaces it, and no later error reaches the application. */
  #callback: unknown;
  #rowEvents: RowEvents | undefined;
  /** Statements submitted while another was running, which happens with the `pipeline` option of `pg`. */
  readonly #waiting: (BoundStatement & QueuedCall)[] = [];

  /** `join` is called at the first use, so that a client that never connects holds nothing. */
  constructor(driver: PgDriver, join: () => Membership) {
    super();
    this.#driver = driver;
    this.#join = join;
    this.stream = new driver.Socket((error?: Error) => {
      if (error !== undefined && !this.#isEnded) this.emit("error", error);
      this.end();
    });
  }

  get membership(): Membership & { readonly session: ClientSession } {
    if (this.#joined !== undefined) return this.#joined;
    const joined = this.#join();
    this._connecting = true;
    this.request = joined.group.request;
    return this.#joined = { ...joined, session: new ClientSession(joined.group, this) };
  }

  /** The holdfast client or session, from the client's first use on. */
  get db(): Membership["db"] | undefined {
    return this.#joined?.db;
  }

  connect(): void {
    this._connecting = true;
    // The pool's connection timeout may call `end()` before the client has added its listeners. Emit `end` again, so
    // that the client receives the event.
    if (this.#isEnded) return nextTick(() => this.emit("end"));
    const fail = (error: unknown): void => {
      if (this.#isEnded) return;
      this.emit("error", toPgError(error, this.#driver));
      this.end();
    };
    try {
      const { group, session, reach } = this.membership;
      const unsubscribe = group.session.onClose(() => clearInterval(this.#keepAlive));
      if (unsubscribe !== undefined) this.#keepAlive = setInterval(() => {}, MAX_TIMEOUT_MS);
      group.count(1);
      this.#leaveGroup = () => {
        this.#leaveGroup = undefined;
        group.count(-1);
        unsubscribe?.();
      };
      const connect = (): Promise<void> =>
        this.#isEnded ? Promise.resolve() : session.own.connect();
      const connected = reach?.()?.then(connect) ?? connect();
      connected.then(() => emitSafely(() => this.#connected(group)), fail);
    } catch (error) {
      nextTick(fail, error);
    }
  }

  /** Reports the version that an open connection has seen, preferably the primary's. pg-promise listens for it. */
  #connected({ session, facts }: ClientGroup): void {
    const name = "parameterStatus", parameterName = "server_version";
    for (const { member, pool: { leases: [lease] } } of session.client.endpoints.values()) {
      if (facts.serverVersion && member.role !== "primary") continue;
      facts.serverVersion = lease?.connection.reported?.(parameterName) ?? facts.serverVersion;
    }
    const parameterValue = facts.serverVersion;
    if (parameterValue) this.emit(name, { name, parameterName, parameterValue });
    this.#ready();
  }

  /** Handles a Query message of the simple protocol, which has no parameters. */
  query(text: string): void {
    this.#submit({ text: text.toWellFormed(), values: NONE, protocol: "simple" });
  }

  parse({ name, text = "", types }: ParseConfig): void {
    if (Array.isArray(types) && types.some(Boolean)) (this.#typed ??= new Set()).add(name ?? "");
    else this.#typed?.delete(name ?? "");
    this.#texts.set(name ?? "", text.toWellFormed());
  }

  /** `pg` fails the query if this method throws, but not if `parse` does. */
  bind(config: BindConfig): void {
    const name = config.statement ?? "";
    if (config.binary) throw new UsageError(NO_BINARY);
    if (this.#typed?.has(name)) throw new UsageError(NO_PARAMETER_TYPES);
    const text = this.#texts.get(name) ?? "";
    this.#bound = { text, values: parametersOf(config), protocol: name ? "named" : "unnamed" };
  }

  describe(): void {}

  sendCopyFail(reason: string): void {
    this.stream.failCopy(reason);
  }

  execute({ rows }: { readonly rows?: number }): void {
    this.#requestedRows = rows ?? 0;
  }

  /** Handles a Flush message, which cursors send: fetches the requested rows and leaves the portal open. */
  flush(): void {
    if (this.#bound !== undefined) {
      const bound = { ...this.#bound, timeoutMs: this.#timeoutOf(this.activeQuery()) };
      this.#bound = undefined;
      this.#chunkReader = new ChunkReader(this, this.membership, bound, () => {
        this.#chunkReader = undefined;
        this.#ready();
      });
    }
    this.#chunkReader?.flush(this.#requestedRows);
    this.#requestedRows = undefined;
  }

  close(): void {}

  /** Handles a Sync message: closes the open cursor or runs the bound statement, and then emits `readyForQuery`. */
  sync(): void {
    const bound = this.#bound;
    const isExecuted = this.#requestedRows !== undefined;
    this.#bound = undefined;
    this.#requestedRows = undefined;
    if (this.#chunkReader !== undefined) this.#chunkReader.sync();
    else if (bound !== undefined && isExecuted) this.#submit(bound);
    else nextTick(() => this.#ready());
  }

  ref(keepsAlive = true): void {
    if (this.freePlace !== undefined && !this.#joined?.group.allowExitOnIdle) return;
    if (keepsAlive) this.#keepAlive?.ref?.();
    else this.#keepAlive?.unref?.();
    this.#joined?.session.own.reservation?.connection?.setRef?.(keepsAlive);
  }

  /** Lets the process exit. A `Pool` calls this method for every idle client, so there it needs `allowExitOnIdle`. */
  unref(): void {
    this.ref(false);
  }

  /** Ends the connection, cancelling the running statement and discarding queued statements. */
  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#waiting.length = 0;
    // `pg` fails all pending queries itself when a connection ends.
    this.removeAllListeners("errorMessage").removeAllListeners("dataRow");
    this.#leaveGroup?.();
    const ended = (): void => {
      // The copy of `pg` in Neon's driver would wait in a later `end()` for an event that has passed.
      this._connecting = false;
      clearInterval(this.#keepAlive);
      for (const event of ["end", "close"]) this.stream.emit(event);
      this.emit("end");
    };
    const { session, close } = this.#joined ?? {};
    const cleared = this.cleared = close
      ? Promise.resolve(session?.end()).then(close)
      : session?.end();
    if (cleared === undefined) nextTick(ended);
    else void cleared.then(() => nextTick(ended));
  }

  /** Takes a connection at checkout in case the application reads `client.processID`. Never rejects. */
  ensureConnection(): Promise<void> | undefined {
    // At the first checkout, `connect()` has just tried to take a connection.
    if (this.#checkouts++ === 0) return undefined;
    return this.#joined?.session.own.ensureConnection();
  }

  /** Called when the client is checked out of the pool. */
  acquire(): void {
    const followsCaller = this.#isReleased && this.changesCallers;
    this.#isReleased = false;
    this.membership.session.acquire();
    if (followsCaller && this.#mayBeLeftOpen) this.queue().push(new RollbackIfOpen());
  }

  /** Called when the client is released to the pool. */
  release(): ReleaseAction {
    this.#isReleased = true;
    const action = this.membership.session.release(this.#isBusy);
    // An ended client has already reported any connection loss, so the pool must not report it again.
    return this.#isEnded || action === "keep" && this.#isLeftOpen ? "remove" : action;
  }

  rollBackIfOpen(): void {
    this.#submit({ text: "rollback", values: NONE, protocol: "simple", isOnlyIfOpen: true });
  }

  /**
   * Whether the client is released, and its last statement has left a transaction open. The pool then ends the client. That
   * rolls back, and fails a late `commit` of its caller, which would otherwise seem to succeed.
   */
  get #isLeftOpen(): boolean {
    return this.#isReleased && this.changesCallers &&
      this.membership.session.transactionState !== "idle" && !this.#isBusy && !this.#hasQueued;
  }

  /** Whether a transaction may be open after the statements that the client has now. */
  get #mayBeLeftOpen(): boolean {
    return this.#hasQueued || this.membership.session.mayStayOpen;
  }

  get #hasQueued(): boolean {
    return this.#waiting.length > 0 || this.queue().length > 0;
  }

  claimProcess(): number | undefined {
    const joined = this.#isEnded ? undefined : this.#joined;
    return this.#processId = joined?.session.own.claimProcess() || this.#processId;
  }

  notified({ channel, payload, processId }: Notification): void {
    this.emit("notification", {
      name: "notification",
      length: payload.length,
      processId,
      channel,
      payload,
    });
  }

  noticed({ code, message, ...report }: Notice): void {
    this.emit("notice", {
      length: message.length,
      message,
      name: "notice",
      ...pgFields(report, code),
    });
  }

  /** Ends the connection after the server session is lost. `pg` reports the unexpected end as an error. */
  lost(fatal: Error | undefined, mustBeHeard: boolean): void {
    this.mustBeHeard ||= mustBeHeard;
    const { reportLater } = this;
    this.reportLater = mustBeHeard ? undefined : reportLater;
    if (this.#isEnded) return reportLater?.(fatal);
    if (fatal !== undefined && !this.#isBusy) this.emit("errorMessage", fatal);
    // With an open cursor, delay the end: a failed cursor must receive ReadyForQuery first (see `cursors.ts`).
    if (this.#chunkReader === undefined) this.end();
    else setImmediate(() => this.end());
  }

  /** Drizzle 0.45 never releases a client whose `begin` has failed, so the client frees its connection and its pool slot. */
  beginFailed(): void {
    if (this.freePlace === undefined || this.#leaveGroup === undefined) return;
    clearInterval(this.#keepAlive);
    this.#leaveGroup();
    void this.#joined?.session.end();
    nextTick(this.freePlace);
  }

  get #isBusy(): boolean {
    return this.#running !== undefined || this.#chunkReader !== undefined;
  }

  /**
   * Returns the query's own `query_timeout` if it exceeds the pool's. A shorter timeout is left to the timer of `pg`,
   * which keeps the transaction open. That timer's error cannot report lost locks, so a client with locks gets no limit.
   */
  #timeoutOf(query: PgQuery | undefined): number | undefined {
    if (this.membership.session.mayHaveLocks) return MAX_TIMEOUT_MS;
    const ownMs = toMs(query?.query_timeout);
    return ownMs > this.membership.group.timeoutMs ? ownMs : undefined;
  }

  #submit(bound: BoundStatement & QueuedCall): void {
    if (this.#isEnded) return;
    if (this.#running === undefined && this.#waiting.length === 0) return this.#run(bound);
    captureContext(bound);
    this.#waiting.push(bound);
  }

  #run(bound: BoundStatement): void {
    const { membership } = this, query = this.activeQuery();
    this.#running = bound;
    if (bound.isOnlyIfOpen && membership.session.transactionState === "idle") {
      return nextTick(this.#settle, []);
    }
    if (query?.query_timeout) bound.timeoutMs = this.#timeoutOf(query);
    this.#callback = query?.callback;
    const isCopy = query && bound.protocol === "simple" && isCopyStream(query);
    // With a callback, `pg` collects all rows anyway.
    if (query && !query.callback && !isCopy) {
      bound.receiver = this.#rowEvents = new RowEvents(this, query);
    }
    if (!isCopy) return membership.session.start(bound, this.#settle);
    this.stream.runCopy({ ...membership, connection: this, bound, stream: query })
      .then(this.#settle, (error: unknown) => this.#settle(undefined, error));
  }

  readonly #settle = (outcome: RunResult | undefined, error?: unknown): void => {
    if (this.#isEnded) return;
    // If the timer of `pg` has already failed the query, only an `error` event can report the loss.
    if (isLocksLost(error)) this.mustBeHeard ||= this.activeQuery()?.callback !== this.#callback;
    try {
      if (outcome && this.#running?.protocol === "named") {
        this.emit("parseComplete", { name: "parseComplete" });
      }
      if (outcome === undefined) this.emit("errorMessage", error);
      else if (this.#rowEvents?.step) this.#rowEvents.finish(this.#rowEvents.step);
      else if ("rows" in outcome) emitResult(this, outcome);
      else for (const result of outcome) emitResult(this, result);
    } catch (thrown) {
      throwLater(thrown);
    }
    this.#running = this.#rowEvents = undefined;
    this.#ready();
    // Emit `end` at once, so that a library with its own pool knows that the client is dead before the caller releases
    // it.
    if (this.freePlace === undefined && this.#joined?.session.isOver && !this.#isEnded) {
      this.end();
      this.emit("end");
    }
  };

  #ready(): void {
    if (this.#isEnded) return;
    const { session } = this.membership;
    this.emit("readyForQuery", { name: "readyForQuery", status: STATUS[session.transactionState] });
    if (this.#running || this.#isEnded) return;
    const next = this.#waiting.shift();
    if (next !== undefined) runInCallerContext(next, () => this.#run(next));
    else if (!this.#chunkReader && (session.idle() === "remove" || this.#isLeftOpen)) {
      this.leavePool();
    }
  }
}

/**
 * Returns the parameters as strings, bytes or nulls. Bytes are copied, because the caller may modify them before they
 * are sent. Lone surrogates, which UTF-8 cannot encode, become U+FFFD, as with `pg`.
 */
function parametersOf({ values, valueMapper }: BindConfig): readonly unknown[] {
  const given: readonly unknown[] = values ?? [];
  // A loop is needed because `map` skips the holes of a sparse array.
  const written = new Array<unknown>(given.length);
  for (let i = 0; i < given.length; i++) {
    const value: unknown = valueMapper === undefined ? given[i] : valueMapper(given[i], i);
    if (typeof value === "string") written[i] = value.toWellFormed();
    else written[i] = value instanceof Uint8Array ? new Uint8Array(value) : value ?? null;
  }
  return written;
}
