/**
 * Chooses the format of a request's values, and does the part of it that needs no connection.
 *
 * @module
 */

import type { RawRow, Result, Session } from "../../../../mod.ts";
import { JSON_FORMAT } from "../../../shared/api-format/json-format.ts";
import { readTyped, TYPED_FORMAT } from "../../../shared/api-format/typed-format.ts";
import type { QueryBody, StatementBody } from "../../../shared/api-format/statement.ts";
import type { HttpApi } from "../http-api.ts";
import type { BodyReservation } from "../limits/body-memory.ts";
import { measureJson } from "../limits/measure-json.ts";
import { Refusal } from "../refusal.ts";
import { readMysqlParameters } from "./mysql-parameters.ts";

/** How the connector encodes and decodes the values of a request. */
export type ValueFormat = typeof JSON_FORMAT;

/** The format of a request, and where it runs. */
export interface RequestValues {
  readonly api: HttpApi;
  readonly session: Session;
  readonly values?: ValueFormat | undefined;
}

/** Runs a query for types. A replica may not know a new one yet. */
function lookUp({ api, session }: RequestValues, query: string): Promise<Result<RawRow>> {
  return session.query<RawRow>(query, [], {
    raw: true,
    prepare: false,
    readPreference: "primaryPreferred",
    timeoutMs: api.limits.timeoutMs,
  });
}

/** The format that a body asks for. A `raw` request has none: its values are the database's texts. */
export function formatOf(
  { raw, typed }: Pick<QueryBody, "raw" | "typed">,
): ValueFormat | undefined {
  return raw !== true ? JSON_FORMAT : typed === true ? TYPED_FORMAT : undefined;
}

/** The statements with their parameters read in the request's format. Throws a `Refusal` for a malformed one. */
export async function readParameters(
  run: RequestValues,
  statements: readonly StatementBody[],
  reservation: BodyReservation,
): Promise<readonly StatementBody[]> {
  if (run.values === JSON_FORMAT && run.api.db.dialect === "mysql") {
    return await readMysqlParameters(
      statements,
      async (query) => (await lookUp(run, query)).fields,
    );
  }
  if (run.values !== TYPED_FORMAT) return statements;
  reservation.add(bytesOfDocuments(statements.flatMap(({ params = [] }) => params)));
  return statements.map(({ statement, params = [] }) => ({
    statement,
    params: params.map(typedValue),
  }));
}

/** A `Date` takes about 100 bytes, which is up to this many times the estimate for its string. */
const DATE_FACTOR = 4;

/** The memory of the JSON that `readTyped` parses. In the body it is a string, and was measured as one. */
function bytesOfDocuments(params: readonly unknown[]): number {
  let bytes = 0;
  for (const param of params) {
    if (!Array.isArray(param)) continue;
    const [kind, content, , elements] = param as unknown[];
    if (kind === "column" && Array.isArray(content)) bytes += bytesOfDocuments(content);
    else if (kind === "array" && typeof content === "string") {
      bytes += measureJson(content, Infinity).bytes * (elements === "dates" ? DATE_FACTOR : 1);
    }
  }
  return bytes;
}

/** The results with what `holdfast/remote` needs to decode them. */
export async function withArrayTypes(
  { api, session, values }: RequestValues,
  results: readonly Result<unknown>[],
): Promise<readonly Result<unknown>[]> {
  if (values !== TYPED_FORMAT) return results;
  // Only a client that expects PostgreSQL sends `typed`. It would read MySQL's type numbers as OIDs.
  if (api.db.dialect === "mysql") return results.map((result) => ({ ...result, dialect: "mysql" }));
  return await api.catalog.describe(results, (query) => lookUp({ api, session }, query));
}

function typedValue(given: unknown, index: number): unknown {
  try {
    return readTyped(given);
  } catch {
    // The error may quote the value.
    throw new Refusal(
      "MALFORMED",
      `Parameter ${
        index + 1
      } is not in the encoding of holdfast/remote: send the request without "typed"`,
    );
  }
}
