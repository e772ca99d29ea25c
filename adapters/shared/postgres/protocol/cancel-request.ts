/**
 * The CancelRequest message and its limits, for all connectors. A busy backend does not notice a closed socket, so an
 * abandoned statement has to be cancelled over a second connection.
 *
 * @module
 */

import type { ConnectOptions } from "../../../../src/ports/connector.ts";
import { quietly } from "../../../../src/model/quietly.ts";
import { MAX_UNDER_WAY } from "./limits.ts";

/** The timeout of a cancel. It is short, because cancelling is best effort and the server may be unresponsive. */
export const CANCEL_LIMIT_MS = 1000;

/** The key from the login that authorizes a cancel (PostgreSQL manual, "BackendKeyData"). */
export interface BackendKey {
  readonly pid: number;
  readonly secret: number;
}

/** Limits the concurrent cancels to one endpoint. */
export class Cancels {
  /**
   * The start time of each pending cancel. Entries expire, because a cancel never settles if its Worker request ends
   * first.
   */
  #underWay: number[] = [];

  /**
   * Starts a cancel in the background, and never throws. Returns `false`, sending nothing, if too many are pending.
   * Without `waitUntil`, the end of a Worker's request aborts the cancel.
   */
  begin(send: () => Promise<void>, waitUntil: ConnectOptions["waitUntil"]): boolean {
    const now = performance.now();
    this.#underWay = this.#underWay.filter((begun) => now - begun < CANCEL_LIMIT_MS);
    if (this.#underWay.length >= MAX_UNDER_WAY) return false;
    this.#underWay.push(now);
    const work = send().catch(() => {}).finally(() => {
      const index = this.#underWay.indexOf(now);
      if (index >= 0) this.#underWay.splice(index, 1);
    });
    // The Worker's request has already ended. The cancel may still arrive.
    quietly(() => waitUntil?.(work));
    return true;
  }
}

/** Encodes a CancelRequest: the length 16, the request code 80877102, and the key (PostgreSQL manual). */
export function cancelRequest({ pid, secret }: BackendKey): Uint8Array<ArrayBuffer> {
  const view = new DataView(new ArrayBuffer(16));
  [16, 80877102, pid, secret].forEach((word, i) => view.setUint32(4 * i, word));
  return new Uint8Array(view.buffer);
}
