/**
 * The logins that Neon's proxy refuses, over TCP, WebSocket and HTTP. It gives its own errors and those of the compute
 * the same code, so the message decides (neondatabase/neon, `proxy/src/{stream,control_plane/errors}.rs`).
 *
 * @module
 */

import { lazy } from "../model/lazy.ts";
import type { Outcome } from "../model/outcome.ts";
import { QUOTA_USED_UP } from "./lasting.ts";
import { FULL, MISCONFIGURED, NOT_READY, outcome, OVER_QUOTA, OVERLOADED } from "./outcome.ts";

/** The first match counts. */
const messages = lazy((): readonly (readonly [RegExp, Outcome])[] => [
  [/connections? attempts|acquire permit|rate limit|too many (requests|connections)/i, FULL],
  [/^sorry, too many clients|^remaining connection slots/i, FULL],
  [QUOTA_USED_UP, OVER_QUOTA],
  // Another compute may be suspended at any moment.
  [/limit of concurrently active endpoints/i, OVERLOADED],
  // Callers with another IP address may still be accepted.
  [
    /not allowed to connect to this endpoint|from a blocked network/i,
    outcome("misconfigured", "client", "no"),
  ],
  [
    /^authentication timed out|^disconnected due to inactivity/i,
    outcome("unavailable", "client", "no"),
  ],
  [/^(unsupported authentication|malformed password|unsupported channel binding)/i, MISCONFIGURED],
  [/^control plane request failed: endpoint (cannot be found|is disabled)/i, MISCONFIGURED],
  [/^control plane request failed|connect to (postgres in )?compute|^couldn't connect/i, NOT_READY],
  // The proxy's PostgreSQL client raises these errors only while it logs in to the compute.
  [
    /^error (connecting to server|performing TLS handshake)|^timeout waiting for server/i,
    NOT_READY,
  ],
  [/^the database system is/i, NOT_READY],
  // With a comma it is Supavisor's, which also says so while its database is down.
  [/^authentication (error(?!,)|protocol violation)/i, MISCONFIGURED],
  [/^password authentication failed|not allowed to connect/i, MISCONFIGURED],
  [/^(database|role) ".*" (does not exist|is not permitted to log in)/i, MISCONFIGURED],
  [/^connection is insecure|^inconsistent project name|^common name inferred/i, MISCONFIGURED],
  [/^malformed endpoint|endpoint (id )?is not specified/i, MISCONFIGURED],
  [/^the (requested )?(endpoint|project|branch)\b.*\b(not|disabled)\b/i, MISCONFIGURED],
]);

/** Judges a refused login by its message; `undefined`: it is none of Neon's. */
export function judgeNeonLogin(message: string): Outcome | undefined {
  return messages().find(([words]) => words.test(message))?.[1];
}
