/**
 * Neon accepts a JWT only over HTTP. With a token, a script is therefore sent as a batch: over a WebSocket it would
 * have the rights of the password.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import { scan } from "../../../src/statement/lists.ts";
import { statementTexts } from "../../../src/statement/statements.ts";
import { readTransactionControl } from "../../../src/statement/transaction-control.ts";
import { clientFailure } from "../../shared/postgres/protocol/failure.ts";

/** The statements of a script that is one transaction. `undefined`: it needs a session. */
export function statementsOfScript(text: string): readonly string[] | undefined {
  const all = statementTexts(text, "postgres");
  const isBlock = /^begin$/i.test(all[0] ?? "") && /^commit$/i.test(all.at(-1) ?? "");
  // The empty statement has no rows, like the COMMIT that it replaces.
  const texts = isBlock ? [...all.slice(1, -1), ""] : all;
  if (
    texts.some((one) => readTransactionControl(scan(one, "postgres"), "postgres").movesBoundary)
  ) return undefined;
  return texts;
}

/** The refusal of a statement that needs a session. */
export function noSession(): Failure {
  const message =
    "Neon accepts authToken only for single requests, and this call needs a session. " +
    "Use db.batch(), or a second client without authToken, which has the rights of its password";
  return clientFailure(message, "NO_SESSION", "connecting", "usable");
}
