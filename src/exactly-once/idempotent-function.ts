/**
 * A transaction that is a function of the caller's, with an idempotency key: what the function returned is kept with the key.
 *
 * @module
 */

import type { Token } from "../model/token.ts";
import type { OpenTransaction, TransactionCall } from "../transactions/transaction.ts";
import { type Keeping, runTransactionOnce } from "./idempotent-transaction.ts";
import { makersIn } from "./kept-result.ts";
import { decode, encode } from "./rules/codec.ts";
import { fingerprintsV1, TRANSACTION_V1 } from "./rules/fingerprint-v1.ts";
import { termsV1 } from "./rules/terms-v1.ts";
import type { ExactlyOnceScope } from "./state.ts";

/** Runs the function's transaction until its commit is certain, once. Returns what the function returned. */
export async function runFunctionOnce<T>(
  scope: ExactlyOnceScope,
  call: TransactionCall,
  token: Token,
  work: (open: OpenTransaction) => Promise<T>,
): Promise<T> {
  const makers = makersIn(scope.client.runtime);
  const statements = termsV1(call);
  const keeping: Keeping<T> = {
    token,
    fingerprints: statements.length === 0 ? [TRANSACTION_V1] : fingerprintsV1({
      kind: "statement",
      statements,
      raw: false,
      dialect: scope.client.dialect,
    }),
    keep: encode,
    revive: (text) => decode(text, makers) as T, // what a function of this kind returned the first time
  };
  return (await runTransactionOnce(scope, call, keeping, work)).value;
}
