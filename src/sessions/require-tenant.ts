/**
 * Finds the sessions whose calls are refused for lack of a tenant.
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import type { SessionIdentity } from "./session-context.ts";

/** The error for a call of a request whose tenant is unknown. */
export function requestRefusal(session: SessionIdentity): Error | undefined {
  return session.request?.tenantRefusal?.(session);
}

/** The error for a call of a session that lacks one of the `required` settings. */
export function tenantRefusal(
  required: readonly string[],
  { settings, withoutTenant }: SessionIdentity,
): UsageError | undefined {
  if (withoutTenant === true) return undefined;
  // An empty text is what PostgreSQL returns for a setting that has ended.
  const lacking = required.find((one) =>
    settings?.entries.some(([name, value]) => name === one && value !== "") !== true
  );
  return lacking === undefined ? undefined : new UsageError(
    `This call has no "${lacking}", which requireTenant asks for, so nothing was sent. ` +
      "Make it in a session that has it, or in db.withSession(work, { withoutTenant: true })",
  );
}
