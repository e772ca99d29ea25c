/**
 * The fast path for a read-only caller: runs a single query in one round trip.
 *
 * @module
 */

import type { Result, Session, TransactionOptions } from "../../../mod.ts";
import type { StatementBody } from "../../wire/statement.ts";
import { estimateBytes, tooLarge } from "../json.ts";
import { RESET_BEFORE_ROLLBACK } from "../../session-reset/text.ts";
import type { CursorReadOptions } from "./cursor-read.ts";

/**
 * Matches text that can only be a query, without relying on the SQL classifier. A query cannot switch its transaction
 * to READ WRITE, because PostgreSQL refuses the switch once a snapshot is taken. Text that starts with a nested comment
 * does not match, and is read through a cursor instead.
 */
const QUERY =
  /^(?:[ \t\r\n(]|--[^\r\n]*[\r\n]|\/\*[^*]*(?<!\/)\*\/)*(?:select|with|values|table)\b/i;

/**
 * Runs a request that consists of one query. Returns `undefined`, without sending anything, if the request needs a
 * transaction of several round trips.
 */
export async function readSingle(
  session: Session,
  statements: readonly StatementBody[],
  options: TransactionOptions,
  { raw, maxRows, maxResultBytes, callsUnknown }: CursorReadOptions & {
    readonly callsUnknown: boolean;
  },
): Promise<readonly Result<unknown>[] | undefined> {
  const [only] = statements;
  if (only === undefined || statements.length > 1 || !QUERY.test(only.statement)) return undefined;
  if (options.isolation !== undefined || options.deferrable === true) return undefined;
  const reset = callsUnknown ? RESET_BEFORE_ROLLBACK : undefined;
  const read = { reset, raw, maxRows, maxBytes: maxResultBytes, sizeOf: estimateBytes };
  const result = await session.queryReadOnly(only.statement, only.params, options, read);
  if (typeof result === "string") throw tooLarge(result);
  return result && [result];
}
