/**
 * Decodes a JSON result of the HTTP API to the values that a direct connector to the database would return.
 *
 * @module
 */

import type { Answer, Field } from "../../../src/model/result.ts";
import type { RunOptions } from "../../../src/ports/connector.ts";
import { answerOf } from "../../postgres/protocol/answer.ts";
import { clientFailure } from "../../postgres/protocol/failure.ts";
import { decode, textsOf } from "../../postgres/types/text-values.ts";
import { invalidResponse } from "../http-shared/no-response.ts";
import { decodeMysql } from "./mysql-values.ts";
import type { RemoteTarget } from "./options.ts";
import type { ArrayTypes } from "../../wire/typed-values.ts";

/** The fields of a `ResultBody` that the connector needs. */
interface RemoteResultJson {
  readonly fields: readonly Field[];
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
  { raw = false, rowMode, limit }: Partial<RunOptions>,
): Answer {
  if (!isResultJson(json)) throw invalidResponse("The response is not in holdfast's format");
  const { rows, rowsAffected, arrays } = json;
  const fields = json.fields.map(({ name, type, bytes }): Field =>
    bytes === true ? { name, type, bytes } : { name, type }
  );
  const command = typeof json.command === "string" ? json.command : "";
  try {
    if ((json.dialect ?? dialect) === "postgres") {
      const read = raw
        ? textsOf(fields, rows)
        : decode(fields, rows, rowMode, { zone: timestamp, arrays }).map((row, at) =>
          limit?.values?.correct?.(row, fields, (i) => rows[at]?.[i]) ?? row
        );
      const tag = command === "" ? "" : `${command} ${rowsAffected}`;
      return answerOf({ rows: read, fields, tag, warning: undefined });
    }
    const { lastInsertId } = json;
    const hasId = typeof lastInsertId === "string" || typeof lastInsertId === "number";
    return {
      rows: raw ? textsOf(fields, rows) : decodeMysql(fields, rows, rowMode),
      fields,
      rowsAffected,
      ...(hasId ? { lastInsertId } : {}),
    };
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    throw clientFailure(message, undefined, "answering", "usable");
  }
}

function isResultJson(json: unknown): json is RemoteResultJson {
  return typeof json === "object" && json !== null &&
    "rows" in json && Array.isArray(json.rows) &&
    "rowsAffected" in json && typeof json.rowsAffected === "number" &&
    "fields" in json && Array.isArray(json.fields) && json.fields.every(isField);
}

function isField(field: unknown): boolean {
  return typeof field === "object" && field !== null &&
    "name" in field && typeof field.name === "string" &&
    "type" in field && typeof field.type === "number";
}
