/**
 * Rolls back the transaction of a closed or destroyed connection.
 *
 * @module
 */

import type { ConnectSlots } from "../../../src/ports/connect-slots.ts";
import { execute } from "./http-request.ts";
import type { PlanetscaleTarget } from "./options.ts";
import { pause } from "../../shared/web/wait.ts";
import { RequestSlot } from "../../shared/fetch/request-slot.ts";

/** The timeout for all attempts together. */
const TIMEOUT_MS = 1_000;
/**
 * The delays between attempts. Retries are needed because an aborted statement may still be running on the server,
 * which rejects the session's ROLLBACK until that statement ends.
 */
const PAUSES_MS: readonly number[] = [20, 60, 180, 500];

/**
 * Sends ROLLBACK, with retries, and resolves to the session's state after it. Never rejects: if all attempts fail, the
 * server's timeout ends the transaction.
 */
export async function rollBack(
  target: PlanetscaleTarget,
  session: unknown,
  slots: ConnectSlots | undefined,
): Promise<unknown> {
  const slot = new RequestSlot(slots);
  const request = { query: "rollback", session, isBackground: true };
  const timer = setTimeout(() => slot.destroy(), TIMEOUT_MS);
  try {
    for (const pauseMs of [...PAUSES_MS, undefined]) {
      const reply = await execute(target, slot, request);
      if (reply.error === undefined) return reply.session;
      if (pauseMs !== undefined) await pause(pauseMs);
    }
  } catch {
    // The request failed or timed out.
  } finally {
    clearTimeout(timer);
  }
  return undefined;
}
