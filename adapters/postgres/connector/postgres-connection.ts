/**
 * One connection: postgres.js for the first run of every statement, the fast way
 * (`prepared-statement.ts`) from then on, and one place where the line can die.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Backend } from "../../../src/model/backend.ts";
import type { Role } from "../../../src/model/endpoint.ts";
import type { Failure } from "../../../src/model/failure.ts";
import type { LimitedAnswer, LimitedRead } from "../../../src/model/limited-read.ts";
import type { Place, Reach } from "../../../src/model/place.ts";
import type { Answer, Row, ServerWarning } from "../../../src/model/result.ts";
import type { BoundText } from "../../../src/model/transaction.ts";
import type {
  Connection,
  Notice,
  Notification,
  PipelineReceiver,
  Replication,
  RoleReport,
  RunOptions,
  TransactionState,
  Vitals,
} from "../../../src/ports.ts";
import { HealthChecks } from "../admin/health-checks.ts";
import { AsyncMessages } from "../connection/async-messages.ts";
import { Handshake, type Pipelining } from "../connection/handshake.ts";
import { Descriptions } from "../connection/statements/parameter-descriptions.ts";
import { Driver } from "../connection/driver.ts";
import type { Exchange, Settle } from "../connection/statements/exchange.ts";
import {
  afterwards,
  clientFailure,
  isSessionEnd,
  lineFailure,
  notRun,
  serverFailure,
  socketFailure,
} from "../protocol/failure.ts";
import { isEnding, readFields, type ServerFields } from "../protocol/error-fields.ts";
import {
  FRAME,
  Framer,
  type FrameSink,
  hasDeallocated,
  readNotification,
  stateIn,
  TERMINATE,
} from "../protocol/frames.ts";
import { isOfUnknownEnd, uncacheable } from "../config/hyperdrive.ts";
import { identifyServer, sessionFeatures, UNTOLD } from "../connection/login.ts";
import type { ConnectionParts } from "../connection/parts.ts";
import { parameterProblem, textProblem } from "../protocol/unsendable.ts";
import { sayGoodbye } from "../connection/socket.ts";
import { NativeStatement, withoutMemory } from "../connection/statements/native-statement.ts";
import { PreparedRun, type StatementMemory } from "../connection/statements/prepared-run.ts";
import { runReadOnlyCopy } from "../connection/statements/read-only-copy.ts";
import { ReadOnlyExchange } from "../connection/statements/read-only-exchange.ts";
import { ReadOnlyRun } from "../connection/statements/read-only-run.ts";
import { type StatementOwner, StatementRunner } from "../connection/statements/run-statement.ts";
import { isWorkerd } from "../connection/workerd.ts";
import { WriteBuffer } from "../connection/write-buffer.ts";

/** A line to one PostgreSQL server. */
export class PostgresConnection implements Connection, FrameSink, StatementOwner {
  onLost: (() => void) | undefined;
  readonly #parts: ConnectionParts;
  readonly #framer: Framer;
  readonly #runner: StatementRunner;
  readonly #noMemory: StatementMemory;
  #state: "login" | "open" | "closing" | "dead" = "login";
  /** Told when the server is done with what nobody waits for any more. */
  #abandoned: (() => void) | undefined;
  /** What the server is answering, and the statements that were pipelined behind it. */
  #exchange: Exchange | undefined;
  readonly #followers: Exchange[] = [];
  readonly #writes: WriteBuffer;
  /** Why it died; whoever still wants to run something is told. */
  endedBy: Failure | undefined;
  readonly #asyncMessages: AsyncMessages;
  readonly #handshake: Handshake;
  /** As the server said when it was last ready. */
  transactionState: TransactionState = "idle";
  onNotification: ((notification: Notification) => void) | undefined;
  onNotice: ((notice: Notice) => void) | undefined;
  readonly #healthChecks: HealthChecks;
  /** Absent behind a pooler: the next statement may be another session's. */
  replication?: Replication;
  backend?: Backend;

  constructor(parts: ConnectionParts) {
    this.#parts = parts;
    this.#framer = new Framer(this);
    this.#writes = new WriteBuffer(parts.socket);
    this.#asyncMessages = new AsyncMessages(parts.target);
    this.#healthChecks = new HealthChecks({
      ask: (text, prepare, params = []) => this.run(text, params, { prepare, raw: true }),
      isInTransaction: () => this.inTransaction,
      destroy: () => this.destroy(),
    }, parts.lags);
    const { socket, target, password, descriptions = new Descriptions() } = parts;
    const driver = new Driver(target, password, {
      write: (bytes) => void (this.#isAlive && socket.write(bytes)),
      cut: () => this.garbled(),
    });
    this.#runner = new StatementRunner(this, {
      ...parts,
      writes: this.#writes,
      driver,
      descriptions,
      asyncMessages: this.#asyncMessages,
    });
    this.#noMemory = withoutMemory(this.#runner);
    this.#handshake = new Handshake(this.#runner.parts, (chunk) => this.#framer.push(chunk));
    socket.on("error", (error) => this.die(socketFailure(error, this.#phase)));
    socket.on("end", () => this.die(lineFailure("CONNECTION_CLOSED", this.#phase)));
    socket.on("close", () => this.die(lineFailure("CONNECTION_CLOSED", this.#phase)));
  }

  get usable(): boolean {
    return this.#state === "open";
  }

  get toldRole(): Role | undefined {
    return this.#asyncMessages.role;
  }

  get onlyReads(): boolean {
    return this.#asyncMessages.onlyReads;
  }

  get inTransaction(): boolean {
    return this.transactionState !== "idle";
  }

  get processId(): number | undefined {
    return this.#asyncMessages.isPooled ? undefined : this.#asyncMessages.key?.pid;
  }

  /** A pooler may give the session to another client after the first answer. In workerd no write can wait for more. */
  get pipelines(): boolean {
    return !this.#asyncMessages.isPooled && !isWorkerd;
  }

  /** @internal */
  get hasFollowers(): boolean {
    return this.#followers.length > 0;
  }

  /** Logs in. Rejects with a `Failure` in phase `connecting`. */
  async login(pipelining?: Pipelining): Promise<void> {
    if (this.#isAlive) await identifyServer(this.#runner, this.#handshake, pipelining);
    if (!this.#isAlive) throw afterwards(this.endedBy);
    Object.assign(this, sessionFeatures(this.#asyncMessages, this.#healthChecks.ask, this.#framer));
    this.#state = "open";
    this.#handshake.release();
  }

  run<R = Row>(
    text: string,
    params: readonly unknown[],
    options: RunOptions,
  ): Promise<Answer<R>> {
    const answer = new Promise<Answer>((resolve, reject) => {
      this.#start(text, params, options, { resolve, reject });
    });
    // The caller says what its rows look like; nobody can check it.
    return answer as Promise<Answer<R>>;
  }

  runPipelined(
    text: string,
    params: readonly unknown[],
    options: RunOptions,
    receiver: PipelineReceiver,
  ): boolean {
    // Behind a read-only transaction that fails, the statement would get its error (25P02).
    const isBehindReadOnly = (this.#followers.at(-1) ?? this.#exchange) instanceof ReadOnlyExchange;
    if (!this.#takesPipelined || isBehindReadOnly) return false;
    const { protocol } = options;
    if (protocol === undefined) return this.#runner.runPipelined(text, params, options, receiver);
    if (textProblem(text) !== undefined) return false;
    this.#sendNative(new NativeStatement(text, params), protocol, receiver, receiver.expectsMore);
    return true;
  }

  runReadOnlyPipelined(
    query: BoundText,
    read: LimitedRead,
    receiver: PipelineReceiver<LimitedAnswer>,
  ): boolean {
    return this.#takesPipelined &&
      new ReadOnlyRun(this, this.#runner, read).runPipelined(query, receiver);
  }

  runScript(text: string, options: Pick<RunOptions, "raw"> = {}): Promise<readonly Answer[]> {
    return new Promise((resolve, reject) => {
      const problem = this.#refusal(text, []);
      if (problem !== undefined) return reject(problem);
      this.#runner.runScript(text, options.raw === true, { resolve, reject });
    });
  }

  runReadOnly(query: BoundText, read: LimitedRead): Promise<LimitedAnswer> {
    const problem = this.#refusal(query.text, query.params);
    if (problem !== undefined) return Promise.reject(problem);
    return new ReadOnlyRun(this, this.#runner, read).run(query);
  }

  inspect(): Promise<RoleReport> {
    return this.#healthChecks.inspect();
  }

  place(reach?: Reach): Promise<Place | undefined> {
    return this.#healthChecks.place(reach);
  }

  measure(): Promise<Vitals> {
    return this.#healthChecks.measure();
  }

  rehearse(): Promise<{ readonly writable: boolean }> {
    return this.#healthChecks.rehearse();
  }

  async promote(): Promise<void> {
    // Waiting in the server would poll every 100 ms; whoever wants to know asks by `inspect`.
    await this.run("select pg_promote(false)", [], { prepare: false });
  }

  destroy(): void {
    if (!this.#isAlive) return;
    const isRunning = this.#exchange !== undefined && this.#state !== "login" &&
      !this.#writes.isPending;
    const { key } = this.#asyncMessages;
    this.onLost = undefined;
    if (isRunning && key !== undefined && this.hasFollowers) {
      // The socket is closed at once: the server process ends when it can no longer send. Until the reset has
      // reached it, it goes on with the followers.
      this.#parts.cancel({ key, line: this.#parts.socket });
      return this.die(lineFailure("CONNECTION_DESTROYED", this.#phase));
    }
    const over = isRunning && key !== undefined
      ? new Promise<void>((resolve) => this.#abandoned = resolve)
      : undefined;
    if (over !== undefined) this.#runner.parts.driver.sync();
    this.die(lineFailure("CONNECTION_DESTROYED", this.#phase));
    if (key === undefined || over === undefined) return;
    this.#parts.cancel({ key, line: this.#parts.socket, over });
  }

  setRef(keepsAlive: boolean): void {
    this.#parts.socket[keepsAlive ? "ref" : "unref"]();
  }

  close(): Promise<void> {
    this.onLost = undefined;
    const { socket } = this.#parts;
    if (this.#state !== "open" || this.#exchange !== undefined) {
      this.destroy();
      return Promise.resolve();
    }
    this.#state = "closing";
    return sayGoodbye(socket, TERMINATE);
  }

  /** @internal One frame of the server. */
  frame(bytes: Buffer, at: number, end: number): void {
    if (!this.#isAlive) {
      if (bytes[at] === FRAME.readyForQuery) this.#abandoned?.();
      return;
    }
    switch (bytes[at] ?? 0) {
      case FRAME.noticeResponse:
        return this.#asyncMessages.readNotice(readFields(bytes, at + 5, end), this.onNotice);
      case FRAME.parameterStatus:
        return this.#asyncMessages.readParameterStatus(bytes, at, end);
      case FRAME.notification:
        return this.#asyncMessages.readNotification(
          readNotification(bytes, at, end),
          this.onNotification,
        );
      case FRAME.errorResponse:
        return this.#refused(readFields(bytes, at + 5, end));
      default:
        // An answer nobody asked for: taken for the next statement's, it would be a wrong one.
        if (this.#exchange === undefined) return this.die(lineFailure("PROTOCOL", "connecting"));
        if (bytes[at] === FRAME.readyForQuery) this.transactionState = stateIn(bytes, at);
        else if (bytes[at] === FRAME.commandComplete && hasDeallocated(bytes, at, end)) {
          this.#runner.deallocated();
        }
        this.#exchange.frame(bytes, at, end);
    }
  }

  /** @internal All whole frames that came together. */
  batch(bytes: Buffer): void {
    if (this.#isAlive) this.#exchange?.batch(bytes);
  }

  /** @internal */
  garbled(): void {
    this.die(lineFailure("PROTOCOL", this.#phase));
  }

  /** @internal */
  take(exchange: Exchange): void {
    if (this.#exchange === undefined) this.#exchange = exchange;
    else this.#followers.push(exchange);
  }

  /** @internal */
  finish(): ServerWarning | undefined {
    const warning = this.#asyncMessages.takeWarning();
    this.#exchange = this.#followers.shift();
    if (this.#exchange === undefined) this.#writes.settle();
    return warning;
  }

  /** @internal */
  takeWarning(): ServerWarning | undefined {
    return this.#asyncMessages.takeWarning();
  }

  /** @internal The only end there is, whoever saw it first. */
  die(failure: Failure): void {
    if (!this.#isAlive) return this.#abandoned?.();
    const wasIdle = this.#exchange === undefined && this.#state === "open";
    const exchange = this.#exchange;
    const followers = this.#followers.splice(0);
    // A server that reports the end of its session has reported all that it ran before.
    const haveNotRun = this.#writes.isPending || isSessionEnd(failure);
    this.finish();
    // Whoever else ended it may have put another database in its place.
    const isOurs = this.#state === "closing" || failure.code === "CONNECTION_DESTROYED";
    if (!isOurs) this.#parts.ownTypes.forget();
    this.#state = "dead";
    this.endedBy = failure;
    this.#handshake.fail(failure);
    if (this.#abandoned === undefined) this.#parts.socket.destroy();
    exchange?.reject(failure);
    for (const { reject } of followers) {
      reject(
        haveNotRun
          ? notRun("broken")
          : lineFailure(failure.code ?? "CONNECTION_CLOSED", "sent", failure.message),
      );
    }
    if (wasIdle) this.onLost?.();
  }

  get #takesPipelined(): boolean {
    if (this.#state !== "open" || !this.pipelines || this.inTransaction) return false;
    return this.#exchange === undefined || this.#writes.isPending;
  }

  get #isAlive(): boolean {
    return this.#state !== "dead";
  }

  get #phase(): "connecting" | "sent" | "answering" {
    return this.#state === "login" ? "connecting" : this.#exchange?.phase ?? "connecting";
  }

  #start(text: string, params: readonly unknown[], options: RunOptions, settle: Settle): void {
    const problem = this.#refusal(text, params);
    if (problem !== undefined) return settle.reject(problem);
    const { protocol, readOnly, mayBeOld } = options;
    if (readOnly === true) {
      const copy = runReadOnlyCopy(this, this.#runner, { text, params }, options);
      return void copy.then(settle.resolve, settle.reject);
    }
    if (protocol === undefined) return this.#runner.run(text, params, options, settle);
    if (!this.#runner.admit(text, params, settle)) return;
    const mustBeFresh = this.#parts.target.hyperdrive?.cached === true && mayBeOld !== true;
    const sent = new NativeStatement(mustBeFresh ? uncacheable(text) : text, params);
    this.#sendNative(sent, protocol, settle, false);
  }

  #sendNative(
    sent: NativeStatement,
    protocol: "simple" | "unnamed",
    settle: Settle,
    moreFollow: boolean,
  ): void {
    sent.encodeInto(this.#writes, protocol);
    this.take(new PreparedRun(this, this.#noMemory, sent, settle));
    this.#writes.send(moreFollow);
  }

  /** Why it cannot be sent now, or never. */
  #refusal(text: string, params: readonly unknown[]): Failure | undefined {
    // During the login only `ConnectOptions.sendEarly` has the connection.
    if (this.#state !== "open" && this.#state !== "login") return afterwards(this.endedBy);
    if (this.#exchange !== undefined) {
      const message = "A connection runs one statement at a time";
      return clientFailure(message, "BUSY", "connecting", "usable");
    }
    return textProblem(text) ?? parameterProblem(params);
  }

  #refused(fields: ServerFields): void {
    const isLogin = this.#state === "login";
    const isAnswer = !isLogin ||
      (this.#asyncMessages.key !== undefined && UNTOLD.has(fields.code ?? ""));
    if (!isAnswer || isEnding(fields) || this.#exchange === undefined) {
      return this.die(serverFailure(fields, this.#phase));
    }
    if (this.#parts.target.hyperdrive !== undefined && isOfUnknownEnd(fields)) {
      return this.die(serverFailure({ ...fields, severity: "FATAL" }, this.#phase));
    }
    this.#exchange.refused(fields);
  }
}
