/**
 * The failure of a connect that was taken, and then got no answer: the server is frozen, or wakes up.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { Outcome } from "../../../src/model/outcome.ts";

const SILENT: Outcome = { kind: "unavailable", scope: "endpoint", executed: "no", isThere: true };

/** Its code is that of every connect that takes too long. */
export function silentFailure(): Failure {
  return new Failure({
    origin: "network",
    phase: "connecting",
    code: "CONNECT_TIMEOUT",
    message: "The server took the connection, but was not ready in time",
    connection: "broken",
    judged: SILENT,
  });
}
