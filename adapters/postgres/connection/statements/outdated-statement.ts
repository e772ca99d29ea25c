/**
 * What a server's refusal says of what a connection remembered of the statement.
 *
 * @module
 */

import type { ServerFields } from "../../protocol/error-fields.ts";
import type { Doubt, SentStatement } from "./prepared-run.ts";

/**
 * Told of a text that the server has parsed before, they mean that a table, a type or a function is another one now, or
 * that the session does not know the statement:
 */
const OUTDATED: ReadonlySet<string> = new Set([
  // "cached plan must not change result type"
  "0A000",
  // "prepared statement … does not exist"
  "26000",
  // No such operator, function or type; types that do not go together or into each other.
  "42883",
  "42704",
  "42804",
  "42846",
  // "cache lookup failed for type …": an enum was dropped and made anew.
  "XX000",
]);

/**
 * What a parameter of an outdated type can cause: a data exception, a violated domain constraint, an error in the text.
 * Parse and Bind also wait for table locks, and a cancel, a timeout or a deadlock there says nothing about a type.
 */
const OF_A_PARAMETER = /^(?:22|23|42|P0)/;

/** For an error that came before anything ran. */
export function whatIsOutdated(
  { params, plan, isParsed }: SentStatement,
  { code = "" }: ServerFields,
): Doubt {
  // Sent with nothing remembered.
  if (isParsed && params.length === 0 && plan.name === "") return "none";
  if (OUTDATED.has(code)) return "outdated";
  return isParsed && params.length > 0 && OF_A_PARAMETER.test(code) ? "perhaps" : "none";
}
