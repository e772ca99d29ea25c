/**
 * The rows of a statement. A session's plain read is sent as one request (`own-connection.ts`). Others use a portal, whose
 * first row comes by itself, as the answer of an ordinary statement: up to there it can be retried, and the driver can ask
 * for the types of its columns.
 *
 * On a connection of the stream's own the server then sends all others, and waits whenever the socket is not read. On its
 * caller's connection they are fetched in batches, between which other statements can run. Batches also take the place
 * of backpressure on a connection that cannot stop reading, such as a WebSocket.
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import type { Result, Row } from "../model/result.ts";
import type { ResultLimit } from "../model/result-limit.ts";
import type { Portal, Sink, Transfer } from "../model/transfer.ts";
import { readSql, type Sql } from "../options/statement.ts";
import { planFor } from "../statement/statement-cache.ts";
import type { Activity } from "./activity.ts";
import { BufferedIterator } from "./buffered-iterator.ts";
import { isPlainRead, type RunInside, type TransferHost } from "./host.ts";
import { readTransferOptions, type StreamOptions } from "./options.ts";
import { activityOn, runTransfer } from "./run-transfer.ts";
import { asPortal, SqlCursor } from "./sql-cursor.ts";
import { bytesOf } from "../model/values/size.ts";
import { driverOptions } from "../options/call.ts";

/** A batch is so many times as large as the one before, up to so many rows, or to about so many bytes (our choices). */
const GROWTH = 8;
const MAX_BATCH_ROWS = 2_000;
const MAX_BATCH_BYTES = 1_048_576;

type Fetch = (maxRows: number, sink: Sink<Row>) => Promise<unknown>;

/** What an adapter adds to the host of its stream. Its rows come in batches, each with its own `statement_timeout`. */
export interface StreamReader {
  /** Gets the answer with the columns, before the first row. */
  readonly onOpen?: (first: Result) => void;
  /** With it, the loop runs no other statement, and the transaction ends soon after it: the portal is left open. */
  readonly limit?: ResultLimit;
}

/** Nothing is sent or held before the first `next()`. Throws an `OptionError` or a `UsageError`. */
export function stream<R>(
  host: TransferHost & StreamReader,
  statement: Sql,
  params: readonly unknown[] | undefined,
  given: StreamOptions = {},
): AsyncIterableIterator<R> {
  const { client } = host.owner;
  const { text, params: values, fragment } = readSql(host.sender, statement, params);
  const options = readTransferOptions(given, host.kind, ["raw", "rowMode"]);
  const plan = planFor(client.plans, text, client.dialect);
  const call = {
    text,
    plan,
    params: [...values],
    fragment,
    options: driverOptions({
      ...options,
      limit: host.limit,
      values: given.values,
      watcher: given.watcher,
    }),
  };
  const { statements, intent, queryType } = plan.classification;
  if (statements !== 1 || intent === "transaction" || queryType === "copy") {
    throw new UsageError(
      'stream() takes one statement that returns rows. For COPY there is "holdfast/copy"',
    );
  }
  const activity = activityOn(host, options, plan);
  const work = async (run: RunInside, sink: Sink<Row>): Promise<void> => {
    const name = `holdfast_${client.runtime.random().toString(36).slice(2)}`;
    const portal: Portal = { emulate: asPortal(new SqlCursor(plan, name), host.limit) };
    const send = (transfer: Transfer) => run({ ...call, transfer });
    const first = await send({ kind: "open", portal });
    const { rows } = first;
    host.onOpen?.(first);
    for (const row of rows) sink.push(row, 0);
    await sink.drained();
    const fetch: Fetch = (maxRows, to) =>
      send({ kind: "fetch", portal, maxRows, sink: to, progress: activity });
    // No batch is handed out before its end: an error would abort the transaction under the loop's statements.
    const fetchWhole: Fetch = async (maxRows, to) => {
      const batch: [Row, number][] = [];
      const push = (row: Row, bytes: number): boolean => batch.push([row, bytes]) > 0;
      await send({
        kind: "fetch",
        portal,
        maxRows,
        sink: { push, drained: () => Promise.resolve() },
      });
      for (const [row, bytes] of batch) to.push(row, bytes);
    };
    if ((host.kind !== "session" || host.onOpen) && !host.limit) {
      if (rows.length > 0) await fetchBatches(fetchWhole, sink, activity, rows);
      await send({ kind: "close", portal });
    } else if (rows.length > 0 && !activity.isStopped) {
      await (portal.needsBatches || host.limit
        ? fetchBatches(fetch, sink, activity, rows)
        : fetch(0, sink));
      // A write is committed only if the loop comes to its end.
      if (!isPlainRead(plan, options)) await sink.drained();
    }
  };
  const rows = new BufferedIterator<Row>(activity, (sink) => {
    const statement = {
      ...call,
      options: { ...call.options, isWholeRead: true },
      transfer: { kind: "rows", sink, progress: activity },
    } as const;
    const whole = host.onOpen || host.limit ? undefined : { statement, sink };
    return runTransfer(host, { plan, options, activity, whole, work: (run) => work(run, sink) });
  });
  // The caller says what its rows look like.
  return rows as AsyncIterableIterator<R>;
}

/** No batch is read ahead. */
async function fetchBatches(
  fetch: Fetch,
  sink: Sink<Row>,
  activity: Activity,
  first: readonly Row[],
): Promise<void> {
  for (let maxRows = batchAfter(first.length, bytesOf(first)); !activity.isStopped;) {
    let count = 0;
    let bytes = 0;
    // The server waits for the loop only if the batch is far larger than expected.
    const hasRoom = (): boolean => bytes < 2 * MAX_BATCH_BYTES;
    const push = (row: Row, size: number): boolean => {
      count++;
      bytes += size;
      return sink.push(row, size) || hasRoom();
    };
    await fetch(maxRows, { push, drained: () => hasRoom() ? Promise.resolve() : sink.drained() });
    await sink.drained();
    if (count < maxRows) return;
    maxRows = batchAfter(count, bytes);
  }
}

function batchAfter(rows: number, bytes: number): number {
  return Math.min(MAX_BATCH_ROWS, Math.ceil(rows * Math.min(GROWTH, MAX_BATCH_BYTES / bytes)));
}
