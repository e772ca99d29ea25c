/**
 * BEGIN and COMMIT as statements, which migrations have. Drizzle 0.x sends each statement of a file alone, and Drizzle
 * 1.x sends all files as one `transaction()`.
 *
 * @module
 */

import {
  isHoldfastError,
  type Isolation,
  type RawRow,
  type Result,
  type Session,
  UsageError,
} from "../../../../mod.ts";
import type { Statement } from "../../../../src/model/statement.ts";
import type { BoundText } from "../../../../src/model/transaction.ts";
import { bind } from "../../../../src/statement/placeholders.ts";
import { psqlError } from "../../../../src/statement/psql-commands.ts";
import { type Plan, refusalTogether } from "../../../../src/statement/statement-cache.ts";
import { afterCommit } from "../../../shared/query-builders/partial-commit.ts";
import type { QueryData } from "./template.ts";

/** The first and the last statement of Drizzle 0.x's migrator that are certain to be its own. */
const READS_HISTORY = /^select id, hash, created_at from .+ order by created_at desc limit 1$/;
const WRITES_HISTORY = /^insert into .+ \("hash", "created_at"\) values/;

/**
 * Recognises the statements of a migration, which Drizzle 0.x sends like any other. They follow its read of the history,
 * each in the turn of the event loop in which the one before was answered.
 */
export class MigrationWatch {
  #turn: object | undefined;

  /** Runs a statement that is sent alone. */
  async run<T>(data: QueryData, send: (isOfMigration: boolean) => Promise<T>): Promise<T> {
    const text = "query" in data ? data.query : "";
    const isOfMigration = this.#turn !== undefined && "query" in data && !WRITES_HISTORY.test(text);
    if (!isOfMigration && !READS_HISTORY.test(text)) {
      this.#turn = undefined;
      return await send(false);
    }
    const result = await send(isOfMigration);
    const turn = this.#turn = {};
    setTimeout(() => this.#turn = this.#turn === turn ? undefined : this.#turn, 0);
    return result;
  }
}

/**
 * The result of a lone COMMIT, which has no transaction to end. A lone BEGIN has no effect either. It is accepted only
 * in a migration, because a program that sends one relies on a transaction.
 */
export function loneControlResult(
  { control }: Plan,
  isOfMigration: boolean,
): Result<RawRow> | undefined {
  const isCommit = control?.commands[0] === "commit" && !control.leavesOpen;
  if (!isCommit && !(isOfMigration && control?.loneBegin !== undefined)) return undefined;
  const command = isCommit ? "COMMIT" : "BEGIN";
  const answer = { command, rows: [], fields: [], rowsAffected: 0 };
  return { ...answer, kind: "command", servedBy: "", attempts: 0, elapsedMs: 0 };
}

/** The options of a `transaction()`. */
export interface ListOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  readonly readOnly: boolean;
  readonly isolation: Isolation | undefined;
  readonly deferrable: boolean;
}

/** Sends a list that has transaction control. Throws beforehand what `batch()` would throw. */
export function sendWithControl(
  session: Session,
  texts: readonly BoundText[],
  options: ListOptions,
  isOwnClient: boolean,
): Promise<Result<RawRow>[]> {
  const { plans } = session["~parts"].client;
  for (const { text } of texts) {
    const { psqlCommand } = session["~planOf"](text);
    if (psqlCommand) throw psqlError(psqlCommand);
  }
  const refusal = refusalTogether(plans, texts.map(({ text }) => text), "postgres");
  if (refusal !== undefined) throw new UsageError(refusal);
  return (isOwnClient ? sendOverHttp : sendOnReserved)(session, texts, options);
}

/**
 * Sends the list in one request, as Neon's driver does. Only a BEGIN after the end of its
 * transaction starts another request, because the connector takes no BEGIN over HTTP.
 */
async function sendOverHttp(
  session: Session,
  texts: readonly BoundText[],
  options: ListOptions,
): Promise<Result<RawRow>[]> {
  const results: Result<RawRow>[] = [];
  for (const statements of requestsOf(session, texts)) {
    const isFirst = results.length === 0;
    try {
      const own = isFirst ? options : { ...options, ...PLAIN };
      for (const result of await sendRequest(session, statements, own)) results.push(result);
    } catch (error) {
      throw isFirst || !isHoldfastError(error) ? error : afterCommit(error, PARTLY_COMMITTED);
    }
  }
  return results.map((result, at) =>
    session["~planOf"](texts[at]?.text ?? "").control?.loneBegin === undefined
      ? result
      : { ...result, command: "BEGIN" }
  );
}

const PLAIN = { readOnly: false, isolation: undefined, deferrable: false };
const PARTLY_COMMITTED = "The statements before the list's COMMIT are committed";

/** Checks and binds the statements. Each request is a transaction, so of a BEGIN only its modes remain. */
function requestsOf(session: Session, texts: readonly BoundText[]): Statement[][] {
  const requests: Statement[][] = [[]];
  let isOpen = true, left: Plan["left"];
  for (const { text, params } of texts) {
    const plan = session["~planOf"](text), { control, classification, placeholders } = plan;
    const modes = control?.loneBegin?.replace(/^\w+(?: work| transaction)?/, "");
    left ??= plan.left;
    if (modes !== undefined && !isOpen) {
      if (left) {
        throw new UsageError(
          `What ${left.by} leaves would not last beyond a later COMMIT and BEGIN. Nothing was sent: ` +
            "use SET LOCAL in each transaction, or COMMIT AND CHAIN",
        );
      }
      requests.push([]);
    }
    if (control?.movesBoundary) isOpen = control.leavesOpen;
    const sent = modes === undefined ? placeholders.text : modes && `set transaction${modes}`;
    requests.at(-1)?.push({ text: sent, params: bind(placeholders, params), classification });
  }
  return requests;
}

/** It is not sent again once it may have run. */
async function sendRequest(
  session: Session,
  statements: readonly Statement[],
  { timeoutMs, signal, ...terms }: ListOptions,
): Promise<readonly Result<RawRow>[]> {
  // As for a script, this plan says whether a part may be committed before an error.
  const script = session["~planOf"](statements.map(({ text }) => text).join("\n;"));
  const text = "batch", placeholders = { text, expected: undefined, style: "none" } as const;
  const { rows } = await session["~parts"].run<Result<RawRow>>(() => ({
    text,
    params: statements.flatMap(({ params }) => params),
    batch: { statements, terms, plan: { ...script, text, placeholders, control: undefined } },
    intent: "write",
    options: { raw: true },
    timeoutMs,
    signal,
  }));
  return rows;
}

/** The same on an application's client, whose settings and connector may need a session for it. */
function sendOnReserved(
  session: Session,
  texts: readonly BoundText[],
  { readOnly, isolation, deferrable, ...limits }: ListOptions,
): Promise<Result<RawRow>[]> {
  const plans = texts.map(({ text }) => session["~planOf"](text));
  if (isolation !== undefined && !/^[a-z ]+$/.test(isolation)) {
    throw new UsageError("isolationLevel must be ReadCommitted, RepeatableRead or Serializable");
  }
  const modes = [
    isolation && `isolation level ${isolation}`,
    readOnly && "read only",
    deferrable && "deferrable",
  ];
  return session.reserve(async (reserved) => {
    const results: Result<RawRow>[] = [];
    await reserved.query(["begin", ...modes.filter(Boolean)].join(" "));
    try {
      for (const { text, params } of texts) {
        results.push(await reserved.query<RawRow>(text, params, { raw: true }));
      }
      if (reserved.transactionState !== "idle") await reserved.query("commit");
      return results;
    } catch (error) {
      const isAfterEnd = plans.slice(0, results.length).some(({ control }) => control?.endsOther);
      if (!isAfterEnd || !isHoldfastError(error)) throw error;
      throw afterCommit(error, PARTLY_COMMITTED);
    }
  }, limits);
}
