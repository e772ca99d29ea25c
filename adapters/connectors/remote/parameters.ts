/**
 * Encodes a statement and its parameters for a request to the HTTP API.
 *
 * @module
 */

import type { BoundText } from "../../../src/model/transaction.ts";
import type { StatementBody } from "../../shared/api-format/statement.ts";
import { parameterProblem, textProblem } from "../../shared/postgres/protocol/unsendable.ts";
import { encoderIn } from "../../shared/postgres/types/text-values.ts";
import { untypedStatement } from "../../shared/postgres/sql/untyped-statement.ts";
import { interpolate } from "../../shared/fetch/interpolate.ts";
import type { RemoteTarget } from "./options.ts";
import { typedParameters } from "./typed-parameters.ts";

/** Builds a statement's JSON body. Throws a `TypeError`, `RangeError` or `Failure` if it cannot be sent. */
export function statementBody(
  { dialect, timestamp }: RemoteTarget,
  { text, params }: BoundText,
  isTyped: boolean,
): StatementBody {
  const problem = textProblem(text) ?? (dialect === "mysql" ? undefined : parameterProblem(params));
  if (problem !== undefined) throw problem;
  if (dialect === "mysql") return mysqlBody(text, params);
  if (params.length === 0) return { statement: text };
  const sent = untypedStatement(text, params, encoderIn(timestamp));
  if (isTyped) {
    return {
      statement: sent.text,
      params: typedParameters({ text, params }, sent.params, timestamp !== undefined),
    };
  }
  // A JSON column would read an empty array's `{}` as an object. The other side knows the type, and encodes that one.
  const values = sent.params.map((one, i) => one === "{}" && Array.isArray(params[i]) ? [] : one);
  return { statement: sent.text, params: values };
}

/**
 * MySQL parameters cannot all be sent as strings, because MySQL treats numbers, strings and bytes differently. If any
 * parameter is not a JSON primitive, all are interpolated into the statement as literals.
 */
function mysqlBody(text: string, params: readonly unknown[]): StatementBody {
  // `interpolate` runs even if its result is not used, because it also rejects unsupported parameters.
  const written = interpolate(text, params);
  return params.every(isJson) ? { statement: text, params } : { statement: written };
}

function isJson(value: unknown): boolean {
  return value === null || typeof value === "string" || typeof value === "boolean" ||
    (typeof value === "number" && Number.isFinite(value));
}
