/**
 * Converts the error of an RPC call to a pool object (the Durable Object that holds the connections) into a `Failure`,
 * using Cloudflare's error flags (`overloaded`, `remote`, `durableObjectReset`). The original message is dropped
 * because it may contain a secret.
 *
 * @module
 */

import { Failure } from "../../../../src/model/failure.ts";
import { requestLimit } from "../../../shared/runtimes/request-limit.ts";
import { readRpcError } from "../../../stores/durable-object/failure.ts";
import { connectionFailure } from "../../../shared/postgres/protocol/failure.ts";

/** The runtime's messages for a value that cannot be cloned or is too large for RPC. */
const UNCLONABLE = /could not be cloned|could not serialize|RPC arguments or return values/i;
/**
 * The runtime's message for a call that was rejected before it ran. The `overloaded` flag alone does not prove that:
 * workerd also sets it when an object runs out of memory or CPU time, possibly in the middle of a statement
 * (`KJ_EXCEPTION(OVERLOADED, "broken.exceededMemory; …")` in actor-cache.c++).
 */
const REJECTED_AS_OVERLOADED = /^Durable Object is overloaded\b/;
/** The runtime's messages when the bound class is not a holdfast pool class. */
const WRONG_CLASS = /does not implement|is not a function|not an? RPC/i;

/**
 * Classifies a failed RPC call. The statement counts as not executed only if the runtime reports that the call was
 * never delivered, because a crash of the object looks the same before and after the statement.
 */
export function callFailure(thrown: unknown): Failure {
  if (thrown instanceof Failure) return thrown;
  const { message, remote, overloaded, durableObjectReset } = readRpcError(thrown);
  // Only the Worker's own subrequest and connection limits are recognised here. With `remote` set, the pool object
  // reached the limit, and the error does not show whether the statement was sent.
  const limit = remote ? undefined : requestLimit(thrown);
  if (limit !== undefined) return limit;
  if (UNCLONABLE.test(message)) return remote ? unsendableResult() : unsendable();
  if (overloaded && !durableObjectReset && REJECTED_AS_OVERLOADED.test(message)) {
    return new Failure({
      origin: "client",
      phase: "connecting",
      code: "POOL_OVERLOADED",
      connection: "broken",
      message:
        "The pool object is overloaded: it gets more calls than one object can serve. Use more shards",
    });
  }
  if (WRONG_CLASS.test(message)) {
    return misbound(
      "The pool object has no such method: does the binding's class extend " +
        "`pool(DurableObject)`, and is the same version deployed everywhere",
    );
  }
  return durableObjectReset
    ? connectionFailure("POOL_RESET", "sent", "The pool object was reset")
    : connectionFailure("POOL_LOST", "sent", "The pool object's response was incomplete");
}

/** The failure for a parameter that RPC cannot clone. The statement was not sent. */
export function unsendable(): Failure {
  return new Failure({
    origin: "client",
    phase: "sent",
    code: "UNSENDABLE",
    message:
      "A parameter cannot be sent to the pool object: give plain values, dates and bytes of " +
      "32 MiB in all at most, no function, promise, SQL fragment or instance of a class, and nothing nested deeper than 100",
    connection: "usable",
  });
}

/** The failure for a statement that ran, but whose result RPC cannot clone. */
function unsendableResult(): Failure {
  return new Failure({
    origin: "client",
    phase: "answering",
    code: "UNSENDABLE",
    message:
      "The response cannot be sent from the pool object: it is larger than 32 MiB, or a custom type " +
      "returned class instances",
    connection: "broken",
  });
}

/** The failure for a binding, or options, that do not lead to the endpoint's pool. */
export function misbound(message: string): Failure {
  return connectionFailure("POOL_MISBOUND", "connecting", message);
}
