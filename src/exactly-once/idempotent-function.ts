/**
 * A transaction that is a function of the caller's, with an idempotency key: what the function returned is kept with the
 * key, and is replayed to a later call with the same first statement and the same request.
 *
 * @module
 */

import { OptionError } from "../errors.ts";
import type { Token, TokenFound } from "../model/token.ts";
import type { OpenTransaction, TransactionCall } from "../transactions/transaction.ts";
import { reportGivenUp } from "../health/record-attempt.ts";
import { runToFirstStatement, watchOpening } from "./first-statement-run.ts";
import { type Keeping, runTransactionOnce } from "./idempotent-transaction.ts";
import { makersIn } from "./kept-result.ts";
import { keyReused } from "./resolve-outcome.ts";
import { decode, encode } from "./rules/codec.ts";
import { readDigests } from "./rules/digests-v1.ts";
import { digestOfOpening, NO_STATEMENT } from "./rules/first-statement.ts";
import { digestOfRequest } from "./rules/request-digest.ts";
import { identityOf } from "./rules/work-identity.ts";
import type { ExactlyOnceScope } from "./state.ts";

/** The call of a transaction, with the options that only apply to a key of the caller's. */
export interface FunctionCall extends TransactionCall {
  readonly request?: unknown;
  readonly onReplay?: (() => unknown) | undefined;
  /** The function declares no parameter for its transaction. */
  readonly ignoresTransaction?: boolean;
}

/** Runs the function's transaction until its commit is certain, once. Returns what the function returned. */
export async function runFunctionOnce<T>(
  scope: ExactlyOnceScope,
  call: FunctionCall,
  token: Token,
  work: (open: OpenTransaction) => Promise<T>,
): Promise<T> {
  const { client } = scope;
  const { clock } = client.runtime;
  const deadlineAt = clock.now() + call.timeoutMs;
  const makers = makersIn(client.runtime);
  const request = requestDigest(call);
  let lastRun = { opening: NO_STATEMENT };
  let lastOpen: OpenTransaction | undefined;
  const keeping: Keeping<T> = {
    token,
    identity: token.kind === "chosen"
      ? identityOf(client.dialect, "function", [], call)
      : undefined,
    digests: () => ({
      firstStatement: digestOfOpening(lastRun.opening),
      request,
      // After a commit without an answer, another call with this key may have stored the same result.
      run: lastOpen?.hasAfterCommit ? digestOfRequest(client.runtime.random()) : undefined,
    }),
    keep: encode,
    revive: (text) => decode(text, makers) as T, // what a function of this kind returned the first time
  };
  if (token.kind === "drawn") return (await runTransactionOnce(scope, call, keeping, work)).value;
  const { value, found, isOwn } = await runTransactionOnce(scope, call, keeping, (open) => {
    lastOpen = open;
    lastRun = watchOpening(open);
    return work(open);
  });
  if (!found || isOwn) return value;
  if (lastOpen) lastOpen.isReplay = true;
  const stored = readDigests(found.outcome);
  // A deployment that begins or ceases to name requests still replays the keys of the one before.
  if (request !== undefined && stored.request !== undefined && request !== stored.request) {
    refuse(scope, token, found, "for another request");
  }
  // Such a function would run to its end again, with all that it does outside the transaction.
  const hasNoStatement = call.ignoresTransaction === true &&
    stored.firstStatement === digestOfOpening(NO_STATEMENT);
  if (stored.firstStatement !== undefined && !hasNoStatement) {
    const timeoutMs = Math.max(0, deadlineAt - clock.now());
    const opening = lastRun.opening.isComplete
      ? lastRun.opening
      : await runToFirstStatement(scope, { ...call, timeoutMs }, work);
    // A function that returns without a statement has no write to lose.
    if (opening.isComplete && digestOfOpening(opening) !== stored.firstStatement) {
      refuse(scope, token, found, "for a transaction with another first statement");
    }
  }
  await call.onReplay?.();
  return value;
}

function requestDigest({ request }: FunctionCall): string | undefined {
  if (request === undefined) return undefined;
  const digest = digestOfRequest(request);
  if (digest !== undefined) return digest;
  throw new OptionError([{
    path: "options.request",
    value: "a value whose content cannot be compared",
    allowed: "a string, bytes or plain data, such as await request.text()",
  }]);
}

function refuse({ client }: ExactlyOnceScope, token: Token, found: TokenFound, use: string): never {
  const error = keyReused(token, found, use);
  reportGivenUp(client, error);
  throw error;
}
