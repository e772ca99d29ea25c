/**
 * That a caller's own function for credentials gave none. The server has no part in it.
 *
 * @module
 */

import { CREDENTIALS_FAILED, Failure } from "../../../src/model/failure.ts";

/** Of what was thrown, or of the connect's time being over. */
export function credentialsFailure(thrown: unknown): Failure {
  if (thrown instanceof Failure && thrown.code !== "CONNECT_TIMEOUT") return thrown;
  return new Failure({
    origin: "network",
    phase: "connecting",
    code: CREDENTIALS_FAILED,
    message: `There are no credentials for a new connection: ${reasonOf(thrown)}`,
    connection: "broken",
  });
}

function reasonOf(thrown: unknown): string {
  if (thrown instanceof Failure) return "the function for them did not answer in time";
  return thrown instanceof Error && thrown.message !== "" ? thrown.message : String(thrown);
}
