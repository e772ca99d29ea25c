/**
 * The retry of a first statement that Vitess has refused for lack of room. It has run nowhere, or was rolled back with its
 * transaction, which held nothing else.
 *
 * @module
 */

import { wait } from "../async/wait.ts";
import type { InsideCall } from "../call/prepare-operation.ts";
import { withdraw } from "../call/rules/retry-budget.ts";
import { delayBefore } from "../call/rules/retry-delay.ts";
import { isLocalError } from "../model/error.ts";
import { lastingCause } from "../outcomes/lasting.ts";
import { commitsItself } from "../statement/implicit-commit.ts";
import type { ConnectionHolder } from "./connection-holder.ts";

/** The attempts of one transaction's first statement. */
export interface Retries {
  attempt: number;
  readonly maxAttempts: number;
  /** The last pause. */
  delayMs: number;
}

/** A statement that has ended, with its error if it has one. */
interface Ended {
  readonly call: InsideCall;
  readonly error: unknown;
  readonly leftMs: () => number;
}

/** The pause before the next attempt, which a signal or `close()` cuts short. `undefined`: none follows. */
export function pauseIfOverloaded(
  holder: ConnectionHolder,
  retries: Retries,
  { call, error, leftMs }: Ended,
): Promise<unknown> | undefined {
  if (!isLocalError(error) || error.kind !== "overloaded" || error.executed !== "no") {
    return undefined;
  }
  const { scope, client, terms } = holder, { attempt } = retries;
  const { clock, random } = client.runtime;
  const isFinal = attempt >= retries.maxAttempts || lastingCause(error) !== undefined ||
    commitsItself(client.dialect, call.text, holder.planOf(call).classification);
  if (isFinal) return undefined;
  const delayMs = Math.max(
    delayBefore(client.settings.execution.retry, attempt, retries.delayMs, random),
    error.retryAfterMs ?? 0,
  );
  if (delayMs >= leftMs() || !withdraw(client.budget, clock.now())) return undefined;
  retries.attempt++;
  retries.delayMs = delayMs;
  const { endpoint = "", kind } = error;
  client.bus.emit({ type: "retry", endpoint, kind, attempt, delayMs });
  return wait(scope, call.signal ?? terms.signal, delayMs);
}
