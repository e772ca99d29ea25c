/**
 * Checks the rows of a statement that has run: their number, and their form by a Standard Schema
 * (https://standardschema.dev). Nothing here sends a statement, so a failed check repeats no write.
 *
 * @module
 */

import {
  type ErrorFacts,
  type HoldfastError,
  InvalidRowError,
  RowCountError,
  UsageError,
} from "../errors.ts";
import type { Result, Row } from "../model/result.ts";
import { hasMethod, kindOf } from "../model/values/parameter-rule.ts";
import type { QueryOptions } from "../options/call.ts";
import type { Inspector } from "../ports/inspector.ts";
import type { SessionOwner } from "../sessions/state.ts";
import { isPureRead } from "../statement/classify.ts";
import { planFor } from "../statement/statement-cache.ts";
import { render, type SqlFragment } from "../statement/tag/fragment.ts";

/** A Standard Schema for one row, as zod, Valibot and ArkType make them. */
export interface RowSchema<Output> {
  /** What the standard defines. */
  readonly "~standard": { validate(row: unknown): Verdict<Output> | Promise<Verdict<Output>> };
}

/** @ignore */
type Verdict<Output> = { value: Output; issues?: undefined } | { issues: readonly Issue[] };
/** @ignore */
type Issue = { message: string; path?: readonly (PropertyKey | { key: unknown })[] | undefined };

/** The statement whose rows are checked. */
interface Checked {
  readonly owner: SessionOwner;
  readonly fragment: SqlFragment;
  readonly options: QueryOptions | undefined;
}

/** Adds a problem unless it is a Standard Schema. Those of ArkType are functions. */
export function checkSchema(inspector: Inspector, schema: RowSchema<unknown> | undefined): void {
  if (hasMethod(schema?.["~standard"], "validate")) return;
  inspector.refuse("schema", schema, "a Standard Schema, such as z.object({ … })");
}

/** The result with the schema's output for each row. */
export async function validated(
  statement: Checked,
  running: Promise<Result>,
  schema: RowSchema<Row>,
): Promise<Result> {
  const result = await running;
  requireColumns(statement, result);
  const rows: Row[] = [];
  for (const row of result.rows) {
    // The messages of the libraries, and of a schema's own functions, show the value. So none is passed on.
    let verdict: Verdict<Row> | undefined;
    try {
      const answer = schema["~standard"].validate(row);
      verdict = "then" in answer ? await answer : answer;
    } catch {
      // Reported below.
    }
    if (verdict === undefined || verdict.issues) {
      const [step] = verdict?.issues[0]?.path ?? [];
      // Further steps are keys inside a JSON value, which may be data.
      const column = step === undefined ? step : String(typeof step === "object" ? step.key : step);
      const why = verdict === undefined ? ", which has thrown an error" : aboutColumn(row, column);
      const message = `Row ${rows.length + 1} does not fit the schema${why}`;
      throw afterRun(statement, result, (facts, end) => {
        return new InvalidRowError(message + end, column, facts);
      });
    }
    rows.push(verdict.value);
  }
  return { ...result, rows };
}

function aboutColumn(row: Row, column: string | undefined): string {
  if (column === undefined) return "";
  const found = Object.hasOwn(row, column) ? `has the type ${kindOf(row[column])}` : "is missing";
  return `: the column "${column}" ${found}`;
}

/** The row of a result that has one. For `maybeOne` it may have none. */
export async function onlyRow(
  statement: Checked,
  running: Promise<Result>,
  method: "one" | "maybeOne",
): Promise<Row | undefined> {
  const result = await running;
  const { rows } = result;
  if (rows.length === 1) return rows[0];
  requireColumns(statement, result);
  if (rows.length === 0 && method === "maybeOne") return undefined;
  const count = rows.length, message = `${method}() got ${count} rows`;
  throw afterRun(statement, result, (facts, end) => new RowCountError(message + end, count, facts));
}

/** To find no row would tell the caller that a write has matched none. */
function requireColumns(statement: Checked, result: Result): void {
  if (result.kind === "rows" || result.command === "SELECT") return;
  const message = "The statement returns no rows to check: add RETURNING";
  throw afterRun(statement, result, (facts, end) => new UsageError(message + end, facts));
}

/** Makes an error that says whether a write has run. In a transaction, a rollback for that error corrects it. */
function afterRun(
  { owner, fragment, options }: Checked,
  { servedBy, attempts }: Result,
  make: (facts: ErrorFacts, endOfMessage: string) => HoldfastError,
): HoldfastError {
  const { plans, dialect } = owner.client;
  const { classification } = planFor(plans, render(fragment, dialect, owner).text, dialect);
  const isRead = options?.intent ? options.intent === "read" : isPureRead(classification);
  const error = make(
    { executed: isRead ? "no" : "yes", endpoint: servedBy, attempts, kind: "statement" },
    isRead || owner.connection ? "" : ". The statement has run, and is not rolled back",
  );
  owner.transaction?.noteUncommitted(error);
  return error;
}
