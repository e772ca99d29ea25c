/**
 * A batch with an idempotency key: several statements in one transaction that is committed once.
 *
 * @module
 */

import type { Result } from "../model/result.ts";
import type { Token } from "../model/token.ts";
import { type BatchCall, checkBatch, runEach } from "../transactions/batch.ts";
import { type Keeping, runTransactionOnce } from "./idempotent-transaction.ts";
import { keepResult, makersIn, reviveResult, TO_THE_DEADLINE } from "./kept-result.ts";
import { decode, encode } from "./rules/codec.ts";
import { fingerprintsV1, type GivenStatement } from "./rules/fingerprint-v1.ts";
import type { ExactlyOnceScope } from "./state.ts";

/**
 * Runs the statements until they are committed, once. COMMIT is not sent with them: if its answer is lost, the call still
 * has to return their results, so these have to be here before it.
 */
export async function runBatchOnce(
  scope: ExactlyOnceScope,
  texts: readonly GivenStatement[],
  { token, ...call }: BatchCall & { readonly token: Token },
): Promise<Result[]> {
  checkBatch(scope.client, texts);
  const makers = makersIn(scope.client.runtime);
  const keeping: Keeping<Result[]> = {
    token,
    fingerprints: token.kind === "chosen"
      ? fingerprintsV1({
        kind: "batch",
        statements: texts,
        raw: call.raw,
        dialect: scope.client.dialect,
      })
      : [],
    isDeferred: true,
    keep: (results) => encode(results.map(keepResult)),
    revive: (kept) => (decode(kept, makers) as string[]).map((one) => reviveResult(one, makers)),
  };
  const { value, found } = await runTransactionOnce(
    scope,
    { ...call, attempts: TO_THE_DEADLINE },
    keeping,
    runEach(texts, call),
  );
  if (found === undefined) return value;
  return value.map((result) => ({ ...result, servedBy: found.endpoint, recovered: true }));
}
