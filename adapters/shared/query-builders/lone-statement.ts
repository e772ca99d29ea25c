/**
 * Kysely takes a connection for each statement, and releases it right afterwards. The release ends a lock, a setting, a
 * temporary table or a transaction, on which the statement's caller would go on to rely.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import { isTry } from "../../../src/statement/session/locks.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";

export const LONE_CONTROL: string =
  "A single statement cannot begin or end a transaction: the next may run on another connection";

/** Whether a statement begins or ends a transaction that goes beyond its text. */
export function controlsTransaction({ control, classification }: Plan): boolean {
  return control !== undefined &&
    (control.leavesOpen || control.endsOther && classification.intent === "transaction");
}

/** Why `db.query` would refuse the statement, without the advice; `undefined`: it can run alone. */
export function loneProblem(plan: Plan): string | undefined {
  if (controlsTransaction(plan)) return LONE_CONTROL;
  return plan.refusal === undefined ? undefined : plan.loss?.[0];
}

/** What to write instead under Kysely. */
export function kyselyAdvice(plan: Plan): string {
  if (controlsTransaction(plan)) return "use db.transaction().execute(…)";
  return "run it with what needs it in db.connection().execute(…)";
}

/** What a statement has returned. */
export interface Returned {
  readonly rows: readonly unknown[];
  /** How many rows it has changed. */
  readonly count: number;
  /** Runs another statement on its connection, and resolves to the rows. Only PostgreSQL is asked. */
  readonly query: (text: string) => Promise<readonly unknown[]>;
}

const HELD_LOCKS =
  "select 1 from pg_catalog.pg_locks where locktype = 'advisory' and pid = pg_catalog.pg_backend_pid()";

/**
 * For a connection whose holder does not say whether it wants one statement or several. That shows only at the release,
 * which throws if it comes before the program has had the time to use what the statement has left.
 */
export class ReleaseCheck {
  readonly #advice: (plan: Plan) => string;
  #started = 0;
  /** Whether a statement has done more than to make a setting, as a hook does that runs for each connection. */
  #isInUse = false;
  #refusal: string | undefined;

  constructor(advice: (plan: Plan) => string) {
    this.#advice = advice;
  }

  /** Runs each statement of the connection. */
  async run<T>(plan: Plan, send: () => Promise<T>, read: (result: T) => Returned): Promise<T> {
    const number = ++this.#started;
    const takesLock = plan.session?.some(({ locks }) => locks !== undefined) === true;
    const isWatched = number === 1 || takesLock && !this.#isInUse;
    this.#isInUse ||= plan.session?.every(({ leaves }) => leaves === "setting") !== true;
    this.#refusal = undefined;
    const problem = isWatched ? loneProblem(plan) : undefined;
    const result = await send();
    if (problem === undefined || number !== this.#started) return result;
    if (takesLock && !await isTaken(plan, read(result)) || number !== this.#started) return result;
    this.#refusal = `${problem}. ${this.#advice(plan)}`;
    afterThisTurn(() => this.#refusal = undefined);
    return result;
  }

  /** Call it after the release. */
  throwIfUnused(): void {
    const refusal = this.#refusal;
    this.#refusal = undefined;
    if (refusal !== undefined) throw new UsageError(refusal, { executed: "unknown" });
  }
}

/** A program that has not got its lock is right to release the connection at once. */
async function isTaken({ session = [] }: Plan, { rows, count, query }: Returned): Promise<boolean> {
  const { locks = "", works } = session.find((use) => use.locks !== undefined) ?? {};
  const mayFail = isTry(locks) || locks === "get_lock()";
  const isOnlyLock = works === false && session.length === 1;
  if (!isOnlyLock && isTry(locks)) return (await query(HELD_LOCKS).catch(() => [])).length > 0;
  if (!mayFail) return true;
  if (!isOnlyLock) return rows.length + count > 0;
  const values = Object.values(Object(rows[0]) as object).map(String);
  return values.some((one) => /^(?:true|t|1)$/.test(one)) &&
    !values.some((one) => /^(?:false|f|0)$/.test(one));
}

function afterThisTurn(task: () => void): void {
  const { setImmediate } = globalThis as { setImmediate?: (task: () => void) => unknown };
  if (setImmediate) setImmediate(task);
  else setTimeout(task, 0);
}
