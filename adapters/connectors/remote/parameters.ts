/**
 * A statement with its parameters, as it is sent.
 *
 * @module
 */

import type { Dialect } from "../../../src/model/statement.ts";
import type { BoundText } from "../../../src/model/transaction.ts";
import type { StatementBody } from "../../wire/statement.ts";
import { parameterProblem } from "../../postgres/protocol/unsendable.ts";
import { encode } from "../../postgres/types/text-values.ts";
import { interpolate } from "../http-shared/interpolate.ts";

/** Throws a `TypeError`, a `RangeError` or a `Failure` for what cannot be sent. */
export function statementBody(dialect: Dialect, { text, params }: BoundText): StatementBody {
  if (dialect === "mysql") return mysqlBody(text, params);
  const problem = parameterProblem(params);
  if (problem !== undefined) throw problem;
  return params.length === 0
    ? { statement: text }
    : { statement: text, params: params.map(encode) };
}

/** In MySQL a number is another thing than a text of digits, and bytes are no text at all. */
function mysqlBody(text: string, params: readonly unknown[]): StatementBody {
  // Also refuses what has no literal.
  const written = interpolate(text, params);
  return params.every(isJson) ? { statement: text, params } : { statement: written };
}

function isJson(value: unknown): boolean {
  return value === null || typeof value === "string" || typeof value === "boolean" ||
    (typeof value === "number" && Number.isFinite(value));
}
