/**
 * The `tokens` option (idempotency keys): checked, and completed with defaults; and the token of each call.
 *
 * @module
 */

import type { ClientState } from "../client/client-state.ts";
import { TABLE_NAME, TOKEN_TABLE } from "../exactly-once/rules/table.ts";
import { DRAWN, type Token } from "../model/token.ts";
import type { QueryOptions, SessionDefaults } from "./call.ts";
import type { TokenSettings } from "../exactly-once/state.ts";
import type { Inspector, Rule } from "../ports/inspector.ts";
import { RULES } from "./generated/rules.ts";

/** Reads the `tokens` option. */
export function readTokens(inspector: Inspector, value: unknown): TokenSettings {
  // The name becomes part of SQL texts.
  const table: Rule = {
    test: (name) => typeof name === "string" && TABLE_NAME.test(name),
    allowed: "name or schema.name (letters, digits, _)",
    default: TOKEN_TABLE,
  };
  return inspector.group("tokens", value, { ...RULES.tokens, table });
}

/** The token of a call: by its own options, else its session's, else the client's. */
export function tokenFor(
  client: ClientState,
  { idempotencyKey, exactlyOnce }: Pick<QueryOptions, "idempotencyKey" | "exactlyOnce">,
  defaults: SessionDefaults,
): Token | undefined {
  if (idempotencyKey !== undefined) return { id: idempotencyKey, kind: "chosen", explicit: true };
  if (!(exactlyOnce ?? defaults.exactlyOnce ?? client.settings.tokens.exactlyOnce)) {
    return undefined;
  }
  return newToken(client, exactlyOnce !== undefined);
}

function newToken({ runtime }: ClientState, explicit: boolean): Token {
  const part = (): string => Math.floor(runtime.random() * 2 ** 32).toString(16).padStart(8, "0");
  const id = runtime.uniqueId?.() ?? part() + part() + part() + part();
  return { id: DRAWN + id, kind: "drawn", explicit };
}
