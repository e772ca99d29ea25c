/**
 * Keeps a request's session while the server reads the body of its response.
 *
 * @module
 */

import { hasIdentity } from "../../../src/dispatch/current-session.ts";
import type { Session } from "../../../src/session.ts";
import { type InSession, readIn } from "../../../src/sessions/lazy-result.ts";
import { isStreamed, streamIn } from "../../shared/runtimes/body-context.ts";
import { isBun } from "../../shared/runtimes/bun-response.ts";

/** As {@link readIn}, but a streamed `Response` gets a new body: a runtime's own server calls none of a stream's methods. */
export function withBodyIn<T>(run: InSession, response: T, session: Session): T | Response {
  if (!(response instanceof Response)) return readIn(run, response);
  // Only Bun tells for certain that a body runs no code, and a tenant must not depend on less.
  const mustReplace = isStreamed(response) || (!isBun() && hasIdentity(session["~defaults"]));
  if (!mustReplace) return isBun() ? response : readIn(run, response);
  const { body } = response;
  return body?.locked === false ? new Response(streamIn(run, body), response) : response;
}
