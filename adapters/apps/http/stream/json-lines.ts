/**
 * Streams a result as NDJSON (`application/x-ndjson`): first `{"fields":[…]}`, then one line per row, and finally
 * `{"done":true,"rows":n,"servedBy":"…"}`, or `{"error":Problem}` after a failure.
 *
 * @module
 */

import { isHoldfastError, type Result } from "../../../../mod.ts";
import type { QueryBody } from "../../../shared/api-format/statement.ts";
import type { HttpApi, RouteContext } from "../http-api.ts";
import { Refusal, toProblem } from "../refusal.ts";
import { JsonBuffer } from "../results/json-buffer.ts";
import { ResponseLimit } from "../results/response-limit.ts";
import type { LimitedResult } from "../results/run-statements.ts";
import type { RouteRequest } from "../serve.ts";
import { openBody, type Push } from "./body.ts";
import { type RowSource, rowSourcesOf, type SourceQuery } from "./row-source.ts";

const TYPE = "application/x-ndjson";

/** Whether the `Accept` header requests NDJSON. */
export function acceptsNdjson(c: RouteContext): boolean {
  return c.req.header("accept")?.toLowerCase().includes(TYPE) === true;
}

/** How the query of an NDJSON request runs. */
export interface NdjsonQuery extends SourceQuery {
  /** Loads the whole result, for a statement that cannot be streamed, and sets the bookmark. */
  readonly whole: (api: HttpApi) => Promise<LimitedResult>;
  /** Also returns the bookmark, if the caller has asked for it. */
  readonly setBookmark: () => Promise<string | undefined>;
}

/** What is held at once, a row of a stream or a whole result, may be this large even if `maxResultBytes` is less (our choice). */
const MAX_HELD_BYTES = 33_554_432;

/** Responds with NDJSON. A failure before the first line produces an ordinary error response. */
export async function ndjsonResponse(
  { c, slot: handlerSlot, reservation }: RouteRequest<QueryBody>,
  query: NdjsonQuery,
): Promise<Response> {
  const { api } = query, sources = rowSourcesOf(query);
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
    for (const source of sources) if (await pushStream(query, source, push, signal)) return;
    const { limits } = api, { maxStreamBytes = Infinity } = limits;
    const maxResultBytes = Math.max(
      limits.maxResultBytes,
      Math.min(maxStreamBytes, MAX_HELD_BYTES),
    );
    await pushWhole(await query.whole({ ...api, limits: { ...limits, maxResultBytes } }), push);
  };
  // The statement's parameters stay in memory until the stream has ended.
  reservation.retain();
  const readable = await openBody({
    write,
    errorChunk,
    // By then the statement has ended, and the caller has had time to read why.
    timeoutMs: api.limits.streamMs + api.limits.timeoutMs,
    onEnd: () => reservation.release(),
  });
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
    sent.finally(() => clearInterval(timer)).then(resolve, reject);
  });
}

async function pushWhole({ result, limit }: LimitedResult, push: Push): Promise<void> {
  const { fields, rows, servedBy } = result;
  const out = new JsonBuffer().write(line({ fields }));
  for (const row of limit.rowsOf(result, 0, "yes")) out.append(row).write("\n");
  await pushAll(out.write(line({ done: true, rows: rows.length, servedBy })), push);
}

/** Takes one chunk at a time, so that after a failure another call sends the rest in its order. */
async function pushAll(out: JsonBuffer, push: Push): Promise<void> {
  const { chunks } = out.flush();
  for (let chunk = chunks.shift(); chunk !== undefined; chunk = chunks.shift()) await push(chunk);
}

/** The first row is sent at once, and later ones when they fill a chunk or are so many. */
const MAX_UNSENT_ROWS = 1_000;

/**
 * Returns `false` if nothing was sent or committed, and the statement has to run in another way.
 *
 * The lines of a statement that may write are held back up to `maxResultBytes`. So a small result is committed before its
 * response begins, and has the status and the bookmark header of an ordinary call.
 */
async function pushStream(
  { api, session, values, setBookmark }: NdjsonQuery,
  source: RowSource,
  push: Push,
  disconnected: AbortSignal,
): Promise<boolean> {
  const { maxResultBytes, maxStreamBytes = Infinity } = api.limits, { mayWrite } = source;
  const heldLength = mayWrite ? maxResultBytes : 0, executed = mayWrite ? "no" : "yes";
  const limit = new ResponseLimit(
    { maxRows: 1, maxResultBytes: Math.max(maxResultBytes, MAX_HELD_BYTES) },
    { isStream: true, values, ifCancelled: () => executed },
  );
  // Cancels the statement, whose remaining rows would otherwise be read, and prevents a retry.
  const stop = new AbortController();
  const { signal } = stop;
  const onStop = (reason: unknown): void => stop.abort(reason);
  disconnected.addEventListener("abort", () => stop.abort());
  let out = new JsonBuffer(), rows = 0, servedBy = "", hasBegun = false;
  // Until the response has a body, only the request's signal tells of a disconnect.
  session["~defaults"].signal?.addEventListener("abort", () => hasBegun || stop.abort());
  const onOpen = (first: Result): void => {
    out = new JsonBuffer().write(line({ fields: first.fields }));
    servedBy = first.servedBy;
  };
  const onRow = (row: JsonBuffer): Promise<void> | undefined => {
    if (out.length + row.length > Math.max(maxStreamBytes, heldLength)) {
      const message = "The stream has more bytes than the limit allows: select less data";
      throw new Refusal("TOO_LARGE", message, { executed });
    }
    out.append(row).write("\n");
    const isDue = rows++ % MAX_UNSENT_ROWS === 0 || out.chunks.length > 0;
    if (!isDue || out.length <= heldLength) return undefined;
    hasBegun = true;
    return pushAll(out, (chunk) => rejectIfBlockingPool(api, push(chunk)));
  };
  // Before the stream, which may hold the only connection.
  if (!mayWrite) await setBookmark();
  try {
    await source.run({ signal, limit, index: 0, onOpen, onStop, executed }, onRow);
  } catch (error) {
    if (!hasBegun && source.mayRunAgain(error)) return false;
    if (hasBegun) await pushAll(out, push);
    const mayBeCommitted = mayWrite && isHoldfastError(error) && error.executed !== "no";
    throw signal.aborted && !mayBeCommitted ? signal.reason : error;
  }
  const bookmark = mayWrite ? await setBookmark() : undefined;
  await pushAll(out.write(line({ done: true, rows, servedBy, bookmark })), push);
  return true;
}

function line(value: object): string {
  return `${JSON.stringify(value)}\n`;
}
