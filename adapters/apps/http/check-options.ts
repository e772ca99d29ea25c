/**
 * Validates the options of the HTTP API. The error messages contain no secrets.
 *
 * @module
 */

import { SCOPES } from "./access/scope.ts";
import { isTokenHash } from "./access/tokens.ts";
import { LIMIT_TABLE } from "./limits/table.ts";
import type { HttpApiOptions } from "./options.ts";
import { fits, hideTexts, Inspector, type Rule, type Rules } from "../../../src/ports/inspector.ts";

const RULES: Rules<HttpApiOptions> = {
  tokens: {},
  authorize: {},
  health: { words: ["stats", "everybody"] },
  limits: {},
  statements: {
    test: (value) => Array.isArray(value) || typeof value === "function",
    allowed: "a list of statements, or a function",
  },
  connect: {},
  report: {},
  audit: {},
  origins: {},
};
const LIMIT: Rule = { range: [1, Infinity], allowed: "a number of at least 1, or Infinity" };

/** Throws an `OptionError` that lists unknown options, and invalid values of `limits`, `tokens` and `health`. */
export function checkOptions(options: HttpApiOptions): void {
  const inspector = new Inspector(hideTexts);
  const allowed = "an object with `tokens` or `authorize`";
  if (!inspector.check("options", options, { type: "object", allowed })) inspector.finish();
  const { limits, tokens = [] } = inspector.group<HttpApiOptions>("options", options, RULES);
  const limitRules = Object.fromEntries(Object.keys(LIMIT_TABLE).map((name) => [name, LIMIT]));
  inspector.group("options.limits", limits, limitRules);
  tokens.forEach((entry, index) => {
    const { name, hash, scopes, expiresAt } = entry;
    const path = `options.tokens[${index}]`;
    inspector.onlyKnown(path, { ...entry }, ["name", "hash", "scopes", "expiresAt"]);
    inspector.check(`${path}.name`, name, { maxLength: Infinity, allowed: "a string" });
    if (!isTokenHash(hash)) {
      inspector.refuse(`${path}.hash`, hash, "a hash from hashToken() or `npx holdfast token`");
    }
    if (!Array.isArray(scopes) || !scopes.every((scope) => fits(scope, { words: SCOPES }))) {
      inspector.add(`${path}.scopes`, String(scopes), `any of ${SCOPES.join(", ")}`);
    }
    if (expiresAt !== undefined && !Number.isFinite(Number(expiresAt))) {
      inspector.add(`${path}.expiresAt`, String(expiresAt), "a date, or milliseconds since 1970");
    }
  });
  inspector.finish();
}
