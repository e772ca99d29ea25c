/**
 * The stored result: a statement's result as it is kept with its idempotency key.
 *
 * An object of a class, which a type parser may return, cannot be made again from its fields. Rows that hold one are
 * stored as the database's texts, and the connector parses those again for a later call.
 *
 * @module
 */

import type { Result } from "../model/result.ts";
import type { RowTexts, StoredRows } from "../model/row-texts.ts";
import type { Connector, DriverOptions } from "../ports/connector.ts";
import type { Runtime } from "../ports/runtime.ts";
import { decode, encode, encodeTexts, isPlain, type Makers } from "./rules/codec.ts";
import type { ExactlyOnceClient } from "./state.ts";

/**
 * The most attempts that the option allows. Only the deadline ends the call, because all of its
 * effects are in the database.
 */
export const TO_THE_DEADLINE = 100;

/** The options of statements whose results are stored with a key: the connector notes the texts of their rows. */
export function notingTexts(
  client: ExactlyOnceClient,
  options: DriverOptions | undefined,
): DriverOptions | undefined {
  if (options?.raw === true || !parserOf(client)) return options;
  return { ...options, rowTexts: new Map() };
}

/** The result as text. Throws an `Unkeepable`. */
export function keepResult(
  { kind, rows, fields, rowsAffected, lastInsertId, command }: Result<unknown>,
  options: DriverOptions | undefined,
): string {
  const worded = command === undefined ? undefined : { command };
  const kept = { kind, rows, fields, rowsAffected, lastInsertId, ...worded };
  const sources = rows.map((row) => options?.rowTexts?.get(row));
  if (!sources.every((one): one is RowTexts => one !== undefined) || isPlain(rows)) {
    return encode(kept);
  }
  const texts = sources.map((source) => source.texts);
  return encodeTexts({ ...kept, rows: [] }, { fields, texts, format: sources[0]?.format?.() });
}

/** The result of a text that `keepResult` made, and that was found on `endpoint`. */
export function reviveResult<R>(
  client: ExactlyOnceClient,
  outcome: string,
  endpoint: string,
  options: DriverOptions | undefined,
): Result<R> {
  const { parseRows } = parserOf(client, endpoint) ?? {};
  const rowsOf = parseRows && ((rows: StoredRows) => parseRows(rows, options ?? {}));
  // As `keepResult` or a marked statement wrote it.
  const stored = decode(outcome, { ...makersIn(client.runtime), rowsOf }) as
    | number
    | Partial<Result<R>>;
  const kept: Partial<Result<R>> = typeof stored === "number" ? { rowsAffected: stored } : stored;
  if (typeof kept !== "object") throw new TypeError("The stored value is no result");
  const { kind = "command", rows = [], fields = [], rowsAffected = 0 } = kept;
  const { lastInsertId, command } = kept;
  return {
    kind,
    rows,
    fields,
    rowsAffected,
    ...(lastInsertId === undefined ? undefined : { lastInsertId }),
    ...(command === undefined ? undefined : { command }),
    servedBy: "",
    attempts: 0,
    elapsedMs: 0,
  };
}

/** A connector that parses stored texts: that of the endpoint, if it does. */
function parserOf({ endpoints }: ExactlyOnceClient, endpoint = ""): Connector | undefined {
  return [endpoints.get(endpoint), ...endpoints.values()]
    .find((one) => one?.connector.parseRows !== undefined)?.connector;
}

/** How this runtime makes dates and buffers. */
export function makersIn({ dateOf, temporalOf, bufferOf }: Runtime): Makers {
  return {
    temporalOf,
    dateOf: dateOf ?? ((epochMs): unknown => epochMs),
    bufferOf: bufferOf ?? ((bytes): Uint8Array => bytes),
  };
}
