/**
 * libpq's `require_auth`: the methods by which a server may ask for a login (PostgreSQL manual, "Parameter Key Words").
 *
 * @module
 */

import type { Refuse } from "./tls.ts";

const METHODS = ["password", "md5", "gss", "sspi", "scram-sha-256", "oauth", "none"];

/** Returns the allowed methods. The list names either those, or with `!` all that are forbidden. */
export function readRequireAuth(list: string, refuse: Refuse): readonly string[] {
  const words = list.split(",").map((word) => word.trim());
  const isNegated = words.every((word) => word.startsWith("!"));
  const named = isNegated ? words.map((word) => word.slice(1)) : words;
  if (!named.every((name) => METHODS.includes(name))) {
    const allowed = `a list of ${METHODS.join(", ")}, or one with a ! before each`;
    refuse("require_auth", "an unknown value", allowed);
  }
  return METHODS.filter((name) => named.includes(name) !== isNegated);
}
