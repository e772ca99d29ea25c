/**
 * Starts a session's calls, with a trace if there is a tracer.
 *
 * @module
 */

import { forCaller, forCallerOf } from "../async/caller-stack.ts";
import { type Capabilities, required } from "./capabilities.ts";
import { query } from "../call/query.ts";
import type { BatchCall } from "../transactions/batch.ts";
import { statementOf, togetherOf, traced } from "../observability/trace.ts";
import type { OpenTransaction, TransactionCall } from "../transactions/transaction.ts";
import type { Call } from "../call/prepare-operation.ts";
import type { MarkedCall } from "../exactly-once/idempotent-write.ts";
import type { Result } from "../model/result.ts";
import type { Token } from "../model/token.ts";
import type { GivenStatement } from "../exactly-once/rules/fingerprint-v1.ts";
import type { IoScope } from "../client/client-state.ts";

/** Runs one statement. */
export function send<R>(
  scope: IoScope,
  has: Capabilities,
  call: Call | MarkedCall,
): Promise<Result<R>> {
  // Checked here as well, so that a client without a tracer allocates no closure and no context for one.
  return (scope.client.settings.tracer === undefined ? sendNow : sendTraced)<R>(scope, has, call);
}

function sendTraced<R>(
  scope: IoScope,
  has: Capabilities,
  call: Call | MarkedCall,
): Promise<Result<R>> {
  const { client } = scope;
  const describe = () => statementOf(client, call);
  return traced(client, describe, (trace) => sendNow<R>(scope, has, { ...call, trace }));
}

function sendNow<R>(
  scope: IoScope,
  has: Capabilities,
  call: Call | MarkedCall,
): Promise<Result<R>> {
  return "token" in call
    ? forCaller(required(has, "exactlyOnce").writeOnce<R>(scope, call))
    : query<R>(scope, call, true);
}

/** Runs a transaction, which is a function of the caller's. */
export function sendTransaction<T>(
  scope: IoScope,
  has: Capabilities,
  asked: TransactionCall & { readonly token: Token | undefined },
  work: (open: OpenTransaction) => Promise<T>,
): Promise<T> {
  const { token } = asked;
  const describe = () => togetherOf(scope.client, "transaction");
  return traced(scope.client, describe, (trace) => {
    const call = trace ? { ...asked, trace } : asked;
    return forCallerOf(
      work,
      (inside) =>
        token
          ? required(has, "exactlyOnce").runFunctionOnce(scope, call, token, inside)
          : required(has, "transactions").runTransaction(scope, call, inside),
    );
  });
}

/** Runs a batch. */
export function sendBatch(
  scope: IoScope,
  has: Capabilities,
  texts: readonly GivenStatement[],
  asked: BatchCall & { readonly token: Token | undefined },
): Promise<Result[]> {
  const describe = () => togetherOf(scope.client, "batch", texts);
  const { token } = asked;
  return traced(scope.client, describe, (trace) => {
    const call = trace ? { ...asked, trace } : asked;
    // As for a single write, the option for all writes leaves an idempotent one without a key.
    return forCaller(
      !token || !token.explicit && call.idempotent === true
        ? required(has, "transactions").runBatch(scope, texts, call)
        : required(has, "exactlyOnce").runBatchOnce(scope, texts, { ...call, token }),
    );
  });
}
