/**
 * What a new session inherits from the current one.
 *
 * @module
 */

import type { SessionClient, SessionOwner } from "../sessions/state.ts";
import type { SessionTerms } from "../options/call.ts";
import { readComment } from "../options/comment.ts";
import type { ReadSession } from "../options/session.ts";
import { type Capabilities, required } from "./capabilities.ts";

/** The `given` options, with the role, the settings, the comment and the request of the session `around` the new one. */
export function sessionTerms(
  has: Capabilities,
  given: ReadSession,
  around: SessionTerms | undefined,
): SessionTerms {
  const inherited = given.withoutTenant === true ? undefined : around?.settings;
  const hasOwn = "role" in given || "settings" in given;
  const settings = hasOwn
    ? required(has, "sessionSettings").readOptions(given, inherited)
    : inherited;
  // A session with settings of its own is meant for a tenant, as in a job that visits each of them.
  const withoutTenant = given.withoutTenant ?? (!hasOwn && around?.withoutTenant === true);
  const outermost = inherited ? around?.outermost : settings;
  const exemption = given.withoutTenant === true ? {} : around?.exemption;
  const comment = readComment(given.comment, around?.comment);
  return {
    ...given,
    settings,
    comment,
    outermost,
    exemption,
    withoutTenant,
    request: around?.request,
  };
}

/** A session with these terms, as the owner of its statements. */
export function sessionOwner(client: SessionClient, terms: SessionTerms): SessionOwner {
  const { settings, outermost, exemption, withoutTenant = false, request } = terms;
  return {
    client,
    settings,
    outermost,
    exemption,
    withoutTenant,
    request,
    connection: undefined,
    onRefused: undefined,
    transaction: undefined,
  };
}
