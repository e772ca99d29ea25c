/**
 * The messages of `COPY … FROM STDIN` (PostgreSQL manual, "COPY Operations").
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { setImmediate } from "node:timers";
import type { Activity } from "../../src/streaming/activity.ts";
import type { CopyHandler, Pipeline } from "../postgres/connection/pipeline.ts";
import { malformed, MESSAGE } from "../postgres/protocol/backend.ts";
import type { ServerFields } from "../postgres/protocol/error-fields.ts";
import type { TypeMap } from "../postgres/types/type-map.ts";
import { isFake } from "../runtimes/fake-timers.ts";

/** The most data in one CopyData message (our choice). */
export const MAX_DATA_BYTES = 65_536;
/** The bytes of a message's type and length. */
export const HEADER_BYTES = 5;
const COPY_FAIL = 102; // f

/** What the sender of the data is told. */
export interface CopyInListener {
  /** The server waits for data. */
  ready(types: TypeMap): void;
  /** May change the server's error. */
  refused?(fields: ServerFields): ServerFields;
}

/** One COPY's. Data is gathered in one message, which is filled again when the socket has taken it. */
export class CopyIn implements CopyHandler {
  /** The server takes no more data. */
  isOver = false;
  readonly #activity: Activity;
  readonly #listener: CopyInListener;
  readonly #message: Buffer = Buffer.allocUnsafe(HEADER_BYTES + MAX_DATA_BYTES);
  #size = HEADER_BYTES;
  #socket: Socket | undefined;
  #resume: (() => void) | undefined;

  constructor(activity: Activity, listener: CopyInListener) {
    this.#activity = activity;
    this.#listener = listener;
  }

  message({ parts: { socket, types } }: Pipeline, bytes: Buffer, at: number): void {
    if (bytes[at] !== MESSAGE.copyInResponse) throw malformed();
    this.#socket = socket;
    this.#activity.isUpload = true;
    if (this.#activity.isStopped) return this.fail();
    this.#activity.onStop.add(() => this.fail());
    this.#activity.awaitApplication();
    this.#listener.ready(types);
  }

  refused(fields: ServerFields): ServerFields {
    if (this.#socket === undefined) return fields;
    this.#finish();
    return this.#listener.refused?.(fields) ?? fields;
  }

  /** Takes data. If it returns a promise, that has to settle before more is given; it never rejects. */
  write(data: Uint8Array): Promise<void> | undefined {
    // The socket may still hold the message.
    if (this.isOver) return undefined;
    if (this.#size + data.length > this.#message.length) return this.#writeInParts(data);
    this.#message.set(data, this.#size);
    this.#size += data.length;
    return undefined;
  }

  /** Ends the data. */
  done(): void {
    if (this.isOver) return;
    this.#finish();
    this.#socket?.write(Buffer.concat([this.#take(), messageOf(MESSAGE.copyDone)]));
  }

  /** Has the server undo the COPY. Also needed after its connection was given up: a server that waits for data heeds no cancel. */
  fail(reason = "the client gave it up"): void {
    if (this.isOver || this.#socket === undefined) return;
    this.#finish();
    const body = Buffer.from(`${reason.replaceAll("\0", "")}\0`);
    if (!this.#socket.destroyed) this.#socket.write(messageOf(COPY_FAIL, body));
  }

  #finish(): void {
    this.isOver = true;
    this.#activity.awaitServer();
    this.#resume?.();
  }

  async #writeInParts(data: Uint8Array): Promise<void> {
    for (let at = 0; !this.isOver;) {
      const part = data.subarray(at, at += this.#message.length - this.#size);
      void this.write(part);
      if (at >= data.length) return this.#activity.awaitApplication();
      this.#activity.awaitServer();
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
        // With a source and a socket that never wait, the event loop would not come to timers, or to the server's error.
        this.#socket?.write(
          this.#take(),
          () => isFake(setImmediate) ? resolve() : setImmediate(resolve),
        );
      });
    }
  }

  #take(): Buffer {
    const message = this.#message.subarray(0, this.#size);
    this.#size = HEADER_BYTES;
    return withHeader(MESSAGE.copyData, message);
  }
}

/** A message of the protocol. */
export function messageOf(type: number, body: Uint8Array = new Uint8Array()): Buffer {
  return withHeader(type, Buffer.concat([new Uint8Array(HEADER_BYTES), body]));
}

function withHeader(type: number, message: Buffer): Buffer {
  message[0] = type;
  message.writeInt32BE(message.length - 1, 1);
  return message;
}
