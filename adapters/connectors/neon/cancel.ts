/**
 * Cancels an abandoned statement by sending PostgreSQL's CancelRequest over a separate WebSocket.
 *
 * @module
 */

import type { ConnectSlots } from "../../../src/ports/connect-slots.ts";
import {
  type BackendKey,
  CANCEL_LIMIT_MS,
  cancelRequest,
} from "../../shared/postgres/protocol/cancel-request.ts";
import { ConnectDeadline } from "../../shared/postgres/connecting/connect-deadline.ts";
import type { WebSocketClass } from "./options.ts";
import { DriverWebSocket } from "./websocket.ts";

/** Sends a cancel request. Resolves when the server closes the WebSocket, and settles after `CANCEL_LIMIT_MS` at the latest. */
export async function sendCancel(
  WebSocketConstructor: WebSocketClass,
  url: string,
  key: BackendKey,
  slots: ConnectSlots | undefined,
): Promise<void> {
  const deadline = new ConnectDeadline({ timeoutMs: CANCEL_LIMIT_MS, slots });
  const slot = deadline.takeSlot("statement");
  try {
    if (slot?.queued) await deadline.race(slot.queued);
    await new Promise<void>((resolve) => {
      const done = (): void => resolve();
      const socket = new DriverWebSocket(WebSocketConstructor, url, {
        lost: done,
        protocolError: done,
      });
      deadline.onExpiry(() => {
        socket.close();
        done();
      });
      socket.addEventListener("open", () => socket.send(cancelRequest(key)));
    });
  } finally {
    slot?.release();
    deadline.stop();
  }
}
