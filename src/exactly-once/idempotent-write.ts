/**
 * A single write with an idempotency key (`token` in the code): its answer may be lost and it may
 * be run again, and still it is committed once.
 *
 * On PostgreSQL one statement writes the key and does the work, if the statement has such a form.
 * Everything else gets a transaction of its own.
 *
 * A second attempt waits for a first one that still runs. A key that is found is updated, so that this commit waits
 * for the synchronous replicas before success is reported.
 *
 * @module
 */

import { AmbiguousWriteError, type HoldfastError, isHoldfastError, UsageError } from "../errors.ts";
import type { Result } from "../model/result.ts";
import type { Token } from "../model/token.ts";
import type { BoundText } from "../model/transaction.ts";
import { COUNTED, type Marked, markWith } from "../statement/attach-idempotency-key.ts";
import { bind } from "../statement/placeholders.ts";
import { writeDigests } from "./rules/digests-v1.ts";
import type { GivenStatement } from "./rules/fingerprint-v1.ts";
import { identityOf, type WorkIdentity } from "./rules/work-identity.ts";
import { COMMITS_ITSELF, commitsItself } from "../statement/implicit-commit.ts";
import { type Call, timeoutOf } from "../call/prepare-operation.ts";
import { keepResult, notingTexts, reviveResult, TO_THE_DEADLINE } from "./kept-result.ts";
import { type Plan, planFor } from "../statement/statement-cache.ts";
import { query } from "../call/query.ts";
import { refuseSessionState } from "../call/refuse-session-state.ts";
import { MAX_OUTCOME_LENGTH, runTransactionOnce } from "./idempotent-transaction.ts";
import {
  parseOutcome,
  pauseAfter,
  refuseReusedKey,
  resolveOutcome,
  unresolved,
  withToken,
} from "./resolve-outcome.ts";
import {
  explainedBeside,
  isInDoubt,
  isQueryError,
  isTakenBeside,
  reworded,
} from "./token-error.ts";
import type { ExactlyOnceClient, ExactlyOnceScope } from "./state.ts";
import { type Break, refuseAfterCrashes } from "../call/retry/crashes.ts";
import { isDml } from "../statement/keywords.ts";

/** A call with an idempotency key. */
export type MarkedCall = Call & GivenStatement & { readonly token: Token };

/** Runs the call. If it writes, it is committed once. */
export async function writeOnce<R>(scope: ExactlyOnceScope, call: MarkedCall): Promise<Result<R>> {
  const { client } = scope;
  const plan = planFor(client.plans, call.text, client.dialect);
  if (!carriesToken(client, plan, call)) return await query<R>(scope, call);
  refuseSessionState(plan, call);
  const identity = call.token.kind === "chosen"
    ? identityOf(client.dialect, "statement", [call], call)
    : undefined;
  if (markedOf(client, plan)) {
    try {
      return await inOneStatement<R>(scope, call, identity, plan);
    } catch (error) {
      if (!refusesForm(error)) throw error;
      plan.marked = "never";
    }
  }
  return await asTransaction<R>(scope, call, identity);
}

/** The statement's forms in which the server counts its rows, if it has them. */
export function markedOf(
  { dialect, tokenTexts }: ExactlyOnceClient,
  plan: Plan,
): Marked | undefined {
  plan.marked ??= dialect === "postgres"
    ? markWith(plan.placeholders, tokenTexts().table) ?? "never"
    : "never";
  return plan.marked === "never" ? undefined : plan.marked;
}

/**
 * Whether the call gets an idempotency key. The option for all writes applies only where the key
 * changes nothing else: see docs/reference/retries.md.
 */
function carriesToken(
  client: ExactlyOnceClient,
  { classification }: Plan,
  call: MarkedCall,
): boolean {
  const { queryType, statements } = classification;
  const intent = call.intent ?? classification.intent;
  if (intent === "read" || intent === "session" || intent === "transaction") return false;
  const isAlone = statements === 1;
  const isTransactional = !commitsItself(client.dialect, call.text, classification);
  if (call.token.explicit) {
    if (isAlone && isTransactional) return true;
    throw new UsageError(
      isAlone
        ? COMMITS_ITSELF
        : "A token belongs to one statement, and this text holds several: use batch() or transaction()",
    );
  }
  // A statement that changes rows and nothing else may run in a transaction wherever it may run alone.
  return isAlone && isTransactional && call.idempotent !== true && isDml(queryType);
}

/**
 * Whether the server refused the combined statement. Some statements cannot stand in a WITH: those
 * on tables with rules, and MERGE in old versions. Nothing was run then.
 */
export function refusesForm(error: unknown): error is HoldfastError {
  return isQueryError(error) && error.executed === "no" &&
    (error.sqlState === "0A000" || error.sqlState === "42601");
}

async function inOneStatement<R>(
  scope: ExactlyOnceScope,
  call: MarkedCall,
  identity: WorkIdentity | undefined,
  plan: Plan,
): Promise<Result<R>> {
  const marked = plan.marked as Marked; // `markedOf` has found it
  const { client } = scope;
  const { clock } = client.runtime;
  const { token, signal, settings } = call;
  const startedAt = clock.now();
  const { text, params } = withKey(marked, bind(plan.placeholders, call.params), token, identity);
  let doubt: HoldfastError | undefined;
  const breaks: Break[] = [];
  const bounds = { deadlineAt: startedAt + timeoutOf(client, call), signal, settings, breaks };
  for (let run = 1;; run++) {
    const timeoutMs = Math.max(0, bounds.deadlineAt - clock.now());
    let answer: Result<unknown>;
    try {
      answer = await query<unknown>(scope, {
        ...call,
        options: call.options ? { ...call.options, limit: undefined } : undefined,
        text,
        params,
        intent: "write",
        idempotent: true,
        breaks,
        timeoutMs,
      });
    } catch (error) {
      const told = explainedBeside(client, withOwnPosition(error, marked.shift));
      if (!isHoldfastError(error) || told instanceof UsageError) throw told;
      if (isInDoubt(error)) doubt = error;
      // Sent before with the same key, the statement may fail on rows that it wrote itself, before
      // it meets the row of its key. So after any refusal by the database the key has to be looked
      // up.
      const mayBeThere = isTakenBeside(client, error) ||
        (isQueryError(error) && token.kind === "chosen");
      if (!doubt && !mayBeThere) throw told;
      const found = await resolveOutcome(scope, token, bounds, doubt ?? error);
      if (found !== "absent") {
        refuseReusedKey(token, found, identity);
        if (found.outcome === undefined) {
          throw withToken(new UsageError("The token is there, and nothing is kept with it"), token);
        }
        return withOwnCommand(plan, {
          ...parseOutcome(
            token,
            found,
            (kept, endpoint) => reviveResult<R>(client, kept, endpoint, call.options),
          ),
          attempts: error.attempts,
          elapsedMs: clock.now() - startedAt,
          servedBy: found.endpoint,
          recovered: true,
        });
      }
      if (isQueryError(error) && !isTakenBeside(client, error)) {
        throw doubt ? unresolved(token, doubt) : told;
      }
      const { message, attempts, endpoint } = doubt ?? error;
      await refuseAfterCrashes(
        scope,
        bounds,
        () =>
          withToken(
            new AmbiguousWriteError(message, { attempts, kind: "disconnected", endpoint }),
            token,
          ),
        doubt ?? error,
      );
      if (!(await pauseAfter(scope, bounds, run, error.retryAfterMs))) {
        throw unresolved(token, doubt ?? error);
      }
      continue;
    }
    let count = countIn(answer);
    if (count === undefined) {
      // The same number is stored with the key.
      const unread = new AmbiguousWriteError(
        "The write was answered, but its result could not be read",
        { endpoint: answer.servedBy, attempts: answer.attempts },
      );
      const found = await resolveOutcome(scope, token, bounds, unread);
      if (found !== "absent") count = found.outcome;
    }
    return commandResult<R>(plan, Number(count ?? 0), answer);
  }
}

/** The combined statement with its parameters. */
function withKey(
  marked: Marked,
  own: readonly unknown[],
  token: Token,
  identity: WorkIdentity | undefined,
): BoundText {
  const params = [...own, token.id, identity?.print ?? null];
  if (identity?.digest === undefined) return { text: marked.text, params };
  return { text: marked.withSuffix, params: [...params, writeDigests({ work: identity.digest })] };
}

/**
 * The number of affected rows that the combined statement returned. The caller's parameters decide whether it is asked for
 * raw, so the connector's `transform` or `types` may have changed it; `undefined` then.
 */
function countIn({ rowsAffected, rows: [row] }: Result<unknown>): string | undefined {
  const [value, ...more] = Object.values(typeof row === "object" ? row ?? {} : {}) as unknown[];
  const count = typeof value === "string" && more.length === 0 ? COUNTED.exec(value) : null;
  // If no key was inserted, there is none to look up.
  return count?.[1] ?? (rowsAffected === 0 ? "0" : undefined);
}

/** The server reports the command of the combined statement, not the caller's own. */
function withOwnCommand<R>({ classification }: Plan, result: Result<R>): Result<R> {
  return { ...result, command: classification.queryType.toUpperCase() };
}

/** Translates the error's position into one in the caller's own text. */
export function withOwnPosition(error: unknown, shift: number): unknown {
  if (!isQueryError(error) || error.position === undefined) return error;
  return reworded(error, { position: Math.max(1, error.position - shift) });
}

async function asTransaction<R>(
  scope: ExactlyOnceScope,
  call: MarkedCall,
  identity: WorkIdentity | undefined,
): Promise<Result<R>> {
  const { token, signal } = call;
  const startedAt = scope.client.runtime.clock.now();
  const check = call.options?.limit?.store(MAX_OUTCOME_LENGTH);
  const options = identity ? notingTexts(scope.client, call.options) : call.options;
  const { value, found } = await runTransactionOnce<Result<R>>(
    scope,
    {
      readOnly: false,
      isolation: undefined,
      deferrable: false,
      timeoutMs: timeoutOf(scope.client, call),
      signal,
      preference: undefined,
      bookmark: call.bookmark,
      settings: call.settings,
      comment: call.comment,
      isolate: call.isolate,
      trace: call.trace,
      attempts: TO_THE_DEADLINE,
    },
    {
      token,
      identity,
      keep: (result) => {
        check?.(result);
        return keepResult(result, options);
      },
      revive: (text, endpoint) => reviveResult<R>(scope.client, text, endpoint, options),
    },
    (open) => open.run<R>({ text: call.text, params: call.params, options }),
  );
  const elapsedMs = scope.client.runtime.clock.now() - startedAt;
  return { ...value, elapsedMs, ...found && { servedBy: found.endpoint, recovered: true } };
}

/** The result of a statement of which only the number of rows is known. */
export function commandResult<R>(
  plan: Plan,
  rowsAffected: number,
  answer?: Result<unknown>,
): Result<R> {
  const { servedBy = "", attempts = 1, elapsedMs = 0 } = answer ?? {};
  return withOwnCommand(plan, {
    kind: "command",
    rows: [],
    fields: [],
    rowsAffected,
    servedBy,
    attempts,
    elapsedMs,
  });
}
