/**
 * A batch with an idempotency key: several statements in one transaction that is committed once.
 *
 * @module
 */

import type { RawRow, Result } from "../model/result.ts";
import type { Token } from "../model/token.ts";
import { COUNTS, type Marked } from "../statement/attach-idempotency-key.ts";
import { bind } from "../statement/placeholders.ts";
import { type Plan, planFor } from "../statement/statement-cache.ts";
import { type BatchCall, checkBatch, indexed, runBatch, runEach } from "../transactions/batch.ts";
import { MAX_STEPS, runsSteps } from "../transactions/steps.ts";
import type { OpenTransaction } from "../transactions/transaction.ts";
import { type Keeping, MAX_OUTCOME_LENGTH, runTransactionOnce } from "./idempotent-transaction.ts";
import { commandResult, markedOf, refusesForm, withOwnPosition } from "./idempotent-write.ts";
import { keepResult, makersIn, notingTexts, reviveResult, TO_THE_DEADLINE } from "./kept-result.ts";
import { decode, encode } from "./rules/codec.ts";
import { type GivenStatement } from "./rules/fingerprint-v1.ts";
import { identityOf } from "./rules/work-identity.ts";
import type { ExactlyOnceScope } from "./state.ts";
import { explained } from "./token-error.ts";
import { RAW } from "../pool/send.ts";

/**
 * So many statements take one round trip with BEGIN, the key, their counts and COMMIT. More would save none, and the server
 * copies all counts for each statement.
 */
const MAX_COUNTED = MAX_STEPS - 4;

/** A statement whose whole result is a number of rows, which the server can count. */
interface Countable {
  readonly plan: Plan;
  readonly marked: Marked;
  readonly params: readonly unknown[];
}

/**
 * Runs the statements until they are committed, once. If the answer to COMMIT is lost, the call still has to return their
 * results. So COMMIT is only sent with them if the server can store the results with the key.
 */
export async function runBatchOnce(
  scope: ExactlyOnceScope,
  texts: readonly GivenStatement[],
  { token, ...call }: BatchCall & { readonly token: Token },
): Promise<Result[]> {
  const { client } = scope;
  const isDrawn = token.kind === "drawn";
  if (isDrawn && texts.length === 0) return await runBatch(scope, texts, call);
  checkBatch(client, texts);
  // What is stored with a caller's own key is read by other processes, in the form that `keepResult` gives it.
  if (isDrawn && texts.length <= MAX_COUNTED && call.onResult === undefined && runsSteps(scope)) {
    const countable = texts.flatMap(({ text, params }): Countable[] => {
      const plan = planFor(client.plans, text, client.dialect);
      const marked = markedOf(client, plan);
      return marked ? [{ plan, marked, params: bind(plan.placeholders, params) }] : [];
    });
    try {
      if (countable.length === texts.length) return await runCounted(scope, countable, token, call);
    } catch (error) {
      const refused = refusesForm(error) ? countable[error.statement ?? -1] : undefined;
      if (!refused) throw error;
      refused.plan.marked = "never";
    }
  }
  const makers = makersIn(client.runtime);
  const options = isDrawn ? call.options : notingTexts(client, call.options);
  const keeping: Keeping<Result[]> = {
    token,
    identity: isDrawn ? undefined : identityOf(client.dialect, "batch", texts, call),
    isDeferred: true,
    keep: (results) => encode(results.map((result) => keepResult(result, options))),
    revive: (kept, endpoint) =>
      (decode(kept, makers) as string[]).map((one) => reviveResult(client, one, endpoint, options)),
  };
  // Its caller checks the results in `onResult`.
  call.options?.limit?.store(MAX_OUTCOME_LENGTH);
  return await runKept(scope, call, keeping, runEach(texts, { ...call, options }));
}

/** One round trip: the key, the statements, their numbers of rows into the key's row, and COMMIT. */
function runCounted(
  scope: ExactlyOnceScope,
  statements: readonly Countable[],
  token: Token,
  call: BatchCall,
): Promise<Result[]> {
  const { client } = scope;
  const options = call.options ? { ...call.options, limit: undefined } : undefined;
  const revive = (counts: string, answer?: Result): Result[] => {
    const [, ...numbers] = counts.split(" ").map(Number);
    return statements.map(({ plan }, index) => commandResult(plan, numbers[index] ?? 0, answer));
  };
  const text = `update ${client.tokenTexts().table} set outcome = current_setting('${COUNTS}') ` +
    "where id = $1 returning outcome";
  const keeping: Keeping<Result[]> = {
    token,
    identity: undefined,
    isDeferred: true,
    revive: (counts) => revive(counts),
  };
  return runKept(scope, call, keeping, (open) => {
    const results: Result[] = [];
    for (const [index, { marked, params }] of statements.entries()) {
      open.defer({
        call: { text: marked.counting, params, options },
        toError: (error) => indexed(withOwnPosition(error, marked.shift), index),
      });
    }
    open.defer({
      call: { text, params: [token.id], options: RAW },
      onResult: (answer) => {
        const [row] = answer.rows as unknown[] as RawRow[]; // it was asked for texts
        results.push(...revive(row?.[0] ?? "", answer));
      },
      toError: (error) => explained(client, error),
    });
    return Promise.resolve(results);
  });
}

async function runKept(
  scope: ExactlyOnceScope,
  call: BatchCall,
  keeping: Keeping<Result[]>,
  work: (open: OpenTransaction) => Promise<Result[]>,
): Promise<Result[]> {
  const terms = { ...call, attempts: TO_THE_DEADLINE };
  const { value, found } = await runTransactionOnce(scope, terms, keeping, work);
  if (!found) return value;
  return value.map((result) => ({ ...result, servedBy: found.endpoint, recovered: true }));
}
