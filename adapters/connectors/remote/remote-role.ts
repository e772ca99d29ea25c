/**
 * Determines the role of an endpoint that is a remote HTTP API. The endpoint counts as a primary if the remote client
 * (the holdfast client behind that API) has a primary.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { RoleReport } from "../../../src/model/role-report.ts";
import { invalidResponse } from "../../shared/fetch/no-response.ts";

/**
 * How long the endpoint still counts as a primary after the remote client last reported having a primary. The period is
 * meant to outlast a failover.
 */
const FAILOVER_GRACE_MS = 60_000;

/**
 * Tracks the role of one remote endpoint. The endpoint stays a primary during a remote failover, because the remote
 * client holds writes for the new primary and the local client has nowhere else to send them.
 *
 * Role reports omit the generation (the timeline, by which competing primaries are ranked). If two endpoints lead to one
 * database, equal generations would keep the second from taking over when the first stops responding.
 */
export class RemoteRole {
  #hadPrimaryAt = Number.NEGATIVE_INFINITY;

  /** Derives the role from the response body of `GET /ready`. */
  report(json: unknown): RoleReport {
    if (typeof json !== "object" || json === null || !("primary" in json)) {
      throw invalidResponse("The response is not in holdfast's format");
    }
    if ("loginError" in json && "available" in json && json.available === 0) {
      throw loginFailure(String(json.loginError));
    }
    const now = performance.now();
    // Calls still go to an API whose primary refuses its logins, and get its error at once.
    if (json.primary === true || "loginError" in json) this.#hadPrimaryAt = now;
    return { role: now - this.#hadPrimaryAt < FAILOVER_GRACE_MS ? "primary" : "replica" };
  }

  /**
   * Derives the role when `GET /ready` failed. An error from the HTTP API itself, for example for a token without the
   * scope `stats`, shows that the API is up. The endpoint is then assumed to be a primary; if the remote client has no
   * primary, writes will fail. Rethrows the failure if the endpoint is unusable.
   */
  reportFromFailure(failure: Failure): RoleReport {
    if (failure.judged === undefined || failure.judged.scope === "endpoint") throw failure;
    return { role: "primary" };
  }
}

/** The remote client can log in nowhere, so this endpoint serves no call either. */
function loginFailure(code: string): Failure {
  return new Failure({
    origin: /^\d/.test(code) ? "server" : "network",
    phase: "connecting",
    code,
    message: `The HTTP API cannot log in to its database (${code}): its /stats has the reason`,
    connection: "usable",
  });
}
