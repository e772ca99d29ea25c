/**
 * Sends statements to Neon over HTTP (`POST …/sql`), in the format of `@neondatabase/serverless` 1.2.0
 * (`src/httpQuery.ts`). That driver is not used here: its settings are global to all endpoints, it runs a query again
 * each time the query's promise is awaited, and it hides error details.
 *
 * @module
 */

import type { RunningRequest } from "../../shared/fetch/request-slot.ts";
import type { ResultLimit } from "../../../src/model/result-limit.ts";
import type { RowReader } from "./values.ts";
import type { Answer, Field } from "../../../src/model/result.ts";
import type { Isolation, TransactionTerms } from "../../../src/model/transaction.ts";
import { answerOf } from "../../shared/postgres/protocol/answer.ts";
import { clientFailure, unreadable } from "../../shared/postgres/protocol/failure.ts";
import { fetchText } from "../../shared/fetch/send-once.ts";
import type { NeonTarget } from "./options.ts";
import { isToken, type Secrets } from "./secrets.ts";
import { httpFailure } from "./http-errors.ts";
import { batchResults, invalidResponse, isResult } from "../../shared/fetch/no-response.ts";
import { textsOf } from "../../shared/postgres/types/text-values.ts";
import { parseJson } from "../../shared/web/exact-json.ts";

/** A statement with its parameters encoded as text. */
export interface EncodedStatement {
  readonly text: string;
  readonly params: readonly (string | null)[];
  /** Whether this is an internal query, such as a health check, and not a statement of the application. */
  readonly isInternal: boolean;
  readonly limit?: ResultLimit | undefined;
  /** With a limit, the rows of a WebSocket are decoded as they arrive. */
  readonly readRows?: ((fields: readonly Field[]) => RowReader) | undefined;
}

/** Runs one statement. Rejects only with a `Failure`. Aborting the request makes Neon cancel the statement. */
export async function runHttpQuery(
  target: NeonTarget,
  secrets: Secrets,
  statement: EncodedStatement,
  running: RunningRequest,
): Promise<Answer> {
  const { text, params, isInternal, limit } = statement;
  if (target.startup !== undefined && !isInternal) {
    const batch = { statements: [statement], terms: NO_TERMS };
    const [answer] = await runHttpBatch(target, secrets, batch, running);
    return answer as Answer; // A batch returns one result per statement.
  }
  const body = { query: text, params };
  return parseResult(await send(target, secrets, { body, running, isInternal, limit }));
}

/** Runs several statements in one request. Neon wraps them in a transaction and commits before it responds. */
export async function runHttpBatch(
  target: NeonTarget,
  secrets: Secrets,
  { ahead = [], statements, terms }: {
    /** Run before the URL's settings are applied, so they may end a transaction. Their results come first. */
    readonly ahead?: readonly EncodedStatement[];
    readonly statements: readonly EncodedStatement[];
    readonly terms: TransactionTerms;
  },
  running: RunningRequest,
): Promise<readonly Answer[]> {
  const startup = target.startup?.terms;
  const settings = settingsOf(target);
  const queryOf = ({ text, params }: EncodedStatement): object => ({ query: text, params });
  const queries = [...ahead.map(queryOf), ...settings, ...statements.map(queryOf)];
  const json = await send(target, secrets, {
    headers: headersOf({
      readOnly: terms.readOnly || startup?.readOnly === true,
      isolation: terms.isolation ?? startup?.isolation,
      deferrable: terms.deferrable || startup?.deferrable === true,
    }),
    body: { queries },
    limit: statements.at(-1)?.limit,
    running,
  });
  const results = batchResults(json, queries.length);
  return [...results.slice(0, ahead.length), ...results.slice(ahead.length + settings.length)]
    .map(parseResult);
}

/** Returns the query, if any, that applies the settings in the URL's `options` to the request's transaction. */
function settingsOf({ startup }: NeonTarget): readonly object[] {
  const settings = startup?.settings ?? [];
  if (settings.length === 0) return [];
  const calls = settings.map((_, i) => `pg_catalog.set_config($${2 * i + 1}, $${2 * i + 2}, true)`);
  return [{ query: `select ${calls.join(", ")}`, params: settings.flat() }];
}

/** A batch with these is like a single statement. */
export const NO_TERMS: TransactionTerms = {
  readOnly: false,
  isolation: undefined,
  deferrable: false,
};

/** The isolation levels as Neon's proxy spells them (`sql_over_http.rs`). */
const LEVELS: Readonly<Record<Isolation, string>> = {
  "read committed": "ReadCommitted",
  "repeatable read": "RepeatableRead",
  serializable: "Serializable",
};

function headersOf({ isolation, readOnly, deferrable }: TransactionTerms): Record<string, string> {
  return {
    ...(isolation === undefined ? {} : { "Neon-Batch-Isolation-Level": LEVELS[isolation] }),
    ...(readOnly ? { "Neon-Batch-Read-Only": "true" } : {}),
    ...(deferrable ? { "Neon-Batch-Deferrable": "true" } : {}),
  };
}

interface NeonRequest {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: object;
  readonly limit: ResultLimit | undefined;
  readonly running: RunningRequest;
  readonly isInternal?: boolean;
}

async function send(
  target: NeonTarget,
  secrets: Secrets,
  { headers, body, running, isInternal = false, limit }: NeonRequest,
): Promise<unknown> {
  const { password, authToken } = secrets;
  if (authToken !== undefined && !isToken(authToken)) {
    const message =
      "The authToken is not a token: it is empty, or has blanks or control characters";
    throw clientFailure(message, "AUTH_TOKEN", "connecting", "broken");
  }
  secrets.connectionString ??= connectionString(target, password);
  const [response, text] = await fetchText({
    url: target.sqlUrl,
    fetch: target.fetch,
    headers: {
      "Neon-Connection-String": secrets.connectionString,
      "Neon-Raw-Text-Output": "true",
      "Neon-Array-Mode": "true",
      ...(authToken === undefined ? undefined : { Authorization: `Bearer ${authToken}` }),
      ...headers,
    },
    signal: running.abort.signal,
    slots: running.slots,
    body,
    isBackground: isInternal,
  }, limit);
  const { status } = response;
  if (status !== 200) throw httpFailure(status, text, response.headers.get("Retry-After"));
  const json = parseJson(text);
  if (json === undefined) throw invalidResponse("The response is not JSON");
  return json;
}

function connectionString(target: NeonTarget, password: string | undefined): string {
  const { host, port, database, user, options, applicationName } = target;
  const secret = password === undefined ? "" : `:${encodeURIComponent(password)}`;
  const address = port === undefined ? host : `${host}:${port}`;
  const search = new URLSearchParams({ application_name: applicationName });
  if (options !== undefined) search.set("options", options);
  const login = `${encodeURIComponent(user)}${secret}`;
  return `postgresql://${login}@${address}/${encodeURIComponent(database)}?${search.toString()}`;
}

/** The fields of Neon's JSON result that the connector needs. `@neondatabase/serverless` relies on the same fields. */
interface NeonResultJson {
  readonly fields: readonly NeonField[];
  readonly rows: readonly (readonly unknown[])[];
  readonly command?: unknown;
  readonly rowCount?: unknown;
}

function parseResult(json: unknown): Answer {
  if (!isResult<NeonResultJson>(json, "dataTypeID")) {
    throw invalidResponse("The response has no rows or no fields");
  }
  const fields: Field[] = json.fields.map(fieldOf);
  const command = typeof json.command === "string" ? json.command : "";
  if (command === "BEGIN" || command === "START") {
    const message = "A transaction cannot outlast its HTTP request";
    throw clientFailure(message, "NO_SESSION", "answering", "usable");
  }
  return toRawAnswer(fields, json.rows, command && `${command} ${Number(json.rowCount ?? 0)}`);
}

/** Converts a result to an `Answer` with raw text rows. Throws a `Failure` if a row is malformed. */
export function toRawAnswer(
  fields: readonly Field[],
  rows: NeonResultJson["rows"],
  tag: string,
): Answer {
  try {
    return answerOf({ rows: textsOf(fields, rows), fields, tag, warning: undefined });
  } catch (error) {
    throw unreadable(error, "broken");
  }
}

/** A column, as both Neon's proxy and its driver describe it. */
export interface NeonField {
  readonly name: string;
  readonly dataTypeID: number;
  readonly tableID?: number;
  readonly columnID?: number;
  readonly dataTypeSize?: number;
  readonly dataTypeModifier?: number;
}

/** As with the TCP driver, `origin` is not enumerable. */
export function fieldOf(field: NeonField): Field {
  const { name, dataTypeID: type, tableID: table = 0, columnID: column = 0 } = field;
  const { dataTypeSize: size = -1, dataTypeModifier: modifier = -1 } = field;
  return Object.defineProperty({ name, type }, "origin", {
    value: { table, column, size, modifier },
  });
}
