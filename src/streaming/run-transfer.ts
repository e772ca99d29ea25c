/**
 * Runs a stream or a COPY in a transaction: its caller's, or else one of its own.
 *
 * @module
 */

import { ClosedError, UsageError } from "../errors.ts";
import type { ExclusiveUse } from "../model/transfer.ts";
import { deferCall } from "../sessions/deferred-call.ts";
import type { Plan } from "../statement/statement-cache.ts";
import { Activity, type ActivityLimits } from "./activity.ts";
import {
  refuseConnector,
  type RunInside,
  type SessionHost,
  type TransferCall,
  type TransferHost,
} from "./host.ts";
import { runOnOwnConnection } from "./own-connection.ts";

const IN_STREAM =
  "A stream is open on this connection, in a transaction of its own. To run other statements in its loop, begin a " +
  "transaction before it";

/** The activity of a new transfer. Throws a `UsageError` if no connector of the client can do it. */
export function activityOn(
  host: TransferHost,
  { signal, idleTimeoutMs }: ActivityLimits,
  plan?: Plan,
): Activity {
  const { client } = host.owner;
  refuseConnector(client, plan);
  signal ??= host.kind === "session" ? host.signal : undefined;
  return new Activity(client.runtime.clock, { signal, idleTimeoutMs });
}

/** May resolve to `undefined` if it was stopped. */
export async function runTransfer<T>(
  host: TransferHost,
  call: TransferCall<T>,
): Promise<T | undefined> {
  const { client } = host.owner;
  if (client.deferredCalls > 0) return await deferCall(client, () => runTransfer(host, call));
  if (call.activity.isStopped) return undefined;
  return await (host.kind === "session" ? runOnOwnConnection(host, call) : runOnPinned(host, call));
}

async function runOnPinned<T>(
  host: Exclude<TransferHost, SessionHost>,
  { plan, options: { timeoutMs, signal }, activity, work, copy }: TransferCall<T>,
): Promise<T | undefined> {
  const { owner } = host;
  // A `begin` or `commit` that was not awaited decides whether a transaction is open.
  const earlier = host.kind === "reserved" && !owner.exclusiveUse
    ? host.owner.flushBegin()
    : undefined;
  // A COPY takes the connection before it waits: its source is running already.
  if (earlier && !copy) await earlier;
  refuseConnector(owner.client, plan, owner.endpointId);
  if (owner.exclusiveUse) throw new UsageError(owner.exclusiveUse.refusal);
  const isIdle = (): boolean => host.kind === "reserved" && host.owner.transactionState === "idle";
  const run: RunInside = (call) => {
    if (host.kind === "transaction") return host.run(call);
    // Its clean-up has to be sent after the signal has fired.
    return host.owner.run({ ...call, timeoutMs, signal: activity.isStopped ? undefined : signal });
  };
  if (!isIdle() && !copy) return await work(run);
  let isEnding = false;
  const use: ExclusiveUse = {
    refusal: IN_STREAM,
    ...copy,
    stop: () => {
      if (isEnding) return;
      activity.stop(
        new ClosedError("The transaction or reservation ended before its stream or COPY"),
      );
    },
  };
  owner.exclusiveUse = use;
  const runAlone: RunInside = (call) => {
    owner.exclusiveUse = undefined;
    const result = run(call);
    owner.exclusiveUse = use;
    return result;
  };
  if (earlier) await earlier;
  const begins = isIdle();
  try {
    if (!begins) return await work(runAlone);
    await runAlone({ text: "begin", params: [] });
    const value = await work(runAlone);
    isEnding = true;
    const { isStopped } = activity;
    await runAlone({ text: isStopped ? "rollback" : "commit", params: [] });
    return isStopped ? undefined : value;
  } catch (error) {
    // If this fails, the connection is lost, and its transaction with it.
    if (begins && !isIdle()) {
      await runAlone({ text: "rollback", params: [] }).catch(() => undefined);
    }
    throw error;
  } finally {
    owner.exclusiveUse = undefined;
  }
}
