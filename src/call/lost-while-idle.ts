/**
 * A connection of a request may have ended during a short pause without the pool's knowledge (`Connection.deferIdleWatch`).
 * The call that finds this out has sent nothing. It goes on as if the pool had dropped the connection in time, so neither
 * an attempt nor a failure counts. Each such connection has served a statement before, which bounds the repetition.
 *
 * @module
 */

import { reportOvertaken } from "../health/record-attempt.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { Failure } from "../model/failure.ts";
import { redact } from "../outcomes/redact.ts";
import { LocalFailure } from "./local-failure.ts";
import type { Operation } from "./state.ts";

/** A transaction that has begun fails with it, as with any connection that has ended between two statements. */
export class LostWhileIdle extends LocalFailure {
  constructor(endedBy: Failure | undefined) {
    const why = endedBy ? `: ${redact(endedBy)}` : "";
    const outcome = { kind: "disconnected", scope: "client", executed: "no" } as const;
    super(outcome, `The connection had ended${why}`, endedBy);
  }
}

/** Whether the attempt has ended that way. The call then selects again. */
export function skipsLostConnection(
  endpoint: HealthEndpoint,
  operation: Operation,
  thrown: unknown,
): boolean {
  if (!(thrown instanceof LostWhileIdle)) return false;
  operation.attempts--;
  reportOvertaken(operation.scope.client, endpoint, operation.circuitRound);
  return true;
}
