/**
 * The route that runs several statements in one transaction.
 *
 * @module
 */

import type { TransactionBody } from "../../../shared/api-format/statement.ts";
import { refuseUnlisted } from "../access/allowed-statements.ts";
import { hasScope } from "../access/scope.ts";
import type { HttpApi, RouteApp } from "../http-api.ts";
import { runAll } from "../results/run-statements.ts";
import { Refusal } from "../refusal.ts";
import { transactionResultSchema, transactionSchema } from "../schemas/statement.ts";
import { serve } from "../serve.ts";
import { jsonResponse } from "../stream/text.ts";
import { openSession, withBookmark } from "./statements.ts";
import { formatOf, readParameters } from "../values/request-values.ts";

/** Adds `POST /transaction`. */
export function addTransaction(app: RouteApp, api: HttpApi): void {
  serve<TransactionBody>(app, api, {
    method: "post",
    path: "/transaction",
    scope: "read",
    summary: "Run several statements in one transaction",
    description:
      "All statements are committed, or none. Without `readOnly` it needs the scope `write`.",
    body: transactionSchema,
    response: {
      description: "One result per statement, in order",
      schema: transactionResultSchema,
    },
    refusals: [409, 503, 504],
  }, async ({ c, caller, body, slot, reservation }) => {
    const { limits } = api;
    const { statements, typed: _, timeoutMs = limits.timeoutMs, ...options } = body;
    if (body.readOnly !== true && !hasScope(caller, "write")) {
      throw new Refusal(
        "FORBIDDEN",
        'This needs "readOnly": true, or a token with the scope "write"',
      );
    }
    refuseUnlisted(api, caller, statements);
    const session = await openSession(api, c);
    const terms = { ...options, timeoutMs: Math.min(timeoutMs, limits.timeoutMs) };
    const run = { api, caller, session, values: formatOf(body) };
    const read = await readParameters(run, statements, reservation);
    const running = runAll(run, read, terms, body.readOnly);
    return jsonResponse(api, { c, slot }, await withBookmark(c, session, running));
  });
}
