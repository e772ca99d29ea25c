/**
 * `COPY … FROM STDIN`, from data that is already formatted or from rows of JavaScript values.
 *
 * @module
 */

import { runCopy } from "./run-copy.ts";
import { withCallerStack } from "../../../src/async/caller-stack.ts";
import type { Result } from "../../../src/model/result.ts";
import type { Sql } from "../../../src/options/statement.ts";
import { isSqlFragment } from "../../../src/statement/tag/fragment.ts";
import type { RunInside } from "../../../src/streaming/host.ts";
import { readTransferOptions, type TransferOptions } from "../../../src/streaming/options.ts";
import { activityOn } from "../../../src/streaming/run-transfer.ts";
import { CopyIn } from "./copy-in.ts";
import { withoutData } from "./redact.ts";
import { type CopyTable, RowEncoder } from "./rows.ts";
import { type CopyDestination, type CopySource, SourceReader } from "./source.ts";
import { formatOf, planOfCopy } from "./statement.ts";
import { type CopyTarget, hostOf } from "./target.ts";

/** The options of {@link copyFrom}. Inside a transaction, the transaction's timeout applies. */
export type CopyFromOptions = Omit<TransferOptions, "intent" | "readPreference">;

/**
 * Runs a `COPY … FROM STDIN` with data in the format that the statement names. Chunks need not end at row boundaries.
 * A byte order mark at the start of the data is dropped. The COPY is retried only before any data is sent. The result's `rowsAffected` is the number of rows.
 *
 * @throws a `HoldfastError`. If its `executed` is `no`, as for every error before the commit, no row was stored. An
 *   error of the source becomes the `cause` of an `AbortedError`.
 */
export function copyFrom(
  target: CopyTarget,
  statement: Sql,
  data: CopySource<string | Uint8Array> | string | Uint8Array,
  options?: CopyFromOptions,
): Promise<Result>;
/** Copies rows into a table: objects, or arrays in the order of `columns`. Values are encoded like parameters. */
export function copyFrom(
  target: CopyTarget,
  into: CopyTable,
  rows: CopySource<object>,
  options?: CopyFromOptions,
): Promise<Result>;
export async function copyFrom(
  target: CopyTarget,
  into: Sql | CopyTable,
  data: unknown,
  given: CopyFromOptions = {},
): Promise<Result> {
  const host = hostOf(target);
  const options = readTransferOptions(given, host.kind);
  const activity = activityOn(host, options);
  const source = new SourceReader(data, activity);
  const rows = typeof into === "string" || isSqlFragment(into) ? undefined : new RowEncoder(into);
  const { plan, fragment } = planOfCopy(host, rows?.statement ?? into as Sql, "from stdin");
  if (rows === undefined) source.expectMark(formatOf(plan.text));
  let onReady: (to: CopyDestination) => void;
  // All attempts of the COPY can share this promise, because no retry happens after it has resolved.
  const ready = new Promise<CopyDestination>((resolve) => onReady = resolve);
  const work = async (run: RunInside): Promise<Result> => {
    await rows?.describe(run);
    const handler: CopyIn = new CopyIn(activity, {
      ready: (types) => onReady({ copy: handler, types }),
      refused: withoutData,
    });
    const transfer = { kind: "copy", handler, progress: activity } as const;
    return await run({ text: plan.text, plan, params: [], fragment, transfer }).finally(() =>
      handler.fail()
    );
  };
  activity.start();
  try {
    const running = runCopy(host, { plan, options, activity, work });
    if (!activity.isStopped) void source.send(ready, rows);
    const result = await running;
    if (result === undefined) throw activity.reason as Error; // the COPY was stopped early
    return result;
  } catch (error) {
    throw withCallerStack(activity.errorFor(error));
  } finally {
    activity.end();
    source.close();
  }
}
