/**
 * The WebSocket wrapper that is passed to Neon's driver.
 *
 * The wrapper hides `close` and `error` events from the driver, which handles them badly: it passes on an `ErrorEvent`
 * in place of an error, or throws in a listener, which crashes a Node process. A {@link WebSocketListener} receives
 * these events instead.
 *
 * @module
 */

import { networkCodeOf } from "../../shared/fetch/no-response.ts";
import { type NodeSocket, watchConnectErrors, watchForSocket } from "./node-socket.ts";
import type { WebSocketClass, WebSocketLike } from "./options.ts";

/** Receives the failures of a {@link DriverWebSocket}. */
export interface WebSocketListener {
  /** Called when the WebSocket closes or fails, with the system error code and the error event if available. */
  readonly lost: (code: string | undefined, event?: object) => void;
  /** Called when one of the driver's listeners throws, as it does for a message that it cannot parse. */
  readonly protocolError: () => void;
}

/** An event listener of the driver. */
type DriverEventListener = (event: { readonly data?: unknown }) => void;

/** Wraps one WebSocket in the interface that the driver expects. */
export class DriverWebSocket {
  binaryType = "arraybuffer";
  readonly #socket: WebSocketLike;
  readonly #listener: WebSocketListener;
  /** Stops watching, and returns the error of Node's connect. */
  readonly #connectErrors: () => unknown;
  #onMessage: DriverEventListener | undefined;
  #onClosed: (() => void) | undefined;
  #isClosed = false;
  #nodeSocket: NodeSocket | undefined;

  /** Opens the WebSocket. Throws if the WebSocket constructor throws. */
  constructor(WebSocketConstructor: WebSocketClass, url: string, listener: WebSocketListener) {
    this.#listener = listener;
    this.#socket = new WebSocketConstructor(url);
    this.#socket.binaryType = "arraybuffer";
    this.#socket.addEventListener("message", (event) => {
      this.#guard(() => this.#onMessage?.({ data: "data" in event ? event.data : undefined }));
    });
    this.#connectErrors = watchConnectErrors(url);
    this.#socket.addEventListener("open", () => this.#connectErrors());
    this.#socket.addEventListener("error", (event) => {
      this.#lost(codeOf(event) ?? networkCodeOf(this.#connectErrors()), event);
    });
    this.#socket.addEventListener("close", () => this.#lost(undefined));
  }

  /** Registers a listener for `open` or `message`. Listeners for other events are ignored. */
  addEventListener(type: string, listener: DriverEventListener): void {
    if (type === "message") this.#onMessage = listener;
    if (type !== "open") return;
    this.#socket.addEventListener("open", () => this.#guard(() => listener({})));
  }

  /** Looks for the socket that `setRef` needs, until the returned function is called. */
  findNodeSocket(): () => void {
    const stop = watchForSocket(this.#socket);
    return () => void (this.#nodeSocket = stop());
  }

  get canUnref(): boolean {
    return this.#nodeSocket !== undefined;
  }

  setRef(keepsAlive: boolean): void {
    this.#nodeSocket?.[keepsAlive ? "ref" : "unref"]();
  }

  send(bytes: Uint8Array<ArrayBuffer>): void {
    if (this.#isClosed) return;
    try {
      this.#socket.send(bytes);
    } catch {
      this.#lost(undefined);
    }
  }

  /** Closes the WebSocket without notifying any listener. */
  close(): void {
    this.#isClosed = true;
    this.#connectErrors();
    // A dead peer never completes the closing handshake.
    this.setRef(false);
    try {
      this.#socket.close();
    } catch {
      // The WebSocket never opened.
    }
  }

  /** Sends a last message and closes the WebSocket. Resolves when the peer has closed too. */
  sendAndClose(bytes: Uint8Array<ArrayBuffer>): Promise<void> {
    return new Promise((resolve) => {
      this.#onClosed = resolve;
      this.send(bytes);
      this.close();
    });
  }

  #guard(work: () => void): void {
    if (this.#isClosed) return;
    try {
      work();
    } catch {
      this.#listener.protocolError();
    }
  }

  #lost(code: string | undefined, event?: object): void {
    this.#onClosed?.();
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#listener.lost(code, event);
  }
}

/** The system's code for an error event. workerd reports a failed name lookup only as an internal error. */
function codeOf(event: object): string | undefined {
  const { error, message = "" } = event as { readonly error?: unknown; readonly message?: string };
  const status = /status code 101 .* received (\d{3})/.exec(message)?.[1];
  if (status !== undefined) return `HTTP_${status}`;
  return message.includes("internal error") ? "INTERNAL_ERROR" : networkCodeOf(error);
}
