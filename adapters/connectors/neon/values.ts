/**
 * Decodes PostgreSQL's text format to the same values that `@neondatabase/serverless` returns.
 *
 * @module
 */

import type {
  Answer,
  Field,
  RawRow,
  Row,
  RowMode,
  ValueFormat,
} from "../../../src/model/result.ts";
import { answerOf } from "../../postgres/protocol/answer.ts";
import { clientFailure } from "../../postgres/protocol/failure.ts";
import { PG_PARSERS, type PgTypes } from "../../postgres/types/pg-values.ts";
import { newRow, setColumn } from "../../postgres/types/set-column.ts";

/** Decodes the raw text rows of a result. Throws a `Failure` if a value cannot be parsed as its column's type. */
export function withValues(
  answer: Answer,
  types: PgTypes | undefined,
  rowMode?: RowMode,
  format?: ValueFormat,
): Answer {
  const { fields, command = "", rowsAffected, warning } = answer;
  const tag = command === "" ? "" : `${command} ${rowsAffected}`;
  // The connector always requests rows as raw text.
  const texts = answer.rows as unknown as readonly RawRow[];
  try {
    const rows = decode(fields, texts, types, rowMode);
    if (format) rows.forEach((row, at) => format.correct?.(row, fields, (i) => texts[at]?.[i]));
    return answerOf({ rows, fields, tag, warning });
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    throw clientFailure(message, undefined, "answering", "broken");
  }
}

function decode(
  fields: readonly Field[],
  rows: readonly RawRow[],
  types: PgTypes | undefined,
  rowMode: RowMode | undefined,
): Row[] {
  const columns = fields.map(({ name, type }) => {
    return {
      name,
      parse: types === undefined ? PG_PARSERS[type] : types.getTypeParser(type, "text"),
    };
  });
  return rows.map((texts) => {
    const row = newRow(rowMode);
    let i = 0;
    for (const { name, parse } of columns) {
      const text = texts[i++] ?? null;
      setColumn(row, name, text === null || parse === undefined ? text : parse(text));
    }
    return row;
  });
}
