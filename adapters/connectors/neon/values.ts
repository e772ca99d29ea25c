/**
 * Decodes PostgreSQL's text format to the same values that `@neondatabase/serverless` returns.
 *
 * @module
 */

import type { Answer, Field, RawRow, Row } from "../../../src/model/result.ts";
import type { StoredRows } from "../../../src/model/row-texts.ts";
import { keptRows } from "../../shared/fetch/limited-response.ts";
import type { DriverOptions } from "../../../src/ports/connector.ts";
import { parseLazily, rowBytes } from "../../shared/postgres/types/rows/unread-text.ts";
import { answerOf } from "../../shared/postgres/protocol/answer.ts";
import { unreadable } from "../../shared/postgres/protocol/failure.ts";
import { PG_PARSERS, type PgTypes } from "../../shared/postgres/types/pg-values.ts";
import { newRow, setColumn } from "../../shared/postgres/types/set-column.ts";

/** Decodes the rows of one result. It returns `undefined` for a row beyond the limit, and throws only a `Failure`. */
export type RowReader = (texts: RawRow) => Row | undefined;

/** Decodes the raw text rows of a result. Throws a `Failure` if a value cannot be parsed as its column's type. */
export function withValues(
  answer: Answer,
  types: PgTypes | undefined,
  options: DriverOptions,
): Answer {
  if (options.raw === true || "isDecoded" in answer) return answer;
  const { fields, command = "", rowsAffected, warning } = answer;
  const tag = command === "" ? "" : `${command} ${rowsAffected}`;
  const read = rowReader(fields, types, options);
  // The connector always requests rows as raw text.
  const rows = keptRows(answer.rows as unknown as readonly RawRow[], read);
  return answerOf({ rows, fields, tag, warning });
}

/** Decodes rows that were stored with an idempotency key. */
export function parseStoredRows(
  types: PgTypes | undefined,
  { fields, texts }: StoredRows,
  options: DriverOptions,
): Row[] {
  const decode = rowDecoder(fields, types, options);
  return texts.map((ofRow) => decode(ofRow, false));
}

function rowDecoder(
  fields: readonly Field[],
  types: PgTypes | undefined,
  options: DriverOptions,
): (texts: RawRow, isLazy: boolean) => Row {
  const { raw, limit, rowTexts } = options;
  let parsers: readonly (((text: string) => unknown) | undefined)[] | undefined;
  return (texts, isLazy) => {
    if (raw === true) return texts as unknown as Row;
    parsers ??= fields.map(({ type }) =>
      types === undefined ? PG_PARSERS[type] : types.getTypeParser(type, "text")
    );
    const row = newRow(options);
    let i = 0;
    for (const { name, type } of fields) {
      const parse = parsers[i], text = texts[i++] ?? null;
      if (text === null || parse === undefined) setColumn(row, name, text);
      else setColumn(row, name, isLazy ? parseLazily(text, type, parse) : parse(text));
    }
    const made = limit?.values?.correct?.(row, fields, (at) => texts[at]) ?? row;
    if (!isLazy) rowTexts?.set(made, { texts });
    return made;
  };
}

export function rowReader(
  fields: readonly Field[],
  types: PgTypes | undefined,
  options: DriverOptions,
): RowReader {
  const decode = rowDecoder(fields, types, options);
  const filter = options.limit?.open(fields);
  return (texts) => {
    try {
      return filter === undefined
        ? decode(texts, false)
        : filter(rowBytes(texts), (isLazy) => decode(texts, isLazy && types === undefined));
    } catch (error) {
      throw unreadable(error, "broken");
    }
  };
}
