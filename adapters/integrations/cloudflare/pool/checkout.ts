/**
 * A checkout is a Worker's use of the connection pool for one statement or transaction. This module runs in the Durable
 * Object that holds the pool: it executes the statements, and cleans up when the Worker's request ends.
 *
 * @module
 */

import type { Row, ValueFormat } from "../../../../src/model/result.ts";
import { replaceExactNumbers } from "../../../../src/model/values/exact-number.ts";
import type { RunOptions } from "../../../../src/ports/connector.ts";
import { asFailure, type PoolProxyClient } from "../../../../src/entries/create-pool-proxy.ts";
import { fromCloneable, plainCopyOf } from "./cloneable.ts";
import {
  factsOf,
  type LivenessCallback,
  type NamedFormat,
  type PoolCheckout,
  type RpcOutcome,
  type StatementReply,
} from "./rpc-messages.ts";
import { JSON_FORMAT } from "../../../shared/api-format/json-format.ts";
import { TYPED_FORMAT } from "../../../shared/api-format/typed-format.ts";

/**
 * After a statement has run this long, the object calls the liveness callback: a function in the Worker, whose call
 * rejects if the Worker's request is cancelled. The runtime itself does not signal a cancellation while an RPC call is
 * running. Shorter statements are left to finish.
 */
const WATCH_AFTER_MS = 500;

const FORMATS: Readonly<Record<NonNullable<ValueFormat["name"]>, ValueFormat>> = {
  json: JSON_FORMAT,
  typed: TYPED_FORMAT,
};

/** The liveness callback as an RPC stub. To outlive the call that passed it, a stub must be copied with `dup()`. */
export type LivenessStub = LivenessCallback & Partial<Disposable> & { dup?(): LivenessStub };

/** Creates a checkout to return over RPC. The runtime disposes it when the Worker releases it or the request ends. */
export function createCheckout(
  createPoolClient: () => PoolProxyClient,
  given: LivenessStub,
): PoolCheckout & Disposable {
  const liveness = given.dup?.() ?? given;
  let poolClient: PoolProxyClient | undefined;
  let hasEnded = false;
  let isWatching = false;

  const end = (): void => {
    hasEnded = true;
    poolClient?.end();
  };

  /** Ends the checkout when the liveness callback resolves (checkout released) or rejects (request ended). */
  const watchCaller = (): void => {
    if (isWatching || hasEnded) return;
    isWatching = true;
    liveness().then(end, end);
  };

  const client = (): PoolProxyClient => {
    if (poolClient === undefined) {
      poolClient = createPoolClient();
      // Notify the Worker of a lost database connection, then end the checkout even if the notification fails.
      poolClient.onLost = () => void liveness("lost").then(end, end);
    }
    if (hasEnded) poolClient.end();
    return poolClient;
  };

  const run = async (
    text: string,
    params: readonly unknown[],
    { format, ...options }: RunOptions & NamedFormat,
  ): Promise<StatementReply> => {
    const timer = setTimeout(watchCaller, WATCH_AFTER_MS);
    const done = await outcomeOf(async () => {
      const result = await client().run(text, fromCloneable(params), {
        ...options,
        values: format && FORMATS[format],
      });
      // RPC cannot clone a driver's own array and row classes, nor an `ExactNumber`.
      const rows = Array.from(result.rows, plain);
      return { ...result, rows: replaceExactNumbers(rows, plainCopyOf) };
    });
    clearTimeout(timer);
    return { ...done, holds: poolClient?.holds ?? false, toldRole: poolClient?.toldRole };
  };

  return {
    run: (text, params, prepare, more) => run(text, params, { ...more, prepare }),
    runRaw: (text, params, prepare, more) => run(text, params, { ...more, prepare, raw: true }),
    runWithSettings: run,
    async promote(): Promise<RpcOutcome<undefined>> {
      // Watch for cancellation at once, without the usual delay: a promotion that continues after its caller is gone
      // could leave two primaries.
      watchCaller();
      return await outcomeOf(() => client().promote().then(() => undefined));
    },
    cut(): Promise<void> {
      end();
      return Promise.resolve();
    },
    [Symbol.dispose](): void {
      end();
      liveness[Symbol.dispose]?.();
    },
  };
}

function plain(row: Row): Row {
  const isPlain = Array.isArray(row) || Object.getPrototypeOf(row) === Object.prototype;
  return isPlain ? row : { ...row };
}

/**
 * Runs `work` and returns its result or failure as plain data. Never rejects: an error thrown over RPC loses its class
 * and is logged as uncaught in the object.
 */
export async function outcomeOf<T>(work: () => T | Promise<T>): Promise<RpcOutcome<T>> {
  try {
    return { done: await work() };
  } catch (thrown) {
    return { failed: factsOf(asFailure(thrown)) };
  }
}
