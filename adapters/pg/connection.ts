/**
 * What stands in for the `Connection` of a `pg` client: it takes the messages that queries and cursors write, and tells
 * the server's answers as events of the same names.
 *
 * @module
 */

import { EventEmitter } from "node:events";
import { nextTick } from "node:process";
import { setImmediate } from "node:timers";
import type { BindConfig } from "pg";
import type { Notice, Notification } from "../../src/ports.ts";
import { asCallerOf, noteCaller, type Waiting } from "./caller-context.ts";
import type { ClientGroup } from "./client-group.ts";
import { ClientSession, type Fate, type Outcome, type SessionListener } from "./client-session.ts";
import { ClientSocket } from "./client-socket.ts";
import { isCopyStream, runCopyStream } from "./copy-stream.ts";
import { KeepAlive } from "./keep-alive.ts";
import { type Answered, tellResult, tellSafely } from "./messages.ts";
import { parametersOf, wellFormed } from "./parameters.ts";
import { PieceReader } from "./piece-reader.ts";
import { Portal } from "./portal.ts";
import type { Bound } from "./statement-options.ts";
import { fieldsOf, toPgError } from "./to-pg-error.ts";

const NONE: readonly unknown[] = [];
const STATUS = { idle: "I", open: "T", failed: "E" } as const;

/** The connection of one client. */
export class ClientConnection extends EventEmitter implements SessionListener {
  /** Named statements, by name: queries look them up here. */
  readonly parsedStatements: Record<string, string> = {};
  readonly submittedNamedStatements: Record<string, string> = {};
  readonly stream: ClientSocket = new ClientSocket(() => this.end());
  /** A client reads it to know whether there is something to end. */
  _connecting = false;
  /** Set by the client, which has the listeners. */
  wantsNotices: () => boolean = () => false;
  /** Set by the client. */
  activeQuery: () => object | null | undefined = () => undefined;
  /** Set by the pool: removes the client, which is idle there. */
  leavePool: () => void = noop;
  readonly #group: ClientGroup;
  readonly #session: ClientSession;
  #keepAlive: KeepAlive | undefined;
  #texts = new Map<string, string>();
  #bound: Bound | undefined;
  /** How many rows are asked for; 0: all. */
  #asked: number | undefined;
  /** What is read piece by piece. */
  #pieces: PieceReader | undefined;
  #isEnded = false;
  #isRunning = false;
  /** Sent without waiting for the answer before, as clients with `pipeline` do. */
  readonly #waiting: (Bound & Waiting)[] = [];

  constructor(group: ClientGroup) {
    super();
    this.#group = group;
    this.#session = new ClientSession(group, this);
  }

  /** After its end the client has failed all its queries itself, as one whose socket was closed. */
  override emit(event: string, ...args: unknown[]): boolean {
    return !(this.#isEnded && event === "errorMessage") && super.emit(event, ...args);
  }

  connect(): void {
    this._connecting = true;
    // The pool's timeout has ended it before the client listened.
    if (this.#isEnded) return nextTick(() => this.emit("end"));
    this.#keepAlive = new KeepAlive(this.#group.session);
    this.#group.count("clients", 1);
    this.#session.connect().then(() => tellSafely(() => this.#ready()), (error: unknown) => {
      if (this.#isEnded) return;
      this.emit("error", toPgError(error));
      this.end();
    });
  }

  /** A text without values. */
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
    this.#asked = rows ?? 0;
  }

  /** What was asked for is answered now, and more will be asked for. */
  flush(): void {
    if (this.#bound !== undefined) {
      const portal = new Portal(this.#session, this.#bound);
      this.#bound = undefined;
      this.#pieces = new PieceReader(this, portal, () => {
        this.#pieces = undefined;
        this.#ready();
      });
    }
    if (this.#asked !== undefined) this.#pieces?.ask(this.#asked);
    this.#asked = undefined;
    this.#pieces?.flush();
  }

  close(): void {}

  /** All that was asked for is answered, and then comes the next query. */
  sync(): void {
    const bound = this.#bound;
    const isExecuted = this.#asked !== undefined;
    this.#bound = undefined;
    this.#asked = undefined;
    if (this.#pieces !== undefined) this.#pieces.sync();
    else if (bound !== undefined && isExecuted) this.#run(bound);
    else nextTick(() => this.#ready());
  }

  ref(): void {
    this.#setRef(true);
  }

  /** The pool calls it for every idle client. */
  unref(): void {
    this.#setRef(false);
  }

  /** What runs is cancelled, and what waits is never sent. */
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
    const cleared = this.#session.end();
    if (cleared === undefined) nextTick(ended);
    else void cleared.then(() => nextTick(ended));
  }

  /** The pool hands its client out. */
  acquire(): void {
    this.#session.acquire();
  }

  /** What the application's checkout has to wait for. Never rejects. */
  ensureConnection(): Promise<void> | undefined {
    return this.#session.ensureConnection();
  }

  /** The pool has its client back. */
  release(): Fate {
    const fate = this.#session.release(this.#isBusy);
    // The client has reported its loss itself.
    return this.#isEnded ? "leaves" : fate;
  }

  /** In Workers: whether the running request is another one than that of the client. */
  get isOfOtherRequest(): boolean {
    return this.#group.request?.isHere() === false;
  }

  claimProcess(): number | undefined {
    return this.#session.claimProcess();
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

  /** The client makes an error of it. */
  lost(fatal: Error | undefined): void {
    if (fatal !== undefined && !this.#isBusy) this.emit("errorMessage", fatal);
    // A cursor that failed gets its ReadyForQuery first (`piece-reader.ts`).
    if (this.#pieces === undefined) this.end();
    else setImmediate(() => this.end());
  }

  get #isBusy(): boolean {
    return this.#isRunning || this.#pieces !== undefined;
  }

  #setRef(keepsAlive: boolean): void {
    if (!this.#group.allowExitOnIdle) return;
    this.#keepAlive?.setRef(keepsAlive);
    this.#session.setRef(keepsAlive);
  }

  #run(bound: Bound & Waiting): void {
    if (this.#isEnded) return;
    if (this.#isRunning) {
      noteCaller(bound);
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
      (outcome) => this.#settle(() => this.#tell(outcome, bound)),
      (error: unknown) => this.#settle(() => this.emit("errorMessage", error)),
    );
  }

  #tell(outcome: Outcome, { protocol }: Bound): void {
    if (protocol === "named") this.emit("parseComplete", { name: "parseComplete" });
    for (const answer of isScript(outcome) ? outcome : [outcome]) {
      if (answer.command === undefined && answer.fields.length === 0) {
        this.emit("emptyQuery", { name: "emptyQuery" });
      } else tellResult(this, answer);
    }
  }

  #settle(tell: () => void): void {
    // The client has failed the query itself, as one whose socket was closed.
    if (this.#isEnded) return;
    tellSafely(tell);
    this.#isRunning = false;
    this.#ready();
  }

  #ready(): void {
    if (this.#isEnded) return;
    const status = STATUS[this.#session.transactionState];
    this.emit("readyForQuery", { name: "readyForQuery", status });
    const next = this.#isRunning ? undefined : this.#waiting.shift();
    if (next !== undefined) asCallerOf(next, () => this.#run(next));
    if (!this.#isBusy && !this.#isEnded && this.#session.idle() === "leaves") this.leavePool();
  }
}

function isScript(result: Outcome): result is readonly Answered[] {
  return Array.isArray(result);
}

function noop(): void {}
