/**
 * Queues a connection's requests and reads all responses (PostgreSQL manual, "Pipelining"). Responses arrive in request
 * order, each ending in ReadyForQuery. After an error, the server skips the rest of that request.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { Failure, type FailurePhase } from "../../../../src/model/failure.ts";
import type { ServerWarning } from "../../../../src/model/result.ts";
import type { Sink } from "../../../../src/model/transfer.ts";
import type { Notification, TransactionState } from "../../../../src/ports/connector.ts";
import type { Target } from "../../../shared/postgres/config/options.ts";
import {
  malformed,
  readBackendKeyData,
  readCommandTag,
  readNotification,
  readParameterDescription,
  readParameterStatus,
  readReadyForQuery,
} from "../../../shared/postgres/protocol/backend.ts";
import * as MESSAGE from "../../../shared/postgres/protocol/message-types.ts";
import {
  isFatal,
  isUnsupportedOrForbidden,
  readFields,
  type ServerFields,
  syncWaitWarning,
} from "../../../shared/postgres/protocol/error-fields.ts";
import {
  connectionFailure,
  copyRefused,
  forwardedLoginFailure,
  hadNoSession,
  isSessionEnd,
  notRun,
  serverFailure,
  socketFailure,
  unreadable,
} from "../../../shared/postgres/protocol/failure.ts";
import { Framer, MAX_MESSAGE_BYTES } from "../../../shared/postgres/protocol/framer.ts";
import { hyperdriveFailure } from "../../../shared/postgres/protocol/hyperdrive-errors.ts";
import type { RowDecoders } from "../../../shared/postgres/types/row-decoder.ts";
import type { TypeMap } from "../../../shared/postgres/types/type-map.ts";
import type { AbandonedStatement } from "./cancel.ts";
import type { SessionStatus } from "./session-status.ts";
import { closeGracefully, freeChunk, setReading } from "./socket.ts";
import { INTERNAL_QUERY, type Step } from "./step.ts";
import { WorkerSocket } from "./worker-socket.ts";
import { WriteBuffer } from "./write-buffer.ts";
import { MAX_REPORT_BYTES } from "./limits.ts";

/**
 * The statements (steps) that are sent before one Sync, or one simple query: `steps[next .. end]`. The pipeline calls
 * exactly one of `skipped`, `ready` and `lost`.
 */
export interface Request {
  readonly steps: readonly Step[];
  readonly end: number;
  /**
   * The index of the step whose response is being read. It stays on the last step until ReadyForQuery, because the
   * commit may fail.
   */
  next: number;
  /** The next request in the queue. Set by the pipeline. */
  follower?: Request | undefined;
  /**
   * Whether the request shares the next request's Sync. A BEGIN and COMMIT after its statement then commit it in place
   * of a Sync (`statements/shared-sync.ts`).
   */
  sharesSync?: boolean;
  /** Whether the previous request ends in BEGIN and COMMIT instead of a Sync. */
  followsCommit?: boolean;
  /** Whether the Sync is sent only after all steps have succeeded. An error ends the connection (`held-session.ts`). */
  readonly defersSync?: boolean;
  /** Whether a cancel for another caller's request may hit this one, which is then sent again (`statement-watcher.ts`). */
  isBesideCancel?: boolean;
  /** Called if the server skipped this request, because an earlier one under the same Sync failed. */
  skipped?(): void;
  /**
   * Called when the response is complete. `error` is the server's error for the step at `next`, or a `Failure` if that
   * step's rows could not be decoded, or if Hyperdrive had no server for it.
   */
  ready(error: ServerFields | Failure | undefined): void;
  /** Called if the connection ends before the response is complete. */
  lost(failure: Failure): void;
}

/** Receives the events that belong to no request. */
export interface PipelineListener {
  notice(fields: ServerFields): void;
  notification(notification: Notification): void;
  /** The server has dropped the session's prepared statements. */
  deallocated(): void;
  /** The connection has ended. `wasIdle`: no request was in flight to receive the failure. */
  ended(wasIdle: boolean, isByClient: boolean): void;
}

/** Handles the messages of a COPY (`adapters/integrations/copy/`). */
export interface CopyHandler {
  message(pipeline: Pipeline, bytes: Buffer, at: number, end: number): void;
  /** Called when the server ends the COPY with an error. Returns the error to report. */
  refused(fields: ServerFields): ServerFields;
}

/** The dependencies of a pipeline. */
export interface PipelineParts {
  readonly target: Pick<Target, "address">;
  readonly socket: Socket;
  readonly status: SessionStatus;
  readonly decoders: RowDecoders;
  readonly types: TypeMap;
  readonly listener: PipelineListener;
  readonly isHyperdrive: boolean;
  /** Cancels the running statement over another socket, and then closes this socket. */
  readonly cancel: (abandoned: AbandonedStatement) => void;
}

/** The request queue and response reader of one connection. */
export class Pipeline {
  readonly writes: WriteBuffer;
  readonly status: SessionStatus;
  state: "startup" | "open" | "closing" | "ended" = "startup";
  /** The transaction status from the last ReadyForQuery. */
  transactionState: TransactionState = "idle";
  inTransaction = false;
  endedBy: Failure | undefined;
  /** Whether a request has been answered since the login. */
  hasServed = false;
  /** Whether the other side has ended the connection before anything of a further request was sent. */
  endedWhileIdle = false;
  /** The last request in the queue; `undefined` if the queue is empty. */
  last: Request | undefined;
  /** The number of chunks read from the socket. */
  received = 0;
  /** The number of savepoints that `statements/trial.ts` has set in this transaction. */
  trialSavepoints = 0;
  /**
   * Handles the body of each Authentication message, and returns whether the login was accepted. While it is set, query
   * responses are protocol errors.
   */
  authenticate: ((body: Buffer) => boolean) | undefined;
  readonly parts: PipelineParts;
  readonly #framer: Framer = new Framer(this.#handle.bind(this));
  /** The request and the step whose response is being read. */
  #request: Request | undefined;
  #step: Step | undefined;
  #isAnswering = false;
  /** Counts transactions: each request that is added outside a transaction begins a new one. */
  #transactions = 0;
  #isPaused = false;
  /** Whether a statement of this transaction has a `ResultLimit`. Its triggers may run as late as the COMMIT. */
  #isLimited = false;
  /** Whether the last response was an error and its ReadyForQuery. PGlite 0.4 then sends a second one, for the Sync. */
  #followsError = false;
  #error: ServerFields | Failure | undefined;
  #warning: ServerWarning | undefined;
  /** Set while a cancel is pending. Called when the cancelled request has ended on the server, or the socket closes. */
  #abandoned: (() => void) | undefined;
  /** The message that shows the end of the cancelled request. */
  #lastMessage: number = MESSAGE.READY_FOR_QUERY;

  constructor(parts: PipelineParts) {
    const { socket } = this.parts = parts;
    this.status = parts.status;
    this.writes = new WriteBuffer(socket);
    this.#framer.truncates = (type, size) =>
      this.state === "ended" ||
      (type === MESSAGE.DATA_ROW
        ? size > (this.#step?.options.limit?.maxRowBytes ?? Infinity)
        : this.#isLimited && size > MAX_REPORT_BYTES);
    const closed = (): void => this.end(connectionFailure("CONNECTION_CLOSED", this.#phase));
    socket.on("error", (error) => this.end(socketFailure(error, this.#phase)));
    socket.on("end", closed).on("close", closed);
    socket.on("data", this.#read.bind(this));
    if (socket instanceof WorkerSocket) socket.isIdle = () => !this.last;
  }

  /** The request whose response is being read. */
  get first(): Request | undefined {
    return this.#request;
  }

  /** The number of the transaction that the next request runs in, or begins. */
  get transaction(): number {
    return this.#transactions + (this.inTransaction ? 0 : 1);
  }

  /** Adds a request whose messages are in `writes`. */
  add(request: Request): void {
    this.#transactions = this.transaction;
    if (!this.last) this.#answerNext(request);
    else this.last.follower = request;
    this.last = request;
  }

  /** Copies a message's buffer for use after the handler returns, when the original is overwritten or freed. */
  retain(bytes: Buffer): Buffer {
    return this.#framer.retain(bytes);
  }

  /** Back pressure: the socket is not read until the sink is drained, or the request has ended. */
  pause(sink: Pick<Sink<never>, "drained">): void {
    if (!this.#request) return;
    // Needed even if already paused: part of an earlier `resume()` runs a tick later, and restarts reading.
    setReading(this.parts.socket, false);
    if (this.#isPaused) return;
    this.#isPaused = true;
    void sink.drained().then(() => this.#resume());
  }

  #resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    setReading(this.parts.socket, true);
  }

  /** Ends the connection at once, and cancels the running statement. */
  destroy(reason?: Failure): void {
    if (this.state === "ended") return;
    const { key } = this.status;
    const { socket: statementSocket, cancel } = this.parts;
    // The socket stays open for the cancel, so a write that it holds back counts as sent.
    if (statementSocket instanceof WorkerSocket) statementSocket.isHoldingBack = false;
    const failure = reason ?? connectionFailure("CONNECTION_DESTROYED", this.#phase);
    const isRunning = this.#request !== undefined && this.state === "open" &&
      this.writes.size === 0;
    if (!isRunning || !key) return this.end(failure);
    let synced = this.#request;
    while (synced?.sharesSync) synced = synced.follower;
    if (synced !== this.last) {
      // More requests are queued, so close the socket at once. The backend keeps running them until it fails to write a
      // response, and then exits.
      cancel({ key, statementSocket });
      return this.end(failure);
    }
    if (synced?.defersSync) this.#lastMessage = MESSAGE.ERROR_RESPONSE;
    const over = new Promise<void>((resolve) => this.#abandoned = resolve);
    this.end(failure);
    cancel({ key, statementSocket, over });
  }

  /** Closes an idle connection gracefully, and destroys a busy one. Never rejects. */
  close(): Promise<void> {
    if (this.state !== "open" || this.#request) {
      return Promise.resolve(this.destroy());
    }
    this.state = "closing";
    return closeGracefully(this.parts.socket, this.writes.terminate().take());
  }

  /** Ends the connection and fails all queued requests. Every kind of close ends up here; the first failure is kept. */
  end(failure: Failure): void {
    if (this.state === "ended") return this.#abandoned?.();
    const { state } = this;
    const request = this.#request;
    // The requests after the current one have not run if they are still in the write buffer. Nor have they if
    // PostgreSQL itself ended the session, because their results would have arrived before its FATAL error; or
    // if a pooler had no session for them.
    const haveNotRun = this.writes.size > 0 || isSessionEnd(failure) || hadNoSession(failure);
    const isByClient = state === "closing" || failure.code === "CONNECTION_DESTROYED";
    this.endedWhileIdle = this.hasServed && !isByClient && this.#phase === "connecting";
    this.state = "ended";
    this.endedBy = failure;
    this.#answerNext(undefined);
    if (!this.#abandoned) this.parts.socket.destroy();
    request?.lost(failure);
    for (let follower = request?.follower; follower !== undefined; follower = follower.follower) {
      const unknown = connectionFailure(
        failure.code ?? "CONNECTION_CLOSED",
        "sent",
        failure.message,
      );
      follower.lost(state === "startup" ? failure : haveNotRun ? notRun("broken") : unknown);
    }
    this.parts.listener.ended(!request && state === "open", isByClient);
  }

  get #copy(): CopyHandler | undefined {
    const transfer = this.#step?.options.transfer;
    return transfer?.kind === "copy" ? transfer.handler as CopyHandler : undefined;
  }

  get #phase(): FailurePhase {
    const { socket } = this.parts;
    if (socket instanceof WorkerSocket && socket.isHoldingBack) return "connecting";
    if (this.state === "startup" || !this.#request) return "connecting";
    return this.#isAnswering || this.#step?.hasAnswered ? "answering" : "sent";
  }

  #read(chunk: Buffer, size?: number): void {
    this.received++;
    try {
      this.#framer.push(chunk, size);
      freeChunk(chunk);
    } catch (error) {
      const isOfLogin = error instanceof Failure && error.phase === "connecting";
      this.end(isOfLogin ? error : connectionFailure("PROTOCOL", this.#phase));
      // The rest of the stream can no longer be split into messages.
      this.parts.socket.destroy();
    }
  }

  #handle(bytes: Buffer, at: number, end: number): void {
    const type = bytes[at] ?? 0;
    // The most frequent message first.
    if (type === MESSAGE.DATA_ROW && this.#step && !this.authenticate) {
      return this.#row(this.#step, bytes, at, end);
    }
    const copy = type === MESSAGE.COPY_DATA || type === MESSAGE.COPY_DONE ? this.#copy : undefined;
    if (copy) return copy.message(this, bytes, at, end);
    if (this.state === "ended") {
      return type === this.#lastMessage ? this.#abandoned?.() : undefined;
    }
    if (type === MESSAGE.ERROR_RESPONSE) return this.#handleError(readFields(bytes, at + 5, end));
    if (type === MESSAGE.NOTICE_RESPONSE) return this.#handleNotice(readFields(bytes, at + 5, end));
    if (this.authenticate) {
      if (type !== MESSAGE.AUTHENTICATION) throw malformed();
      if (!this.authenticate(bytes.subarray(at + 5, end))) return;
      this.authenticate = undefined;
      this.#framer.maxBytes = MAX_MESSAGE_BYTES;
      return;
    }
    switch (type) {
      case MESSAGE.READY_FOR_QUERY:
        return this.#synced(readReadyForQuery(bytes, at, end));
      case MESSAGE.PARAMETER_STATUS:
        return this.status.set(...readParameterStatus(bytes, at, end));
      case MESSAGE.NOTIFICATION_RESPONSE:
        return this.parts.listener.notification(readNotification(bytes, at, end));
      case MESSAGE.BACKEND_KEY_DATA:
        if (this.state !== "startup") throw malformed();
        // The effect of a cancel request on Hyperdrive is undocumented, so its key is not kept.
        if (!this.parts.isHyperdrive) this.status.key = readBackendKeyData(bytes, at, end);
        return;
      default:
        // An unsolicited response would be mistaken for that of the next statement.
        if (!this.#step) throw malformed();
        return this.#answer(this.#step, bytes, at, end);
    }
  }

  #answer(step: Step, bytes: Buffer, at: number, end: number): void {
    this.#followsError = false;
    switch (bytes[at] ?? 0) {
      case MESSAGE.BIND_COMPLETE:
        step.isBound = true;
        return;
      case MESSAGE.COMMAND_COMPLETE: {
        const tag = readCommandTag(bytes, at, end);
        if (tag === "DEALLOCATE ALL" || tag === "DISCARD ALL") this.parts.listener.deallocated();
        return this.#complete(step, tag);
      }
      case MESSAGE.EMPTY_QUERY_RESPONSE:
      case MESSAGE.PORTAL_SUSPENDED:
        return this.#complete(step, "");
      case MESSAGE.PARSE_COMPLETE:
        return;
      case MESSAGE.CLOSE_COMPLETE:
        step.followsClose ||= !step.isBound && !step.result;
        return;
      case MESSAGE.PARAMETER_DESCRIPTION:
        if (step.plan?.statement) step.types = readParameterDescription(bytes, at, end);
        return;
      case MESSAGE.NO_DATA:
        return step.describe(this.parts.decoders.none);
      case MESSAGE.ROW_DESCRIPTION:
        try {
          step.describe(this.parts.decoders.read(bytes, at, end));
        } catch (error) {
          this.end(unreadable(error, "broken"));
        }
        return;
      case MESSAGE.COPY_IN_RESPONSE:
      case MESSAGE.COPY_OUT_RESPONSE:
        if (this.#copy) return this.#copy.message(this, bytes, at, end);
        return this.end(copyRefused(bytes[at] === MESSAGE.COPY_IN_RESPONSE ? "from" : "to"));
      case MESSAGE.COPY_BOTH_RESPONSE:
        return this.end(copyRefused("to"));
      default:
        throw malformed();
    }
  }

  #row(step: Step, bytes: Buffer, at: number, end: number): void {
    if (this.#error) return;
    if (step.commandsAhead > 0) {
      // The row's only value starts after the header, the column count and the value's length.
      if (step.asksFloatDigits) {
        this.status.extraFloatDigits = Number(bytes.toString("latin1", at + 11, end));
      }
      return;
    }
    try {
      step.addRow(bytes, at, end);
    } catch (error) {
      // If other callers' statements are queued, keep the connection and skip the rest of this result.
      const failure = unreadable(error, this.#request !== this.last ? "usable" : "broken");
      if (failure.passOn !== undefined) return this.destroy(failure);
      if (failure.connection === "broken") return this.end(failure);
      this.#error = failure;
    }
  }

  #complete(step: Step, tag: string): void {
    // A server skips everything after an error, so a proxy has run this statement elsewhere. Its outcome is unknown.
    // The login's pipeline test expects such a proxy.
    if (this.#error && !(this.#error instanceof Failure) && this.state !== "startup") {
      throw malformed();
    }
    if (step.commandsAhead > 0) {
      step.commandsAhead--;
      step.isBound = false;
      return;
    }
    const request = this.#request;
    this.#isAnswering = true;
    if (step.isAtFirstRow) return void (step.isAtFirstRow = false);
    if (request?.sharesSync) {
      if (tag === "BEGIN") return;
      if (tag === "COMMIT") return this.#ready("idle");
    }
    if (this.#error || !request) return;
    if (step.result && !step.isSimple) throw malformed();
    step.complete(tag, this.#warning);
    if (step.hasDeferred || step.format) step.noteZone(this.parts.types);
    this.#warning = undefined;
    if (request.next + 1 < request.end) this.#setStep(request.steps[++request.next]);
    else if (request.defersSync) this.writes.sync().flush();
  }

  #synced(state: TransactionState): void {
    const isRepeated = this.#followsError && !this.#error;
    this.#followsError = this.#error !== undefined;
    if (isRepeated) return;
    let request = this.#request;
    const skips = request?.sharesSync === true;
    if (skips && !this.#error) throw malformed();
    this.#ready(state);
    while (request?.sharesSync) {
      request = this.#request;
      this.#answerNext(request?.follower);
      request?.skipped?.();
    }
    // A cancel hit between the BEGIN and COMMIT that replace a Sync, and left a failed transaction open.
    if (skips && this.inTransaction) this.destroy();
  }

  #ready(state: TransactionState): void {
    const request = this.#request;
    const error = this.#error;
    const result = this.#step?.result;
    if (!request || (!error && this.#step?.isComplete === false)) {
      throw malformed();
    }
    // An implicit commit follows the last CommandComplete, so its warning is not in the result yet.
    if (result) result.warning ??= this.#warning;
    this.hasServed = this.state === "open";
    this.transactionState = state;
    this.inTransaction = state !== "idle";
    this.#isLimited &&= this.inTransaction;
    if (!this.inTransaction) this.trialSavepoints = 0;
    this.#answerNext(request.follower);
    request.follower = undefined;
    request.ready(error);
  }

  #answerNext(request: Request | undefined): void {
    this.#request = request;
    if (this.#isPaused) this.#resume();
    this.#isAnswering = false;
    this.#error = this.#warning = this.status.unreportedZone = undefined;
    this.#setStep(request?.steps[request.next]);
    if (request) return;
    this.last = undefined;
    this.writes.settle();
  }

  #setStep(step: Step | undefined): void {
    this.#step = step;
    this.#isLimited ||= step?.options.limit !== undefined;
    if (step?.ownZone) this.status.unreportedZone = step.ownZone;
    // The server reports a new DateStyle or TimeZone only at a Sync. Under a shared Sync an earlier request may have
    // changed them, so a reported ISO style is not trusted: a non-ISO date could only come from such a change.
    this.status.isOutputChanging = step?.outputChange === "style" ||
      step?.outputChange === "zone" || (this.#request?.followsCommit === true && this.status.isIso);
  }

  #handleNotice(fields: ServerFields): void {
    // "There is no transaction in progress", for a ROLLBACK of the driver's own.
    if (fields.code === "25P01" && this.#step?.options === INTERNAL_QUERY) return;
    this.#warning = syncWaitWarning(fields) ?? this.#warning;
    this.parts.listener.notice(fields);
  }

  #handleError(received: ServerFields): void {
    const fields = this.#copy?.refused(received) ?? received;
    // During the login, an error is a connection failure, unless it evidently responds to a login query.
    const isAnswer = this.state !== "startup" || this.#request?.steps[0]?.result !== undefined ||
      (this.status.key !== undefined && isUnsupportedOrForbidden(fields.code));
    const failure = this.#proxyFailure(fields);
    const endsSession = !isAnswer || isFatal(fields) || failure?.connection === "broken";
    if (endsSession || !this.#step || this.#request?.defersSync) {
      return this.end(failure ?? serverFailure(fields, this.#phase));
    }
    this.#isAnswering = true;
    this.#error = failure ?? fields;
    this.#step.decodeRest();
  }

  /** A proxy logs in to its server when a statement needs that. `undefined`: the error is the server's answer. */
  #proxyFailure(fields: ServerFields): Failure | undefined {
    const hasServer = this.inTransaction || this.#phase === "answering";
    if (this.parts.isHyperdrive) {
      return hyperdriveFailure(serverFailure(fields, this.#phase), hasServer);
    }
    return this.status.isPooled && !hasServer ? forwardedLoginFailure(fields) : undefined;
  }
}
