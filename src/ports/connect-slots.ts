/**
 * Cloudflare lets a request or a Durable Object have six connects and fetches without an answer, and queues the rest. A
 * connector takes a slot for each of its own, so that a server that does not answer cannot fill all six.
 *
 * @module
 */

import { Failure, REQUEST_LIMIT } from "../model/failure.ts";

/**
 * @internal A TCP connect, which cannot be cancelled; or a fetch or WebSocket for a statement, for a health check, or for a
 * transaction that is open.
 */
export type SlotUse = "socket" | "statement" | "check" | "transaction";

/** @internal The place of one connect or fetch. */
export interface ConnectSlot {
  /** Resolves when it may begin, and never after `release` or `abandon`. `undefined`: it may begin at once. */
  readonly queued: Promise<void> | undefined;
  /** When it began, by the runtime's clock. */
  readonly since: number;
  /** Whether a TCP connect to its server has had no answer during all of its wait. That is evidence; the wait is none. */
  readonly isBehindSilence: boolean;
  /** It has been answered, has failed, or was not begun. A second call does nothing. */
  release(): void;
  /** Nobody waits for it any more, but the platform counts it until `release`. */
  abandon(): void;
}

/** @internal The slots of one request or Durable Object, for the connects to one endpoint. */
export interface ConnectSlots {
  /** @param address the server's, if other clients or endpoints may connect to it too */
  take(use: SlotUse, address?: string): ConnectSlot;
}

/** @internal The progress of the requests of a connection over HTTP, which may hold a statement back after `run`. */
export interface RequestProgress {
  /** Whether the running statement has not left: it waits for a slot, a login, credentials or a lookup. */
  readonly isUnsent: boolean;
  /** When the last wait for a slot ended. `Infinity`: it has not. `-Infinity`: there was none. */
  readonly slotAt: number;
}

/** @internal Gives the slots for each endpoint of a client. */
export type ConnectSlotsOf = (id: string, endpoints: { readonly size: number }) => ConnectSlots;

/** @internal The reason of a wait for a slot. */
export const SLOTS_TAKEN =
  "other connects and HTTP statements of this request take all that Cloudflare allows at once";

/** @internal A connect or a health check has not begun in time. That says nothing about the endpoint. */
export function noSlot(): Failure {
  const message = `Nothing was sent, because ${SLOTS_TAKEN}. Send less at once`;
  return new Failure({
    origin: "client",
    phase: "connecting",
    code: REQUEST_LIMIT,
    message,
    connection: "broken",
  });
}
