/**
 * `COPY … FROM STDIN`, of data in the statement's format or of rows of values.
 *
 * @module
 */

import type { Result } from "../../src/model/result.ts";
import type { Sql } from "../../src/options/statement.ts";
import { isSqlFragment } from "../../src/statement/tag/fragment.ts";
import type { RunInside } from "../../src/streaming/host.ts";
import { readTransferOptions, type TransferOptions } from "../../src/streaming/options.ts";
import { activityOn, runTransfer } from "../../src/streaming/run-transfer.ts";
import { CopyIn } from "./copy-in.ts";
import { withoutData } from "./redact.ts";
import { type CopyTable, RowEncoder } from "./rows.ts";
import { type CopySource, type Destination, SourceReader } from "./source.ts";
import { planOfCopy } from "./statement.ts";
import { type CopyTarget, hostOf } from "./target.ts";

/** The options of {@link copyFrom}. In a transaction its own timeout applies. */
export type CopyFromOptions = Omit<TransferOptions, "intent" | "readPreference">;

/**
 * Runs a `COPY … FROM STDIN` with data in the statement's format, cut into chunks anywhere. It is retried until the data
 * is first sent. The result's `rowsAffected` is the number of rows.
 *
 * @throws a `HoldfastError`. Nothing is kept if its `executed` is `no`, as it is for all that happens before the commit.
 * An error of the source is the `cause` of an `AbortedError`.
 */
export function copyFrom(
  target: CopyTarget,
  statement: Sql,
  data: CopySource<string | Uint8Array> | string | Uint8Array,
  options?: CopyFromOptions,
): Promise<Result>;
/** Copies rows into a table: objects, or arrays in the order of `columns`. Values are written as parameters are. */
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
  const plan = planOfCopy(host, rows?.statement ?? into as Sql, "from stdin");
  let onReady: (to: Destination) => void;
  // No attempt follows the one that gets this far.
  const ready = new Promise<Destination>((resolve) => onReady = resolve);
  const work = async (run: RunInside): Promise<Result> => {
    await rows?.describe(run);
    const handler: CopyIn = new CopyIn(activity, {
      ready: (types) => onReady({ copy: handler, types }),
      refused: withoutData,
    });
    const transfer = { kind: "copy", handler, progress: activity } as const;
    return await run({ text: plan.text, params: [], transfer }).finally(() => handler.fail());
  };
  activity.start();
  try {
    const running = runTransfer(host, { plan, options, activity, work });
    if (!activity.isStopped) void source.send(ready, rows);
    const result = await running;
    if (result === undefined) throw activity.reason as Error; // only a reason stops it
    return result;
  } catch (error) {
    throw activity.errorFor(error);
  } finally {
    activity.end();
    source.close();
  }
}
