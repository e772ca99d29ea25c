/**
 * Decodes a JSON result of the HTTP API to the values that a direct connector to the database would return.
 *
 * @module
 */

import type { Answer, Field } from "../../../src/model/result.ts";
import type { DriverOptions } from "../../../src/ports/connector.ts";
import { answerOf } from "../../shared/postgres/protocol/answer.ts";
import { unreadable } from "../../shared/postgres/protocol/failure.ts";
import {
  type ArrayTypes,
  parsersOf,
  textsOf,
  type ZonedField,
} from "../../shared/postgres/types/text-values.ts";
import { invalidResponse, isResult } from "../../shared/fetch/no-response.ts";
import type { RemoteTarget } from "./options.ts";
import { newRow, setColumn } from "../../shared/postgres/types/set-column.ts";
import { parseDocument } from "../../shared/web/exact-json.ts";
import { bytesOfHex } from "../../shared/web/hex.ts";

/** The fields of a `ResultBody` that the connector needs. */
interface RemoteResultJson {
  readonly fields: readonly ZonedField[];
  readonly rows: readonly (readonly unknown[])[];
  readonly rowsAffected: number;
  readonly lastInsertId?: unknown;
  readonly command?: unknown;
  readonly dialect?: unknown;
  readonly arrays?: ArrayTypes;
}

/**
 * Decodes one result. Throws a `Failure` if the result or a value is malformed. The statement may have run even then.
 */
export function answerFrom(
  json: unknown,
  { dialect, timestamp }: RemoteTarget,
  options: DriverOptions,
): Answer {
  if (!isResult<RemoteResultJson>(json, "type") || typeof json.rowsAffected !== "number") {
    throw invalidResponse("The response is not in holdfast's format");
  }
  const { rowsAffected, arrays } = json;
  const fields = json.fields.map(({ name, type, bytes }): Field =>
    bytes === true ? { name, type, bytes } : { name, type }
  );
  const command = typeof json.command === "string" ? json.command : "";
  try {
    const isPostgres = (json.dialect ?? dialect) === "postgres";
    let rows = textsOf(fields, json.rows);
    if (options.raw !== true) {
      const parsers = isPostgres
        ? parsersOf(json.fields, timestamp, arrays)
        : fields.map(mysqlParserOf);
      const format = isPostgres ? options.limit?.values : undefined;
      rows = rows.map((texts) => {
        const row = newRow(options);
        for (const [i, { name }] of fields.entries()) {
          const parse = parsers[i];
          const text = texts[i] as string | null; // `textsOf` has checked it
          setColumn(row, name, text === null || parse === undefined ? text : parse(text));
        }
        return format?.correct?.(row, fields, (i) => texts[i]) ?? row;
      });
    }
    if (isPostgres) {
      const tag = command === "" ? "" : `${command} ${rowsAffected}`;
      return answerOf({ rows, fields, tag, warning: undefined });
    }
    const { lastInsertId } = json;
    const hasId = typeof lastInsertId === "string" || typeof lastInsertId === "number";
    return { rows, fields, rowsAffected, ...(hasId ? { lastInsertId } : {}) };
  } catch (error) {
    throw unreadable(error, "usable");
  }
}

/** MySQL type codes (`field_types.h`) whose values fit in a double: TINY, SHORT, LONG, FLOAT, DOUBLE, INT24, YEAR. */
const NUMBERS: ReadonlySet<number> = new Set([1, 2, 3, 4, 5, 9, 13]);
const JSON_TYPE = 245;

/** Gives the same values as `holdfast/planetscale`. */
function mysqlParserOf({ type, bytes }: Field): ((text: string) => unknown) | undefined {
  if (bytes === true) return bytesOfHex;
  if (NUMBERS.has(type)) return Number;
  return type === JSON_TYPE ? parseDocument : undefined;
}
