/**
 * Keeps a request's session while the server reads the body of its response.
 *
 * @module
 */

import { hasIdentity } from "../../../src/dispatch/current-session.ts";
import type { Session } from "../../../src/session.ts";
import { type InSession, readIn } from "../../../src/sessions/lazy-result.ts";
import { isStreamed, responseIn } from "../../shared/runtimes/body-context.ts";
import { isBun } from "../../shared/runtimes/bun-response.ts";

/** As {@link readIn}, but a streamed `Response` gets a new body: a runtime's own server calls none of a stream's methods. */
export function withBodyIn<T>(run: InSession, response: T, session: Session): T | Response {
  if (!(response instanceof Response)) return readIn(run, response);
  if (isStreamed(response)) return responseIn(run, response);
  if (isBun()) return response;
  // Elsewhere a byte stream that runs code may pass for a text, and a tenant must not depend on that.
  return hasIdentity(session["~defaults"]) ? responseIn(run, response) : readIn(run, response);
}
