/**
 * Emulates the `Connection` class of `pg`. Queries and cursors call one method per frontend protocol message (`parse`,
 * `bind`, `execute`), and receive one event per backend message (`dataRow`, `readyForQuery`).
 *
 * @module
 */

import { EventEmitter } from "node:events";
import { setImmediate } from "node:timers";
import type { BindConfig } from "pg";
import type { Notice, Notification } from "../../src/ports/connector.ts";
import { captureContext, type QueuedCall, runInCallerContext } from "./waiting/caller-context.ts";
import type { ClientGroup } from "./client-group.ts";
import { ClientSession } from "./client-session.ts";
import type { ReleaseAction, SessionListener } from "./session-loss.ts";
import { ClientSocket } from "./client-socket.ts";
import type { Source } from "./config/owned-client.ts";
import { isCopyStream, runCopyStream } from "./copy-stream.ts";
import { KeepAlive } from "./keep-alive.ts";
import {
  type BoundStatement,
  emitResult,
  emitSafely,
  type RawStatementResult,
  type RunResult,
} from "./messages.ts";
import { parametersOf, wellFormed } from "./parameters.ts";
import { ChunkReader } from "./chunk-reader.ts";
import { fieldsOf, toPgError } from "./to-pg-error.ts";
import { nextTick } from "./waiting/next-tick.ts";
import { claimProcess, connectClient, ensureConnection } from "./process-id.ts";

const NONE: readonly unknown[] = [];
const STATUS = { idle: "I", open: "T", failed: "E" } as const;

/** The group of a `pg` client, and what its end has to close. */
export interface Membership extends Omit<Source, "options"> {
  readonly group: ClientGroup;
}

/** The object that a `pg` client sees as its `connection`. */
export class ClientConnection extends EventEmitter implements SessionListener {
  /** The SQL text of each named statement. `pg` reads and writes this record. */
  readonly parsedStatements: Record<string, string> = {};
  readonly submittedNamedStatements: Record<string, string> = {};
  readonly stream: ClientSocket = new ClientSocket((error?: Error) => {
    if (error !== undefined && !this.#isEnded) this.emit("error", error);
    this.end();
  });
  /** `pg.Client.end()` reads this flag to decide whether there is a connection to close. */
  _connecting = false;
  /** Whether the client has a `notice` listener. The client assigns this function. */
  wantsNotices: () => boolean = () => false;
  /** Returns the query that the client is running. The client assigns this function. */
  activeQuery: () => object | null | undefined = () => undefined;
  /** Removes the idle client from its pool. The pool assigns this function. */
  leavePool: () => void = noop;
  /** Lets the pool replace the client before its release. `undefined`: the client is in no `Pool`. */
  freePlace: (() => void) | undefined;
  /** Set by `end()` while it resets or closes the server session. */
  cleared: Promise<void> | undefined;
  readonly #join: () => Membership;
  #joined: (Membership & { readonly session: ClientSession }) | undefined;
  #keepAlive: KeepAlive | undefined;
  #texts = new Map<string, string>();
  #bound: BoundStatement | undefined;
  /** The row limit of the pending Execute message. 0 means all rows. */
  #requestedRows: number | undefined;
  /** The reader of the open cursor, if any. */
  #chunkReader: ChunkReader | undefined;
  #isNew = true;
  #processId: number | undefined;
  #isEnded = false;
  #isRunning = false;
  /** Statements submitted while another was running, which happens with the `pipeline` option of `pg`. */
  readonly #waiting: (BoundStatement & QueuedCall)[] = [];

  /** `join` is called at the first use, so that a client that never connects holds nothing. */
  constructor(join: () => Membership) {
    super();
    this.#join = join;
  }

  get membership(): Membership & { readonly session: ClientSession } {
    if (this.#joined !== undefined) return this.#joined;
    const joined = this.#join();
    this._connecting = true;
    return this.#joined = { ...joined, session: new ClientSession(joined.group, this) };
  }

  get #group(): ClientGroup {
    return this.membership.group;
  }

  get #session(): ClientSession {
    return this.membership.session;
  }

  /**
   * Drops `errorMessage` events after `end()`, because `pg` fails all pending queries itself when a connection ends.
   */
  override emit(event: string, ...args: unknown[]): boolean {
    return !(this.#isEnded && event === "errorMessage") && super.emit(event, ...args);
  }

  connect(): void {
    this._connecting = true;
    // The pool's connection timeout may call `end()` before the client has added its listeners. Emit `end` again, so
    // that the client receives the event.
    if (this.#isEnded) return nextTick(() => this.emit("end"));
    const fail = (error: unknown): void => {
      if (this.#isEnded) return;
      this.emit("error", toPgError(error));
      this.end();
    };
    try {
      this.#keepAlive = new KeepAlive(this.#group.session);
    } catch (error) {
      return nextTick(fail, error);
    }
    this.#group.count("clients", 1);
    const connect = (): Promise<void> =>
      this.#isEnded ? Promise.resolve() : connectClient(this.#group, this.#session.own);
    const connected = this.membership.reach?.()?.then(connect) ?? connect();
    connected.then(() => emitSafely(() => this.#ready()), fail);
  }

  /** Handles a Query message of the simple protocol, which has no parameters. */
  query(text: string): void {
    this.#run({ text: wellFormed(text), values: NONE, protocol: "simple" });
  }

  parse({ name, text }: { readonly name?: string; readonly text: string }): void {
    this.#texts.set(name ?? "", wellFormed(text));
  }

  bind(config: BindConfig): void {
    const name = config.statement ?? "";
    const text = this.#texts.get(name) ?? "";
    this.#bound = { text, values: parametersOf(config), protocol: name ? "named" : "unnamed" };
  }

  describe(): void {}

  sendCopyFail(reason: string): void {
    this.stream.copyIn?.fail(reason);
  }

  execute({ rows }: { readonly rows?: number }): void {
    this.#requestedRows = rows ?? 0;
  }

  /** Handles a Flush message, which cursors send: fetches the requested rows and leaves the portal open. */
  flush(): void {
    if (this.#bound !== undefined) {
      const statement = {
        plan: this.#group.session.planOf(this.#bound.text),
        params: this.#bound.values,
      };
      this.#bound = undefined;
      this.#chunkReader = new ChunkReader(this, this.#session, statement, () => {
        this.#chunkReader = undefined;
        this.#ready();
      });
    }
    if (this.#requestedRows !== undefined) this.#chunkReader?.request(this.#requestedRows);
    this.#requestedRows = undefined;
    this.#chunkReader?.flush();
  }

  close(): void {}

  /** Handles a Sync message: closes the open cursor or runs the bound statement, and then emits `readyForQuery`. */
  sync(): void {
    const bound = this.#bound;
    const isExecuted = this.#requestedRows !== undefined;
    this.#bound = undefined;
    this.#requestedRows = undefined;
    if (this.#chunkReader !== undefined) this.#chunkReader.sync();
    else if (bound !== undefined && isExecuted) this.#run(bound);
    else nextTick(() => this.#ready());
  }

  ref(): void {
    this.#setRef(true);
  }

  /** Lets the process exit. A `Pool` calls this method for every idle client, so there it needs `allowExitOnIdle`. */
  unref(): void {
    this.#setRef(false);
  }

  /** Ends the connection, cancelling the running statement and discarding queued statements. */
  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#waiting.length = 0;
    if (this.#keepAlive !== undefined) this.#group.count("clients", -1);
    const ended = (): void => {
      this.#keepAlive?.stop();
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

  /** Called when the client is checked out of the pool. */
  acquire(): void {
    this.#session.acquire();
  }

  /** Reserves a connection at checkout in case the application reads `client.processID`. Never rejects. */
  ensureConnection(): Promise<void> | undefined {
    const isNew = this.#isNew;
    this.#isNew = false;
    return isNew ? undefined : ensureConnection(this.#group, this.#session.own);
  }

  /** Called when the client is released to the pool. */
  release(): ReleaseAction {
    const action = this.#session.release(this.#isBusy);
    // An ended client has already reported any connection loss, so the pool must not report it again.
    return this.#isEnded ? "remove" : action;
  }

  /** Whether the client belongs to a Workers request other than the current request. */
  get belongsToOtherRequest(): boolean {
    return this.#joined?.group.request?.isHere() === false;
  }

  claimProcess(): number | undefined {
    const claimed = this.#joined && !this.#isEnded && claimProcess(this.#group, this.#session.own);
    return this.#processId = claimed || this.#processId;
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
      ...fieldsOf(report, code),
    });
  }

  /** Ends the connection after the server session is lost. `pg` reports the unexpected end as an error. */
  lost(fatal: Error | undefined): void {
    if (fatal !== undefined && !this.#isBusy) this.emit("errorMessage", fatal);
    // With an open cursor, delay the end: a failed cursor must receive ReadyForQuery first (see `chunk-reader.ts`).
    if (this.#chunkReader === undefined) this.end();
    else setImmediate(() => this.end());
  }

  /** Drizzle 0.45 never releases a client whose `begin` has failed, so the client gives up all that it holds. */
  beginFailed(): void {
    if (this.freePlace === undefined || this.#isEnded || this.#keepAlive === undefined) return;
    this.#keepAlive.stop();
    this.#keepAlive = undefined;
    this.#group.count("clients", -1);
    void this.#session.end();
    nextTick(this.freePlace);
  }

  get #isBusy(): boolean {
    return this.#isRunning || this.#chunkReader !== undefined;
  }

  #setRef(keepsAlive: boolean): void {
    if (this.freePlace !== undefined && !this.#group.allowExitOnIdle) return;
    this.#keepAlive?.setRef(keepsAlive);
    this.#joined?.session.own.reservation?.connection?.setRef?.(keepsAlive);
  }

  #run(bound: BoundStatement & QueuedCall): void {
    if (this.#isEnded) return;
    if (this.#isRunning) {
      captureContext(bound);
      return void this.#waiting.push(bound);
    }
    this.#isRunning = true;
    const query = bound.protocol === "simple" ? this.activeQuery() : undefined;
    const running = isCopyStream(query)
      ? runCopyStream(
        { group: this.#group, session: this.#session, connection: this },
        bound.text,
        query,
      )
      : this.#session.run(bound);
    running.then(
      (outcome) => this.#settle(() => this.#emitResults(outcome, bound)),
      (error: unknown) => this.#settle(() => this.emit("errorMessage", error)),
    );
  }

  #emitResults(outcome: RunResult, { protocol }: BoundStatement): void {
    if (protocol === "named") this.emit("parseComplete", { name: "parseComplete" });
    for (const result of isScript(outcome) ? outcome : [outcome]) {
      if (result.command === undefined && result.fields.length === 0) {
        this.emit("emptyQuery", { name: "emptyQuery" });
      } else emitResult(this, result);
    }
  }

  #settle(emit: () => void): void {
    // `pg` fails the query itself when the connection ends.
    if (this.#isEnded) return;
    emitSafely(emit);
    this.#isRunning = false;
    this.#ready();
    // A library that pools clients itself must learn of the end before the caller returns the client to it.
    if (this.freePlace === undefined && this.#session.isOver && !this.#isEnded) {
      this.end();
      this.emit("end");
    }
  }

  #ready(): void {
    if (this.#isEnded) return;
    const status = STATUS[this.#session.transactionState];
    this.emit("readyForQuery", { name: "readyForQuery", status });
    const next = this.#isRunning ? undefined : this.#waiting.shift();
    if (next !== undefined) runInCallerContext(next, () => this.#run(next));
    if (!this.#isBusy && !this.#isEnded && this.#session.idle() === "remove") this.leavePool();
  }
}

function isScript(result: RunResult): result is readonly RawStatementResult[] {
  return Array.isArray(result);
}

function noop(): void {}
