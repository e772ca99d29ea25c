/**
 * Sends a statement by the public calls of a session, a transaction or a reserved connection: as a query, a script or a
 * stream.
 *
 * @module
 */

import type {
  ReservedConnection,
  Result as HoldfastResult,
  Session,
  Transaction,
} from "../../../../mod.ts";
import { isPureRead } from "../../../../src/statement/classify.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import { statementTexts } from "../../../../src/statement/statements.ts";
import { stream } from "../../../../src/streaming/stream.ts";
import { refuseScript, timeoutOf } from "../statements.ts";
import type { Config } from "./config.ts";
import { replacesParsers, rowCorrection } from "./converters.ts";
import type { StatementValues } from "./parameters.ts";
import { columnsOf, needsLists, Result, resultOf, type RowForm, rowsOf } from "./results.ts";
import type { Column } from "./types.ts";

export type Runner = Session | Transaction | ReservedConnection;

/** Ends a cursor. */
export const CLOSE: object = {};

/** How a statement was asked to run. */
export interface Mode {
  isSimple: boolean;
  form: RowForm;
  cursor?: {
    readonly size: number;
    /** Whether `query_timeout` applies to the stream. In postgres.js it does for `forEach`, and not for a cursor. */
    readonly isLimited?: boolean;
    readonly visit: (rows: Result) => unknown;
  };
}

export interface Request extends Readonly<Mode> {
  readonly plan: Plan;
  readonly parameters: StatementValues;
  readonly config: Config;
}

export async function send(on: Runner, request: Request): Promise<unknown> {
  const { plan, parameters: { values }, config, form, cursor, isSimple } = request;
  const isScript = plan.classification.statements > 1;
  if (!isSimple || values.length > 0) refuseScript(plan);
  // A stream that is left early is rolled back. In postgres.js a write has run before its first row, and stays.
  if (cursor && isPureRead(plan.classification) && plan.classification.statements === 1) {
    return await streamTo(on, request, cursor);
  }
  const options = optionsOf(on, request, config.limit);
  const all = isScript
    ? await runScript(on, request)
    : [await on.query(plan.text, values, options)];
  const result = resultOf(all, config, form);
  if (!cursor) return result;
  const parts = result instanceof Result ? [result] : result;
  for (const part of parts) {
    for (let at = 0; at < part.length; at += cursor.size) {
      if (await cursor.visit(Result.with(part.slice(at, at + cursor.size), part)) === CLOSE) break;
    }
  }
  return Result.with([], parts.at(-1) as Result); // there is at least one
}

function optionsOf(on: Runner, { parameters, config, form }: Request, more?: object): object {
  const options: Record<string, unknown> = { ...more };
  if ("reserve" in on) options["timeoutMs"] ??= timeoutOf(on);
  if (form === "raw") options["raw"] = true;
  else if (needsLists(config, form)) options["rowMode"] = "array";
  const isCorrected = form !== "raw" && replacesParsers(config);
  // Without a format, `raw` would also send strings as they are.
  if (!isCorrected && form !== "raw" && !parameters.needsFormat) return options;
  const value = {
    encode: parameters.encode.bind(parameters),
    keepsJsonTexts: parameters.keepsJsonTexts,
    correct: isCorrected ? rowCorrection(config) : undefined,
  };
  return Object.defineProperty(options, "values", { value });
}

/** A transaction returns only the last result of a script. Single statements do the same there. */
function runScript(on: Runner, request: Request): Promise<HoldfastResult[]> {
  const { text } = request.plan, options = optionsOf(on, request, request.config.limit);
  if ("script" in on) return on.script(text, options);
  return Promise.all(statementTexts(text, "postgres").map((one) => on.query(one, [], options)));
}

async function streamTo(
  on: Runner,
  request: Request,
  { size, isLimited, visit }: NonNullable<Mode["cursor"]>,
): Promise<Result> {
  const { plan, parameters, config, form } = request;
  let columns: Column[] = [], count = 0;
  const host = {
    ...on["~transferHost"],
    onOpen: ({ fields }: HoldfastResult) => columns = columnsOf(fields, config, form),
  };
  const rows: unknown[] = [];
  const rest = () =>
    Result.with(rowsOf(rows.splice(0), columns, config, form), {
      command: "SELECT",
      count,
      columns,
    });
  for await (
    const row of stream(
      host,
      plan.text,
      parameters.values,
      optionsOf(on, request, { idleTimeoutMs: 0, ...isLimited && config.limit }),
    )
  ) {
    count++;
    if (rows.push(row) >= size && await visit(rest()) === CLOSE) break;
  }
  if (rows.length > 0) await visit(rest());
  return rest();
}
