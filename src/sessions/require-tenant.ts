/**
 * The rules of `requireTenant`: which calls are refused for lack of a tenant, and which sessions need the option.
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import type { SessionIdentity } from "./session-context.ts";
import type { BookmarkSettings } from "./state.ts";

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

export function isRoleSetting(name: string): boolean {
  return name === "role" || name === "session_authorization";
}

/**
 * Throws a `UsageError` if a current session with settings of these names needs `requireTenant`, and the client lacks it.
 *
 * A call that has lost its role runs as the login, and a table's owner bypasses row-level security. One that has lost
 * only a setting matches no policy, so that needs no option.
 */
export function checkRole(
  { requiredSettings }: Pick<BookmarkSettings, "requiredSettings">,
  names: readonly string[],
): void {
  const name = names.find(isRoleSetting);
  if (name === undefined || requiredSettings !== undefined) return;
  throw new UsageError(
    `A session with a ${name} needs a client with requireTenant, because a call that loses the session, as in an ` +
      `abort listener, would have the rights of the login role. Give the client the option requireTenant: "${name}", ` +
      "or requireTenant: [] to allow calls outside a session",
  );
}
