/**
 * The messages of a login, from the startup message to the answer to the query that identifies the server. Until then
 * it is the socket's only reader, so a statement that is pipelined behind the login sees nothing but its own answer.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import type { Failure } from "../../../src/model/failure.ts";
import { isEnding, readFields, type ServerFields } from "../protocol/error-fields.ts";
import { lineFailure, serverFailure, socketFailure } from "../protocol/failure.ts";
import type { AsyncMessages } from "./async-messages.ts";
import type { Driver } from "./driver.ts";
import { FRAME } from "../protocol/frames.ts";
import type { Target } from "../config/options.ts";
import { readTexts } from "./statements/row-reader.ts";
import { encodeScript } from "./statements/script-run.ts";
import { Authentication, encodeStartup } from "../protocol/authentication.ts";
import { certificateHash } from "./channel-binding.ts";
import { UNTOLD } from "./login.ts";
import { isServerAuthenticated } from "./server-identity.ts";

/** No message of a login is that long: such a length is a part of another protocol's greeting. */
const MAX_MESSAGE_BYTES = 1_048_576;

/** What a handshake works with. */
export interface HandshakeParts {
  readonly target: Target;
  readonly socket: Socket;
  readonly driver: Pick<Driver, "account">;
  readonly asyncMessages: AsyncMessages;
}

/** Asks for a pipelined login: the query follows the last message of the authentication without a wait. */
export interface Pipelining {
  /** Called when that happens. */
  began(): void;
  /** May send a read behind the query, and says whether it did. */
  sendRead(): boolean;
}

/** The row that the query was answered with; `undefined`: the server does not understand or allow it. */
type Told = readonly (string | null)[] | undefined;

/** The handshake of one connection. */
export class Handshake {
  /** Whether a read was sent behind it. */
  hasRead = false;
  readonly #parts: HandshakeParts;
  readonly #next: (chunk: Buffer) => void;
  readonly #binding: Buffer | undefined;
  readonly #authentication: Authentication;
  #state: "starting" | "ready" | "done" | "released" = "starting";
  #unread: Buffer = Buffer.alloc(0);
  /** Until it is sent. */
  #query: string | undefined;
  #pipelining: Pipelining | undefined;
  #told: Told = [];
  #settle: { resolve(told: Told): void; reject(failure: Failure): void } | undefined;

  /** `next` reads the socket after `release`. */
  constructor(parts: HandshakeParts, next: (chunk: Buffer) => void) {
    this.#parts = parts;
    this.#next = next;
    this.#binding = parts.target.bindsChannel ? certificateHash(parts.socket) : undefined;
    this.#authentication = new Authentication(parts.driver.account, this.#binding);
  }

  /** Rejects with a `Failure` in phase `connecting`. */
  run(query: string, pipelining: Pipelining | undefined): Promise<Told> {
    const { socket, driver, target } = this.#parts;
    this.#query = query;
    this.#pipelining = pipelining;
    return new Promise((resolve, reject) => {
      this.#settle = { resolve, reject };
      socket.on("data", this.#read);
      socket.write(encodeStartup(driver.account, target.startup));
    });
  }

  /** Ends it, unless it is over. */
  fail(failure: Failure): void {
    if (this.#isRunning) this.#state = "done";
    this.#settle?.reject(failure);
  }

  /** Hands the socket to its next reader, with what has arrived behind the handshake. */
  release(): void {
    if (this.#state === "released") return;
    this.#state = "released";
    this.#parts.socket.on("data", this.#next).off("data", this.#read);
    const unread = this.#unread;
    this.#unread = Buffer.alloc(0);
    this.#pipelining = undefined;
    if (unread.length > 0) this.#next(unread);
  }

  get #isRunning(): boolean {
    return this.#state === "starting" || this.#state === "ready";
  }

  readonly #read = (chunk: Buffer): void => {
    this.#unread = Buffer.concat([this.#unread, chunk]);
    try {
      while (this.#isRunning && this.#unread.length >= 5) {
        const bytes = this.#unread;
        const end = 1 + bytes.readUInt32BE(1);
        if (end < 5 || end > MAX_MESSAGE_BYTES) throw lineFailure("PROTOCOL", "connecting");
        if (end > bytes.length) return;
        this.#unread = bytes.subarray(end);
        this.#handle(bytes.subarray(0, end));
      }
    } catch (error) {
      this.fail(socketFailure(error, "connecting"));
    }
  };

  #handle(message: Buffer): void {
    const { asyncMessages } = this.#parts;
    const [type = 0] = message;
    const end = message.length;
    if (type === FRAME.authentication) return this.#authenticate(message.subarray(5));
    if (type === FRAME.errorResponse) return this.#refused(readFields(message, 5, end));
    if (type === FRAME.noticeResponse) {
      return asyncMessages.readNotice(readFields(message, 5, end), undefined);
    }
    if (this.#authentication.step !== "accepted") throw lineFailure("PROTOCOL", "connecting");
    switch (type) {
      case FRAME.parameterStatus:
        return asyncMessages.readParameterStatus(message, 0, end);
      case FRAME.backendKey:
        return asyncMessages.readBackendKey(message, 0);
      case FRAME.readyForQuery:
        return this.#ready();
      case FRAME.dataRow:
        this.#told = readTexts(message.readUInt16BE(5), message, 7);
        return;
      default:
    }
  }

  #authenticate(body: Buffer): void {
    const reply = this.#authentication.reply(body);
    if (reply === undefined) return;
    const isLast = this.#authentication.step === "replied";
    if (isLast && this.#pipelining !== undefined) this.#sendQuery(reply);
    else this.#parts.socket.write(reply);
  }

  #ready(): void {
    if (this.#state === "starting") {
      this.#state = "ready";
      if (this.#query !== undefined) this.#sendQuery();
      return;
    }
    this.#state = "done";
    this.#settle?.resolve(this.#told);
  }

  #sendQuery(reply?: Buffer): void {
    const { socket, target } = this.#parts;
    // A second password is asked for, and the query was sent in its place.
    if (this.#query === undefined) throw lineFailure("PROTOCOL", "connecting");
    socket.cork();
    if (reply !== undefined) socket.write(reply);
    socket.write(encodeScript(this.#query));
    this.#query = undefined;
    this.#pipelining?.began();
    // The query holds no secret, but a read may, and SCRAM has not proved yet who the server is. A caller that asks for
    // channel binding does not rely on the certificate alone.
    const isTrusted = reply === undefined ||
      (this.#binding === undefined && isServerAuthenticated(target.address, socket));
    this.hasRead = isTrusted && this.#pipelining?.sendRead() === true;
    socket.uncork();
  }

  #refused(fields: ServerFields): void {
    const isAnswer = this.#state === "ready" && this.#parts.asyncMessages.key !== undefined &&
      UNTOLD.has(fields.code ?? "") && !isEnding(fields);
    if (!isAnswer) throw serverFailure(fields, "connecting");
    this.#told = undefined;
  }
}
