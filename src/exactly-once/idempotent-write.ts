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
import type { Token, TokenFound } from "../model/token.ts";
import { COUNTED, type Marked, markWith } from "../statement/attach-idempotency-key.ts";
import { bind } from "../statement/placeholders.ts";
import { fingerprintsV1, type GivenStatement } from "./rules/fingerprint-v1.ts";
import { termsV1 } from "./rules/terms-v1.ts";
import { COMMITS_ITSELF, commitsItself } from "../statement/implicit-commit.ts";
import { type Call, timeoutOf } from "../call/prepare-operation.ts";
import { keepResult, makersIn, reviveResult, TO_THE_DEADLINE } from "./kept-result.ts";
import { type Plan, planFor } from "../statement/statement-cache.ts";
import { query } from "../call/query.ts";
import { MAX_OUTCOME_LENGTH, runTransactionOnce } from "./idempotent-transaction.ts";
import {
  type Bounds,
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
  const timeoutMs = timeoutOf(client, call);
  const once: Once = {
    scope,
    call,
    token: call.token,
    fingerprints: call.token.kind === "chosen" ? fingerprintsOf(client, call) : [],
    timeoutMs,
    deadlineAt: client.runtime.clock.now() + timeoutMs,
    signal: call.signal,
    settings: call.settings,
  };
  const marked = markedOf(client, plan);
  if (marked !== undefined) {
    try {
      return await inOneStatement<R>(once, plan, marked);
    } catch (error) {
      if (!refusesForm(error)) throw error;
      plan.marked = "never";
    }
  }
  return await asTransaction<R>(once);
}

/** The statement's forms in which the server counts its rows, if it has them. */
export function markedOf(
  { dialect, tokenTexts }: ExactlyOnceClient,
  plan: Plan,
): Marked | undefined {
  plan.marked ??= (dialect === "postgres" && markWith(plan.placeholders, tokenTexts().table)) ||
    "never";
  return plan.marked === "never" ? undefined : plan.marked;
}

function fingerprintsOf({ dialect }: ExactlyOnceClient, call: MarkedCall): readonly string[] {
  const raw = call.options?.raw === true;
  return fingerprintsV1({ kind: "statement", statements: [call, ...termsV1(call)], raw, dialect });
}

interface Once extends Bounds {
  readonly scope: ExactlyOnceScope;
  readonly call: Call;
  readonly token: Token;
  readonly fingerprints: readonly string[];
  readonly timeoutMs: number;
}

/**
 * Whether the call gets an idempotency key. The option for all writes applies only where the key
 * changes nothing else: see docs/exactly-once.md.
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

async function inOneStatement<R>(once: Once, plan: Plan, marked: Marked): Promise<Result<R>> {
  const { scope, call, token, fingerprints: [print = ""] } = once;
  const { client } = scope;
  const own = bind(plan.placeholders, call.params);
  const params = [...own, token.id, token.kind === "chosen" ? print : null];
  let doubt: HoldfastError | undefined;
  const breaks: Break[] = [];
  for (let run = 1;; run++) {
    const timeoutMs = Math.max(0, once.deadlineAt - client.runtime.clock.now());
    let answer: Result<unknown>;
    try {
      answer = await query<unknown>(scope, {
        ...call,
        options: call.options && { ...call.options, limit: undefined },
        text: marked.text,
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
      if (doubt === undefined && !mayBeThere) throw told;
      const found = await resolveOutcome(scope, token, once, doubt ?? error);
      if (found !== "absent") {
        return withOwnCommand(plan, recovered<R>(once, found, error.attempts));
      }
      if (isQueryError(error) && !isTakenBeside(client, error)) {
        throw doubt === undefined ? told : unresolved(token, doubt);
      }
      const { message, attempts, endpoint } = doubt ?? error;
      const facts = {
        attempts,
        kind: "disconnected",
        endpoint,
      } as const;
      await refuseAfterCrashes(
        scope,
        { ...once, breaks },
        () => withToken(new AmbiguousWriteError(message, facts), token),
      );
      if (!(await pauseAfter(scope, once, run, error.retryAfterMs))) {
        throw unresolved(token, doubt ?? error);
      }
      continue;
    }
    const outcome = countIn(answer) ?? await storedCount(once, answer);
    return commandResult<R>(plan, Number(outcome), answer);
  }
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

/** The same number, as it is stored with the key. */
async function storedCount(once: Once, { servedBy, attempts }: Result<unknown>): Promise<string> {
  const doubt = new AmbiguousWriteError(
    "The write was answered, but its result could not be read",
    {
      endpoint: servedBy,
      attempts,
    },
  );
  const found = await resolveOutcome(once.scope, once.token, once, doubt);
  return found === "absent" ? "0" : found.outcome ?? "0";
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

async function asTransaction<R>(once: Once): Promise<Result<R>> {
  const { scope, call, token, fingerprints, timeoutMs, signal } = once;
  const startedAt = scope.client.runtime.clock.now();
  const check = call.options?.limit?.store(MAX_OUTCOME_LENGTH);
  const { value, found } = await runTransactionOnce<Result<R>>(
    scope,
    {
      readOnly: false,
      isolation: undefined,
      deferrable: false,
      timeoutMs,
      signal,
      preference: undefined,
      bookmark: call.bookmark,
      settings: call.settings,
      isolate: call.isolate,
      trace: call.trace,
      attempts: TO_THE_DEADLINE,
    },
    {
      token,
      fingerprints,
      keep: (result) => {
        check?.(result);
        return keepResult(result);
      },
      revive: (text) => reviveResult<R>(text, makersIn(scope.client.runtime)),
    },
    (open) => open.run<R>({ text: call.text, params: call.params, options: call.options }),
  );
  const elapsedMs = scope.client.runtime.clock.now() - startedAt;
  if (found === undefined) return { ...value, elapsedMs };
  return { ...value, elapsedMs, servedBy: found.endpoint, recovered: true };
}

function recovered<R>(once: Once, found: TokenFound, attempts: number): Result<R> {
  const { scope, token, fingerprints, deadlineAt, timeoutMs } = once;
  refuseReusedKey(token, found, fingerprints);
  if (found.outcome === undefined) {
    throw withToken(new UsageError("The token is there, and nothing is kept with it"), token);
  }
  const elapsedMs = scope.client.runtime.clock.now() - (deadlineAt - timeoutMs);
  return {
    ...parseOutcome(token, found, (text) => reviveResult<R>(text, makersIn(scope.client.runtime))),
    servedBy: found.endpoint,
    attempts,
    elapsedMs,
    recovered: true,
  };
}

/** The result of a statement of which only the number of rows is known. */
export function commandResult<R>(
  plan: Plan,
  rowsAffected: number,
  answer?: Result<unknown>,
): Result<R> {
  const { servedBy = "", attempts = 1, elapsedMs = 0 } = answer ?? {};
  const counts = { rowsAffected, servedBy, attempts, elapsedMs };
  return withOwnCommand(plan, { kind: "command", rows: [], fields: [], ...counts });
}
