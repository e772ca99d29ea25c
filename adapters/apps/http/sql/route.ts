/**
 * `POST /sql`: Neon's HTTP protocol, for `neon()` of `@neondatabase/serverless`, Drizzle's `neon-http` and other
 * clients.
 *
 * @module
 */

import { z } from "@hono/zod-openapi";
import type { StatementBody } from "../../../shared/api-format/statement.ts";
import { withMigrationLockOfRequest } from "../../../shared/query-builders/migration-lock.ts";
import { refuseUnlisted } from "../access/allowed-statements.ts";
import type { HttpApi, RouteApp } from "../http-api.ts";
import { JsonBuffer } from "../results/json-buffer.ts";
import { runAll, runOne } from "../results/run-statements.ts";
import { toProblem } from "../refusal.ts";
import { openSession, withBookmark } from "../routes/statements.ts";
import { exact } from "../schemas/exact.ts";
import { serve } from "../serve.ts";
import { jsonResponse } from "../stream/text.ts";
import { neonFormat } from "./reply.ts";
import { neonRefusal } from "./refusal-text.ts";
import {
  batchOptionsOf,
  passwordIn,
  rowFormatOf,
  type SqlBody,
  type SqlStatement,
  statementOf,
} from "./request.ts";

// Not a strict object, because other client versions may send more fields.
const statement = z.object({
  query: z.string(),
  params: z.array(z.unknown()).optional(),
  arrayMode: z.boolean().optional(),
});
const EXPECTED = { error: "expected { query, params }, or { queries } with up to 1,000 of them" };
const schema: z.ZodType<SqlBody> = exact<SqlBody>(
  z.union([z.object({ queries: z.array(statement).max(1_000, EXPECTED) }), statement], EXPECTED)
    .openapi("SqlBody", {
      example: { query: "select name from users where id = $1", params: ["1"] },
    }),
);

/** The statement as it runs. The list of allowed statements is asked about the caller's own text. */
function toRun(given: SqlStatement): StatementBody {
  return statementOf({ ...given, query: withMigrationLockOfRequest(given.query) });
}

/** Adds `POST /sql`, and the middleware that converts its errors to Neon's format. */
export function addSql(app: RouteApp, api: HttpApi): void {
  app.use("/sql", async (c, next) => {
    await next();
    if (c.error === undefined) return;
    const { status, body } = neonRefusal(toProblem(c.error));
    const { headers } = c.res;
    c.res = new Response(JSON.stringify(body), { status, headers });
  });
  serve<SqlBody>(app, api, {
    method: "post",
    path: "/sql",
    scope: "read",
    tokenIn: passwordIn,
    summary: "Neon's HTTP protocol",
    description:
      "For `neon()` of `@neondatabase/serverless`, Drizzle's `neon-http` and others. The token is the password in " +
      "`Neon-Connection-String`, or a bearer token. A database error is a 400 with PostgreSQL's error fields.",
    body: schema,
    response: {
      description: "The result, or `results` for a batch",
      schema: z.looseObject({}),
      example: {
        fields: [{ name: "name", dataTypeID: 25 }],
        command: "SELECT",
        rowCount: 1,
        rowAsArray: false,
        rows: [{ name: "Ann" }],
      },
    },
    refusals: [503, 504],
  }, async ({ c, caller, body, slot }) => {
    const statements = "queries" in body ? body.queries : [body];
    refuseUnlisted(api, caller, statements.map(statementOf));
    const session = await openSession(api, c);
    const { headers } = c.req.raw;
    const run = { api, caller, session, format: neonFormat(rowFormatOf(headers), statements) };
    const terms = { raw: true, timeoutMs: api.limits.timeoutMs };
    const answer = async (): Promise<JsonBuffer> => {
      if (!("queries" in body)) {
        const { result, limit } = await runOne(run, toRun(body), terms);
        return limit.body(result);
      }
      const options = { ...terms, ...batchOptionsOf(headers) };
      return statements.length === 0
        ? new JsonBuffer().write('{"results":[]}')
        : await runAll(run, statements.map(toRun), options);
    };
    return jsonResponse(api, { c, slot }, await withBookmark(c, session, answer()));
  });
}
