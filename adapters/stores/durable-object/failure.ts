/**
 * Explains a failed RPC call to the Durable Object that holds the shared state, using Cloudflare's error flags
 * (`overloaded`, `retryable`, `remote`).
 *
 * @module
 */

import { isHoldfastError, StoreError } from "../../../src/errors.ts";
import { quotaError } from "../cell/quota-error.ts";

/** Cloudflare's error for each daily limit: requests, duration, rows read and rows written. */
const QUOTA = /Exceeded allowed .* in Durable Objects free tier/i;

/** The error for a used-up quota; `undefined`: something else was thrown. */
export function quotaErrorOf(thrown: unknown): StoreError | undefined {
  return QUOTA.test(readRpcError(thrown).message) ? quotaError("durable-object") : undefined;
}

/** Converts an RPC error to a `StoreError`. The original message is dropped because it may contain a secret. */
export function storeErrorOf(thrown: unknown): Error {
  if (isHoldfastError(thrown)) return thrown;
  const error = readRpcError(thrown);
  return quotaErrorOf(thrown) ?? new StoreError(
    `The durable-object store ${describeFailure(error)}. ` +
      "Until it answers each isolate relies on its own health checks.",
    { overloaded: error.overloaded },
  );
}

/** What Cloudflare says about a failed call to any Durable Object. */
export interface RpcError {
  readonly message: string;
  readonly durableObjectReset: boolean;
  readonly overloaded: boolean;
  readonly remote: boolean;
  readonly retryable: boolean;
}

function describeFailure({ message, overloaded, remote, retryable }: RpcError): string {
  if (/does not (?:implement|support RPC)|is not a function|not an? RPC/i.test(message)) {
    return "reached an object of another class: the binding's class has to extend `coordinator(db, DurableObject)`, in the " +
      "same version everywhere";
  }
  if (overloaded) return "is overloaded: more isolates report than one object can take";
  if (remote) return "failed inside the object: its log says why";
  if (retryable) return "is temporarily unreachable";
  return "was not reached: is it bound, and its class migrated (`new_sqlite_classes`)";
}

export function readRpcError(thrown: unknown): RpcError {
  const error = typeof thrown === "object" && thrown !== null ? thrown : {};
  const is = (flag: string): boolean => flag in error && Reflect.get(error, flag) === true;
  return {
    message: "message" in error ? String(error.message) : "",
    overloaded: is("overloaded"),
    durableObjectReset: is("durableObjectReset"),
    remote: is("remote"),
    retryable: is("retryable"),
  };
}
