/**
 * Cancels an abandoned statement by sending PostgreSQL's CancelRequest over a separate WebSocket.
 *
 * @module
 */

import {
  type BackendKey,
  CANCEL_LIMIT_MS,
  cancelRequest,
} from "../../shared/postgres/protocol/cancel-request.ts";
import type { WebSocketClass } from "./options.ts";
import { DriverWebSocket } from "./websocket.ts";

/** Sends a cancel request. Resolves when the server closes the WebSocket, or after `CANCEL_LIMIT_MS`. */
export function sendCancel(
  WebSocketConstructor: WebSocketClass,
  url: string,
  key: BackendKey,
): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      resolve();
    };
    const socket = new DriverWebSocket(WebSocketConstructor, url, {
      lost: done,
      protocolError: done,
    });
    const timer = setTimeout(() => {
      socket.close();
      resolve();
    }, CANCEL_LIMIT_MS);
    socket.addEventListener("open", () => socket.send(cancelRequest(key)));
  });
}
