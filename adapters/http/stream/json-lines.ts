/**
 * Streams a result as NDJSON (`application/x-ndjson`): first `{"fields":[…]}`, then one line per row, and finally
 * `{"done":true,"rows":n,"servedBy":"…"}`, or `{"error":Problem}` after a failure.
 *
 * @module
 */

import type { QueryOptions, Result, Session, Transaction } from "../../../mod.ts";
import type { QueryBody } from "../../wire/statement.ts";
import { hasScope } from "../access/scope.ts";
import type { HttpApi, RouteContext } from "../http-api.ts";
import { EXPLAIN_OR_SHOW, keepReadOnly, streamRows } from "../read-only/read.ts";
import { refuseWrite } from "../read-only/refuse.ts";
import { isNoSessionError, rolledBack, withAdvisoryUnlock } from "../read-only/run.ts";
import { Refusal, toProblem } from "../refusal.ts";
import { JsonBuffer } from "../results/json-buffer.ts";
import { ResponseLimit } from "../results/response-limit.ts";
import { isPlainQuery, type LimitedResult } from "../results/run-statements.ts";
import type { RouteRequest } from "../serve.ts";
import { openBody, type Push } from "./body.ts";
import { formatOf } from "../values/request-values.ts";

const TYPE = "application/x-ndjson";

/** Whether the `Accept` header requests NDJSON. */
export function acceptsNdjson(c: RouteContext): boolean {
  return c.req.header("accept")?.toLowerCase().includes(TYPE) === true;
}

/** The session and options with which a streamed query runs. */
export interface NdjsonQuery {
  readonly session: Session;
  readonly options: QueryOptions;
  /** Loads the whole result, for a statement that cannot be streamed, and sets the bookmark. */
  readonly whole: () => Promise<LimitedResult>;
  readonly setBookmark: () => Promise<void>;
}

/** Responds with NDJSON. A failure before the first line produces an ordinary error response. */
export async function ndjsonResponse(
  api: HttpApi,
  { c, caller, body, slot: handlerSlot }: RouteRequest<QueryBody>,
  { session, options, whole, setBookmark }: NdjsonQuery,
): Promise<Response> {
  const { dialect } = api.db;
  const checked = hasScope(caller, "write") ? undefined : refuseWrite(body.statement, dialect);
  // A stream runs in a read-only transaction, so a statement that might write must not use it.
  const isStreamed = dialect === "postgres" && !EXPLAIN_OR_SHOW.test(body.statement) &&
    (checked !== undefined || isPlainQuery(api, body.statement));
  const errorChunk = (error: unknown): string => line({ error: toProblem(error).problem });
  const write = async (send: Push, signal: AbortSignal): Promise<void> => {
    // The stream must count towards the limit on concurrent requests, but the handler's slot is released when the
    // handler returns. Replace that slot with a slot that lasts until the stream ends.
    handlerSlot?.release();
    const slot = api.rateLimit.acquireRequestSlot(Date.now());
    const push: Push = async (chunk) => {
      slot.renew(Date.now(), api.limits.timeoutMs);
      await send(chunk);
    };
    try {
      await writeLines(push, signal);
    } finally {
      slot.release();
    }
  };
  const writeLines = async (push: Push, signal: AbortSignal): Promise<void> => {
    if (!isStreamed) return await pushWhole(await whole(), push);
    const read = (tx: Transaction, work: () => Promise<void>): Promise<void> =>
      checked ? withAdvisoryUnlock(tx, checked.callsUnknown === true, work) : work();
    // Before the stream, which may hold the only connection.
    await setBookmark();
    try {
      const pushGuarded: Push = (chunk) => rejectIfBlockingPool(api, push(chunk));
      await pushStream(api, { session, body, options: { ...options, signal }, read }, pushGuarded);
    } catch (error) {
      // A connector to another HTTP API cannot hold a transaction. Nothing was sent yet, so load the whole result instead.
      if (!isNoSessionError(error)) throw error;
      await pushWhole(await whole(), push);
    }
  };
  const readable = await openBody({ write, errorChunk });
  return c.body(readable, 200, { "Content-Type": TYPE, "X-Accel-Buffering": "no" });
}

/** How long a stalled reader may hold a database connection while other calls wait for one. */
const MAX_STALL_MS = 1_000;

/** Settles like `sent`, but rejects if the chunk stays unread while other calls wait for a database connection. */
function rejectIfBlockingPool({ db }: HttpApi, sent: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setInterval(() => {
      if (db.stats().total.waiting === 0) return;
      clearInterval(timer);
      reject(
        new Refusal(
          "TOO_SLOW",
          "The client read the result too slowly while other calls waited for a connection",
        ),
      );
    }, MAX_STALL_MS);
    const settle = (then: () => void): void => {
      clearInterval(timer);
      then();
    };
    sent.then(() => settle(resolve), (error: Error) => settle(() => reject(error)));
  });
}

async function pushWhole({ result, limit }: LimitedResult, push: Push): Promise<void> {
  const { fields, rows, servedBy } = result;
  const out = new JsonBuffer().write(line({ fields }));
  for (const row of limit.rowsOf(result, 0, "yes")) out.append(row).write("\n");
  await pushAll(out.write(line({ done: true, rows: rows.length, servedBy })), push);
}

async function pushAll(out: JsonBuffer, push: Push): Promise<void> {
  for (const chunk of out.flush().chunks.splice(0)) await push(chunk);
}

interface StreamedQuery {
  readonly session: Session;
  readonly body: QueryBody;
  readonly options: QueryOptions;
  readonly read: (tx: Transaction, work: () => Promise<void>) => Promise<void>;
}

/** One row of a stream may be this large even if `maxResultBytes` is less (our choice). */
const MAX_LINE_BYTES = 33_554_432;
/** The first row is sent at once, and later ones when they fill a chunk or are so many. */
const MAX_UNSENT_ROWS = 1_000;

async function pushStream(
  { limits: { maxResultBytes, maxStreamBytes = Infinity } }: HttpApi,
  { session, body, options, read }: StreamedQuery,
  push: Push,
): Promise<void> {
  const limit = new ResponseLimit(
    { maxRows: 1, maxResultBytes: Math.max(maxResultBytes, MAX_LINE_BYTES) },
    { isStream: true, values: formatOf(body), ifCancelled: () => "yes" },
  );
  // Cancels the statement, whose remaining rows would otherwise be read, and prevents a retry.
  const stop = new AbortController();
  const { signal } = stop;
  const onStop = (reason: unknown): void => stop.abort(reason);
  options.signal?.addEventListener("abort", () => stop.abort());
  let out = new JsonBuffer();
  let rows = 0;
  let servedBy = "";
  let failure: Error | undefined;
  const onOpen = (first: Result): void => {
    out = new JsonBuffer().write(line({ fields: first.fields }));
    servedBy = first.servedBy;
  };
  const onRow = (row: JsonBuffer): Promise<void> | undefined => {
    if (out.length + row.length > maxStreamBytes) {
      const message = "The stream has more bytes than the limit allows: select less data";
      throw new Refusal("TOO_LARGE", message, { executed: "yes" });
    }
    out.append(row).write("\n");
    return rows++ % MAX_UNSENT_ROWS === 0 || out.chunks.length > 0 ? pushAll(out, push) : undefined;
  };
  const terms = { ...options, signal, limit, index: 0, onOpen, onStop };
  try {
    await rolledBack(session, terms, async (tx) => {
      await read(tx, () => keepReadOnly(tx, body).then(() => streamRows(tx, body, terms, onRow)))
        .catch((error: Error) => {
          // Rows that were sent must not be repeated by a retry.
          if (rows === 0) throw error;
          failure = error;
        });
      return [];
    });
  } catch (error) {
    failure ??= error as Error;
  }
  if (failure === undefined) {
    return await pushAll(out.write(line({ done: true, rows, servedBy })), push);
  }
  if (rows > 0) await pushAll(out, push);
  throw signal.aborted ? signal.reason : failure;
}

function line(value: object): string {
  return `${JSON.stringify(value)}\n`;
}
