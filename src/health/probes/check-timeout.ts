/**
 * The timeout of one question of a health check. In a Worker it begins when the question has got its slot
 * (`ports/connect-slots.ts`): before that the endpoint has not been asked.
 *
 * @module
 */

import { type Bound, withTimeout } from "../../async/wait.ts";
import { noSlot } from "../../ports/connect-slots.ts";
import type { Connection } from "../../ports/connector.ts";

/** After so long a check gives up its wait for a slot, without a result: a statement's default timeout (our choice). */
const MAX_SLOT_WAIT_MS = 30_000;

/** As `withTimeout`, for a question on this connection. */
export function withCheckTimeout<T>(
  { requests }: Connection,
  work: Promise<T>,
  bound: Bound,
  failure: () => Error = () => new Error("late"),
): Promise<T> {
  if (requests === undefined) return withTimeout(work, bound, failure);
  const { clock } = bound, askedAt = clock.now();
  const within = (limitMs: number): Promise<T> => {
    let leftMs = 0;
    return withTimeout(work, { ...bound, limitMs }, (how) => {
      const now = clock.now(), { slotAt } = requests;
      if (slotAt === Infinity && now - askedAt >= MAX_SLOT_WAIT_MS) return noSlot();
      if (how === "late") leftMs = Math.min(slotAt, now) + bound.limitMs - now;
      return failure();
    }).catch((thrown: Error) => leftMs >= 1 ? within(leftMs) : Promise.reject(thrown));
  };
  return within(bound.limitMs);
}
