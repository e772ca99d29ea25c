/**
 * The conditions that a scripted endpoint can simulate, and their connect failures.
 *
 * @module
 */

import { Failure, type FailureFacts } from "../../../src/model/failure.ts";

/** How a scripted endpoint behaves. */
export type Condition =
  /** Responds normally. */
  | "up"
  /** Refuses new connections, like a host on which no server is listening. */
  | "refusing"
  /** Refuses every login with the failure in the connector's `loginRefusal`. Open connections keep working. */
  | "refusingLogins"
  /** Accepts connections and closes them at the first message, like a proxy that has lost its server. */
  | "hangingUp"
  /** Accepts connections and never responds, like a frozen server. */
  | "silent";

/** Creates the failure of a broken connection: by default a network error during a connect. */
export function connectFailure(code: string, facts?: Partial<FailureFacts>): Failure {
  return new Failure({
    origin: "network",
    phase: "connecting",
    code,
    message: `connect ${code}`,
    connection: "broken",
    ...facts,
  });
}

/** Creates the failure for a connection that was accepted but timed out without a response. */
export function silentFailure(): Failure {
  return connectFailure("CONNECT_TIMEOUT", {
    judged: { kind: "unavailable", scope: "endpoint", executed: "no", isThere: true },
  });
}

/** Creates the login error of a server that is starting up. This is the default `loginRefusal`. */
export function startingUp(): Failure {
  return loginFailure("57P03", "the database system is starting up");
}

/** Creates the login error of a server that has reached its connection limit. */
export function tooManyClients(): Failure {
  return loginFailure("53300", "sorry, too many clients already");
}

function loginFailure(code: string, message: string): Failure {
  return connectFailure(code, { origin: "server", message, report: { severity: "FATAL" } });
}
