/**
 * Keeps a request's session while the server reads the body of its response.
 *
 * @module
 */

import { type InSession, readIn } from "../../../src/sessions/lazy-result.ts";
import { streamIn } from "../../shared/runtimes/body-context.ts";
import { keepsContextOfBody } from "../../shared/runtimes/bun-response.ts";

/** As {@link readIn}, but a `Response` gets a new body: a runtime's own server calls none of a stream's methods. */
export function withBodyIn<T>(run: InSession, response: T): T | Response {
  if (!(response instanceof Response)) return readIn(run, response);
  if (keepsContextOfBody() || response.body?.locked !== false) return response;
  return new Response(streamIn(run, response.body), response);
}
