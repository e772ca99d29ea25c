/**
 * Runs the statements of a request with the caller's rights, within the limits of a response.
 *
 * @module
 */

import { type BatchOptions, classify, type QueryOptions, type Result } from "../../../../mod.ts";
import type { StatementBody } from "../../../shared/api-format/statement.ts";
import { type Caller, hasScope } from "../access/scope.ts";
import type { HttpApi } from "../http-api.ts";
import { readOnly, textsOf } from "../read-only/run.ts";
import type { JsonBuffer } from "./json-buffer.ts";
import { ResponseLimit, type ResultFormat } from "./response-limit.ts";
import { type RequestValues, withArrayTypes } from "../values/request-values.ts";

/** Who runs the statements, where, and for which route. */
export interface StatementRun extends RequestValues {
  readonly caller: Caller;
  readonly format?: ResultFormat;
}

/** A result that only its limit can read. */
export interface LimitedResult {
  readonly result: Result<unknown>;
  readonly limit: ResponseLimit;
}

/** Runs a statement or a script. One that may write runs to its end even if its result is refused, so its outcome is known. */
export async function runOne(
  run: StatementRun,
  body: StatementBody,
  options: QueryOptions,
  method: "query" | "execute" = "query",
): Promise<LimitedResult> {
  const { api, caller, session, format, values } = run;
  if (!hasScope(caller, "write")) {
    const limit = readLimit(run);
    const [result] = await readOnly(run, [body], { ...options, limit });
    return { result: result as Result<unknown>, limit }; // one result per statement
  }
  // Even a plain read may write through a view.
  const ifCancelled = () => isPlainQuery(api, body.statement) ? "unknown" as const : undefined;
  const limit = new ResponseLimit(api.limits, { format, values, ifCancelled });
  return {
    result: await session[method](body.statement, body.params ?? [], limit.on(options)),
    limit,
  };
}

/** Runs statements in one transaction, which results above the limits roll back. Returns the response. */
export async function runAll(
  run: StatementRun,
  statements: readonly StatementBody[],
  options: BatchOptions,
  rollsBack = false,
): Promise<JsonBuffer> {
  const { api, caller, session, format, values } = run;
  const isWriter = hasScope(caller, "write");
  // On MySQL, statements such as DDL commit implicitly.
  const ifCancelled = () => api.db.dialect === "postgres" || rollsBack ? "no" : "unknown";
  const limit = isWriter
    ? new ResponseLimit(api.limits, { format, values, ifCancelled })
    : readLimit(run);
  const results = isWriter && !rollsBack
    ? await session.batch(textsOf(statements), limit.on({ ...options, onResult: limit.onResult }))
    : await readOnly(run, statements, { ...options, limit });
  return limit.body(await withArrayTypes(run, results));
}

function readLimit({ api, format, values }: StatementRun): ResponseLimit {
  return new ResponseLimit(api.limits, {
    format,
    values,
    isReadOnly: true,
    ifCancelled: () => "yes",
  });
}

/** Whether the text is one SELECT in which nothing may write. */
export function isPlainQuery({ db: { dialect } }: HttpApi, text: string): boolean {
  const { intent, queryType, statements, callsUnknown } = classify(text, { dialect });
  return intent === "read" && statements === 1 && !callsUnknown && queryType === "select";
}
