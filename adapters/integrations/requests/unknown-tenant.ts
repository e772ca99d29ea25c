/**
 * A request in a tenant's context may be that tenant's subrequest, or another visitor's request. If nothing tells which,
 * it may have neither the tenant's rights nor those of the login. So its calls fail, until it chooses a tenant itself.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import { tenantNames } from "../../../src/model/session-settings.ts";
import type { SessionIdentity } from "../../../src/sessions/session-context.ts";

/** The error for a call of such a request. `withheld` names the settings that it would have as a subrequest. */
export function unknownTenantRefusal(
  withheld: readonly string[],
  session: SessionIdentity,
): UsageError | undefined {
  if (session.withoutTenant === true || replaces(tenantNames(session), withheld)) return undefined;
  return new UsageError(
    "This request arose in a tenant's request, but could be another visitor's, so nothing was sent. " +
      "If it is a subrequest, delete its Host header and make it before the response. " +
      "Or give its wrapper the tenant's role and settings, or withoutTenant: true",
  );
}

/** Whether the settings stand for a tenant of their own, and are not merely meant to add to the withheld ones. */
function replaces(own: readonly string[], withheld: readonly string[]): boolean {
  // A role in place of the withheld one is a choice of its own, as that of a public route.
  if (own.includes("role")) return own.length > 1 || withheld.includes("role");
  return withheld.every((name) => own.includes(name));
}
