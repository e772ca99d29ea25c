/**
 * Decodes PostgreSQL's text format to the values that `@neondatabase/serverless` returns, except that `date` and
 * `timestamp` follow the rule of every connector (`timestamp-zone.ts`).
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
import { readArray } from "../../shared/postgres/types/arrays.ts";
import { dateDecoder, type Decoders } from "../../shared/postgres/types/codecs.ts";
import { PG_PARSERS } from "../../shared/postgres/types/pg-values.ts";
import {
  plainColumns,
  storedZone,
  type TextFormat,
} from "../../shared/postgres/types/stored-format.ts";
import { temporalDecoder } from "../../shared/postgres/types/temporal.ts";
import type { TimeZone } from "../../shared/postgres/types/time-zone.ts";
import { zoneOfOption } from "../../shared/postgres/types/timestamp-zone.ts";
import { DATE_TYPES, ELEMENT_TYPES } from "../../shared/postgres/types/type-oids.ts";
import type { NeonTarget } from "./options.ts";
import { newRow, setColumn } from "../../shared/postgres/types/set-column.ts";

/** Decodes the rows of one result. It returns `undefined` for a row beyond the limit, and throws only a `Failure`. */
export type RowReader = (texts: RawRow) => Row | undefined;

/** How the rows of one result are read. */
export interface Reading extends Pick<NeonTarget, "types" | "timestamp" | "temporal"> {
  /** The session's zone. */
  readonly zone: TimeZone;
}

/** Decodes the raw text rows of a result. Throws a `Failure` if a value cannot be parsed as its column's type. */
export function withValues(answer: Answer, reading: Reading, options: DriverOptions): Answer {
  const describe = options.limit?.values?.describe;
  if (describe) {
    const { name } = reading.timestamp ? zoneOfOption(reading.timestamp) : reading.zone;
    answer = { ...answer, fields: describe(answer.fields, name) };
  }
  if (options.raw === true || "isDecoded" in answer) return answer;
  const { fields, command = "", rowsAffected, warning } = answer;
  const tag = command === "" ? "" : `${command} ${rowsAffected}`;
  const read = rowReader(fields, reading, options);
  // The connector always requests rows as raw text.
  const rows = keptRows(answer.rows as unknown as readonly RawRow[], read);
  return answerOf({ rows, fields, tag, warning });
}

/** Decodes rows that were stored with an idempotency key. */
export function parseStoredRows(
  target: NeonTarget,
  { fields, texts, format }: StoredRows,
  options: DriverOptions,
): Row[] {
  const decode = rowDecoder(fields, { ...target, zone: storedZone(format) }, options);
  return texts.map((ofRow) => decode(ofRow, false));
}

function parserOf(type: number, { types, timestamp, temporal, zone }: Reading): Decoders[number] {
  const element = ELEMENT_TYPES.get(type);
  if (temporal && DATE_TYPES.includes(element ?? type)) {
    const read = temporalDecoder(element ?? type);
    return element === undefined ? read : (text) => readArray(text, read);
  }
  if (types !== undefined) return types.getTypeParser(type, "text");
  return (timestamp === undefined ? dateDecoder(type, zone.dateOf) : undefined) ?? PG_PARSERS[type];
}

function rowDecoder(
  fields: readonly Field[],
  reading: Reading,
  options: DriverOptions,
): (texts: RawRow, isLazy: boolean) => Row {
  const { raw, limit, rowTexts } = options;
  let parsers: readonly (((text: string) => unknown) | undefined)[] | undefined;
  return (texts, isLazy) => {
    if (raw === true) return texts as unknown as Row;
    parsers ??= fields.map(({ type }) => parserOf(type, reading));
    const row = newRow(options);
    let i = 0;
    for (const { name, type } of fields) {
      const parse = parsers[i], text = texts[i++] ?? null;
      if (text === null || parse === undefined) setColumn(row, name, text);
      else setColumn(row, name, isLazy ? parseLazily(text, type, parse) : parse(text));
    }
    const made = limit?.values?.correct?.(row, fields, (at) => texts[at]) ?? row;
    if (!isLazy) rowTexts?.set(made, { texts, format: () => formatIn(fields, reading.zone) });
    return made;
  };
}

function formatIn(fields: readonly Field[], { name }: TimeZone): TextFormat {
  return { dateStyle: undefined, timeZone: name, columns: plainColumns(fields) };
}

export function rowReader(
  fields: readonly Field[],
  reading: Reading,
  options: DriverOptions,
): RowReader {
  const decode = rowDecoder(fields, reading, options);
  const filter = options.limit?.open(fields);
  return (texts) => {
    try {
      return filter === undefined
        ? decode(texts, false)
        : filter(rowBytes(texts), (isLazy) => decode(texts, isLazy && reading.types === undefined));
    } catch (error) {
      throw unreadable(error, "broken");
    }
  };
}
