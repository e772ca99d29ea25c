/**
 * Enforces the statement allowlist (`options.statements`) and the limits on parameters.
 *
 * @module
 */

import type { StatementBody } from "../../../shared/api-format/statement.ts";
import type { HttpApi } from "../http-api.ts";
import { Refusal } from "../refusal.ts";
import type { Caller } from "./scope.ts";

/** Throws a `Refusal` if a statement is not allowed, or has too many parameters. */
export function refuseUnlisted(
  { options, limits }: HttpApi,
  caller: Caller,
  statements: readonly StatementBody[],
): void {
  const { statements: allowed } = options;
  for (const { statement, params = [] } of statements) {
    if (params.length > limits.maxParams) {
      throw new Refusal("TOO_LARGE", `A statement may have at most ${limits.maxParams} parameters`);
    }
    if (allowed === undefined) continue;
    const isAllowed = typeof allowed === "function"
      ? allowed(statement, caller)
      : allowed.includes(statement);
    // A promise is truthy, whatever it resolves to.
    if ("then" in Object(isAllowed)) {
      throw new TypeError("options.statements returned a promise: it has to return true or false");
    }
    if (!isAllowed) {
      throw new Refusal("NOT_ALLOWED", "This statement is not on the list of allowed statements");
    }
  }
}
