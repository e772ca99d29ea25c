/**
 * The messages of `COPY … FROM STDIN` (PostgreSQL manual, "COPY Operations").
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { setImmediate } from "node:timers";
import type { Activity } from "../../../src/streaming/activity.ts";
import type { CopyHandler, Pipeline } from "../../connectors/postgres/connection/pipeline.ts";
import { malformed } from "../../shared/postgres/protocol/backend.ts";
import * as MESSAGE from "../../shared/postgres/protocol/message-types.ts";
import type { ServerFields } from "../../shared/postgres/protocol/error-fields.ts";
import type { TypeMap } from "../../shared/postgres/types/type-map.ts";
import { isFake } from "../../shared/runtimes/fake-timers.ts";

/** The maximum payload of one CopyData message. Longer data is split. This is not a limit of the protocol. */
export const MAX_DATA_BYTES = 65_536;
/** The bytes of a message's type and length. */
export const HEADER_BYTES = 5;
const COPY_FAIL = 102; // f

/** Callbacks for the code that supplies the data. */
export interface CopyInListener {
  /** Called when the server is ready for data. */
  ready(types: TypeMap): void;
  /** Receives the server's error, and returns the error to report. */
  refused?(fields: ServerFields): ServerFields;
}

/** Sends the data of one COPY. A single CopyData buffer collects the data, and is reused after each socket write. */
export class CopyIn implements CopyHandler {
  /** Whether the COPY has ended, so that the server accepts no more data. */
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
    if (bytes[at] !== MESSAGE.COPY_IN_RESPONSE) throw malformed();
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

  /** Adds data. If a promise is returned, await it before the next write; it never rejects. */
  write(data: Uint8Array): Promise<void> | undefined {
    // Data that arrives after the COPY has ended is dropped, because the socket may still be sending the buffer.
    if (this.isOver) return undefined;
    if (this.#size + data.length > this.#message.length) return this.#writeInParts(data);
    this.#message.set(data, this.#size);
    this.#size += data.length;
    return undefined;
  }

  /** Sends the buffered data and CopyDone. */
  done(): void {
    if (this.isOver) return;
    this.#finish();
    this.#socket?.write(Buffer.concat([this.#take(), messageOf(MESSAGE.COPY_DONE)]));
  }

  /**
   * Sends CopyFail, which makes the server roll the COPY back. An aborted call needs this message too, because a server
   * that is waiting for COPY data ignores cancel requests.
   */
  fail(reason = "the client aborted"): void {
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
        // `setImmediate` yields to the event loop. Otherwise, if neither the source nor the socket ever blocks, timers
        // would not fire and an error from the server would not be read.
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
    return withHeader(MESSAGE.COPY_DATA, message);
  }
}

/** Encodes a protocol message: type, length and body. */
export function messageOf(type: number, body: Uint8Array = new Uint8Array()): Buffer {
  return withHeader(type, Buffer.concat([new Uint8Array(HEADER_BYTES), body]));
}

function withHeader(type: number, message: Buffer): Buffer {
  message[0] = type;
  message.writeInt32BE(message.length - 1, 1);
  return message;
}
