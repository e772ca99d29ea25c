/**
 * A transaction with an idempotency key (`token` in the code). The key tells whether the
 * transaction was committed, so it may be run again even after a commit whose answer was lost, and
 * is still committed once.
 *
 * @module
 */

import {
  AmbiguousWriteError,
  findHoldfastError,
  type HoldfastError,
  isHoldfastError,
  UsageError,
} from "../errors.ts";
import type { Token, TokenFound } from "../model/token.ts";
import { deposit, withdraw } from "../call/rules/retry-budget.ts";
import { Unkeepable } from "./rules/codec.ts";
import { type Digests, writeDigests } from "./rules/digests-v1.ts";
import type { WorkIdentity } from "./rules/work-identity.ts";
import { reportGivenUp } from "../health/record-attempt.ts";
import { nothingKept, runOnce, tellRerun } from "../transactions/retry-transaction.ts";
import { beginCall, endCall } from "../call/in-flight.ts";
import {
  type Bounds,
  parseOutcome,
  pauseAfter,
  refuseReusedKey,
  resolveOutcome,
  unresolved,
  withToken,
} from "./resolve-outcome.ts";
import { explained, isInDoubt, isTaken } from "./token-error.ts";
import type { OpenTransaction, TransactionCall } from "../transactions/transaction.ts";
import type { TransactionConnection } from "../transactions/transaction-connection.ts";
import type { ExactlyOnceScope } from "./state.ts";
import { type Break, refuseAfterCrashes } from "../call/retry/crashes.ts";
import { RAW } from "../pool/send.ts";

/** What is stored with the key, and how to read it back. */
export interface Keeping<T> {
  readonly token: Token;
  /** The work, as far as it is known beforehand. A drawn key has none. */
  readonly identity: WorkIdentity | undefined;
  /** What is known of the work once it has run. */
  readonly digests?: () => Digests;
  /** The work does nothing but defer statements and flush them: the key need not be answered before it begins. */
  readonly isDeferred?: boolean;
  /** Throws an `Unkeepable`. Absent: the work stores its result with the key itself, by a `raw` statement. */
  readonly keep?: (value: T) => string;
  readonly revive: (outcome: string, endpoint: string) => T;
}

/** The result of a transaction. */
export interface Once<T> {
  readonly value: T;
  /** Where the key was found; `undefined`: the commit was answered. */
  readonly found: TokenFound | undefined;
  /** A chosen key was found with the very result that this call had sent with an unanswered commit. */
  readonly isOwn: boolean;
}

/** The most characters of a result that are stored with a key (our choice). */
export const MAX_OUTCOME_LENGTH = 1_000_000;

/** Runs `work` in a transaction with its key until the commit is certain, once. */
export async function runTransactionOnce<T>(
  scope: ExactlyOnceScope,
  given: TransactionCall,
  keeping: Keeping<T>,
  work: (open: OpenTransaction) => Promise<T>,
): Promise<Once<T>> {
  const { client } = scope;
  const breaks: Break[] = [];
  const { clock } = client.runtime;
  const deadlineAt = clock.now() + given.timeoutMs;
  const call = { ...given, breaks, deadlineAt, hasIdempotencyKey: true };
  const { token, identity, keep } = keeping;
  /** The results of the runs whose commit was sent, by the number of the run. */
  const sent = new Map<string, T>();
  let doubted: HoldfastError | undefined;
  /** What the last run that came so far has stored with a chosen key. */
  let outcome: string | undefined;
  /**
   * The error that `work` threw. If its outcome is unknown, it is about other work, of which this
   * key says nothing.
   */
  let thrownByWork: unknown;
  deposit(client.budget, clock.now());
  const presence = beginCall(scope, deadlineAt);
  try {
    for (let run = 1;; run++) {
      let failed: unknown;
      let begun: TransactionConnection | undefined;
      try {
        const value = await runOnce(scope, call, deadlineAt, async (open) => {
          begun = open.connection;
          const params = identity
            ? [token.id, identity.print, null]
            : [token.id, null, String(run)];
          // The key goes first. A second transaction with the same key then waits here for the end of the first one, and
          // does nothing.
          open.defer({
            call: { text: client.tokenTexts().insert, params, options: keep ? undefined : RAW },
            // An earlier run in doubt had inserted the same key. That it could be inserted again
            // shows that the earlier run was rolled back.
            onResult: () => doubted = undefined,
            toError: (error) => isTaken(error) ? new Taken(error) : explained(client, error),
          });
          if (!keeping.isDeferred) await open.flush();
          let value: T;
          try {
            value = await open.complete(work);
          } catch (error) {
            thrownByWork = error;
            throw error;
          }
          if (identity && keep) {
            outcome = outcomeOf(value, keep) +
              writeDigests({ ...keeping.digests?.(), work: identity.digest });
            // The result is sent with the COMMIT.
            open.defer({
              call: { text: client.tokenTexts().keep, params: [outcome, token.id] },
            });
          }
          sent.set(String(run), value);
          return value;
        });
        return { value, found: undefined, isOwn: false };
      } catch (error) {
        failed = error;
      }
      const inDoubt = failed !== thrownByWork && isInDoubt(failed) ? failed : undefined;
      doubted = inDoubt ?? doubted;
      const doubt = failed instanceof Taken ? failed.refusal : inDoubt;
      if (begun?.mayHaveCommitted) await refuseIfCommittedInside(scope, token, call, failed);
      if (doubt) {
        const found = await resolveOutcome(scope, token, call, doubt);
        if (found !== "absent") {
          const isOwn = doubted !== undefined && found.outcome === outcome;
          return { value: valueOf(keeping, sent, found), found, isOwn };
        }
        if (run >= call.attempts) throw unresolved(token, doubted ?? doubt);
        failed = doubt;
      } else if (run >= call.attempts || !nothingKept(failed, call)) throw failed;
      // The run counts against the retry budget, but an empty budget does not stop it: this is one
      // call, and it has a deadline.
      withdraw(client.budget, clock.now());
      const before = clock.now();
      if (!isHoldfastError(failed)) throw failed;
      const error = failed;
      await refuseAfterCrashes(scope, call, () => doubted ?? error);
      if (!(await pauseAfter(scope, call, run, failed.retryAfterMs))) throw failed;
      tellRerun(client, failed, run, clock.now() - before);
    }
  } catch (thrown) {
    const isTold = isHoldfastError(thrown) && thrown.token !== undefined;
    const error = !doubted || isTold ? thrown : unresolved(token, doubted, thrown);
    reportGivenUp(client, error);
    const isOwn = error !== thrownByWork && isHoldfastError(error) && error.executed !== "no";
    throw isOwn ? withToken(error, token) : error;
  } finally {
    endCall(client, presence);
  }
}

/** The key exists: the work of the transaction is done. Never leaves this file. */
class Taken extends Error {
  readonly refusal: HoldfastError;
  constructor(refusal: HoldfastError) {
    super("The idempotency key exists");
    this.refusal = refusal;
  }
}

/** The result as it is stored. Throws a `UsageError` if it cannot be. */
function outcomeOf<T>(value: T, keep: (value: T) => string): string {
  let problem = `: at most ${MAX_OUTCOME_LENGTH} characters of it, and this is longer`;
  try {
    const outcome = keep(value);
    if (outcome.length <= MAX_OUTCOME_LENGTH) return outcome;
  } catch (error) {
    if (!(error instanceof Unkeepable)) throw error;
    problem = `, and ${error.message}, which cannot be kept: return plain data`;
  }
  throw new UsageError(
    `What a call with an idempotency key returns is kept with the key${problem}. Nothing was committed`,
  );
}

const COMMITTED_INSIDE =
  "The token is there, but the transaction did not finish: something in it committed what was done until " +
  "then, such as a procedure that commits. What came after it may be missing";

/** After a statement that may have committed, only the key shows whether a failed run has kept nothing. */
async function refuseIfCommittedInside(
  scope: ExactlyOnceScope,
  token: Token,
  bounds: Bounds,
  failed: unknown,
): Promise<void> {
  const error = findHoldfastError(failed);
  if (error?.executed !== "no") return;
  const facts = {
    endpoint: error.endpoint,
    attempts: error.attempts,
    kind: error.kind,
    cause: failed,
  };
  const doubt = new AmbiguousWriteError(
    "The transaction failed after a statement that may have committed a part of it, such as a procedure",
    facts,
  );
  if (await resolveOutcome(scope, token, bounds, doubt) === "absent") return;
  throw withToken(new AmbiguousWriteError(COMMITTED_INSIDE, facts), token);
}

/**
 * The result of the run that was committed: from the memory of this call, or as it was stored with
 * the key.
 */
function valueOf<T>(
  { token, identity, keep, revive }: Keeping<T>,
  sent: ReadonlyMap<string, T>,
  found: TokenFound,
): T {
  refuseReusedKey(token, found, identity);
  const { outcome = "" } = found;
  if (token.kind === "chosen" || keep === undefined) {
    if (found.outcome !== undefined) return parseOutcome(token, found, revive);
  } else if (sent.has(outcome)) {
    return sent.get(outcome) as T; // a drawn token's row holds the number of a run made here
  }
  throw withToken(new AmbiguousWriteError(COMMITTED_INSIDE, { endpoint: found.endpoint }), token);
}
