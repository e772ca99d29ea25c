/**
 * A transaction on a primary that has just entered read-only mode: for a switchover, or for hours. It runs there while it
 * holds nothing: under READ COMMITTED each read has a snapshot of its own, and settings and savepoints can be made again.
 * Before any other statement it waits as a write does, and begins again on the server that takes writes.
 *
 * Vitess answers BEGIN without a primary, so there the first statement meets a reparent. It waits in the same way. That
 * statement is also the one that meets a full transaction pool, and is then retried as a single statement is.
 *
 * @module
 */

import type { Dialect } from "../model/statement.ts";
import { isDemoted, isReparent } from "../outcomes/vitess.ts";
import type { InsideCall } from "../call/prepare-operation.ts";
import {
  isRefusing,
  primaryPolicy,
  refusingPrimary,
} from "../failover/waiting/primary-availability.ts";
import { isReplacedPrimary } from "./pinned-statement.ts";
import { isHoldfastError } from "../errors.ts";
import { beginPrimarySearch } from "../failover/waiting/follow-primary.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { ConnectionHolder } from "./connection-holder.ts";
import { runOne } from "./steps.ts";
import { pauseIfOverloaded, type Retries } from "./overloaded-start.ts";
import { isPureRead } from "../statement/classify.ts";
import { bareText, firstWords } from "../statement/lexer.ts";
import { type TransactionCommand, transactionCommand } from "../statement/transaction-control.ts";

const SETUP_COMMANDS: readonly (TransactionCommand | undefined)[] = [
  "begin",
  "savepoint",
  "release",
  "rollback to",
  "set transaction",
  "set constraints",
];
const SETS_LOCAL_CONFIG = /^select set_config \( [^()]*, true \)$/i;
const READ_WRITE = /read write|transaction_read_only/i;
const KEEPS_SNAPSHOT = /repeatable|serializable/i;
/** More than an ORM sends before its first write (our choice). */
const MAX_SETUP = 32;
/** A transaction that is not known to write waits for this share of its time, and may read in the rest (our choice). */
const WAIT_RATIO = 0.8;

/** Whether the statement overrides read-only mode. A switchover would lose what is written after it. */
export function asksToWrite(text: string, dialect: Dialect): boolean {
  // A quick filter, because the first statement of each reservation comes here.
  if (!/write|transaction_read_only/i.test(text)) return false;
  const [word] = firstWords(text, dialect, 1);
  return (word === "begin" || word === "start" || word === "set") &&
    READ_WRITE.test(bareText(text, dialect));
}

/** Whether the statement only sets up its transaction: BEGIN, a savepoint, or a setting that ends with the transaction. */
function setsUp(text: string, dialect: Dialect): boolean {
  if (SETUP_COMMANDS.includes(transactionCommand(text, dialect))) return true;
  const start = firstWords(text, dialect, 2).join(" ");
  return start === "set local" ||
    start === "select set_config" && SETS_LOCAL_CONFIG.test(bareText(text, dialect));
}

/** Whether a transaction that has just begun may be on such a primary, and a write would wait. */
export function mayHaveToMove(
  { client, needsPrimary, writes, endpoint }: ConnectionHolder,
): boolean {
  if (client.dialect === "mysql") return true;
  return needsPrimary && writes !== true && endpoint !== undefined &&
    isRefusing(client, endpoint) &&
    primaryPolicy(client) !== undefined;
}

export class MovableTransaction {
  canMove = true;
  readonly #holder: ConnectionHolder;
  readonly #setup: InsideCall[] = [];
  readonly #retries: Retries;
  #keepsSnapshot: boolean | undefined;

  /** @param isRunAgain the whole transaction has further attempts, so its first statement needs none of its own */
  constructor(holder: ConnectionHolder, isRunAgain = false) {
    this.#holder = holder;
    const { maxAttempts } = holder.client.settings.execution.retry;
    this.#retries = { attempt: 1, maxAttempts: isRunAgain ? 1 : maxAttempts, delayMs: 0 };
  }

  /** Runs a statement by `send`, and again after a refusal. `errorIn` finds a failure that `send` does not throw. */
  async run<T>(
    call: InsideCall,
    leftMs: () => number,
    send: () => Promise<T>,
    errorIn?: (sent: T) => unknown,
  ): Promise<T> {
    const holder = this.#holder, { client, endpoint, lease } = holder;
    const { intent, statements, queryType } = holder.planOf(call).classification;
    const isVitess = client.dialect === "mysql";
    this.canMove = false;
    if (!endpoint || !lease) return await send();
    while (isVitess || await this.#mayStay(call, endpoint, leftMs)) {
      const sent = send();
      const error = await sent.then((value) => errorIn?.(value), (thrown: unknown) => thrown);
      if (error === undefined && this.noteSetup(call)) return await sent;
      if (statements !== 1 || intent === "transaction" && !setsUp(call.text, client.dialect)) {
        return await sent;
      }
      const pause = isVitess
        ? pauseIfOverloaded(holder, this.#retries, { call, error, leftMs })
        : undefined;
      if (pause) await pause;
      if (pause || isVitess && this.#awaitsPrimary(error)) await this.#move(leftMs);
      else if (!isVitess && isHoldfastError(error) && error.kind === "readOnly") break;
      else {
        this.canMove = !isVitess;
        return await sent;
      }
    }
    holder.writes = true;
    if (refusingPrimary(client) === endpoint) beginPrimarySearch(client, endpoint);
    await this.#move(leftMs, intent !== "write" || queryType === "select");
    return await send();
  }

  /** Whether a statement may run on PostgreSQL in read-only mode, because it leaves nothing that a move would lose. */
  async #mayStay(
    call: InsideCall,
    endpoint: HealthEndpoint,
    leftMs: () => number,
  ): Promise<boolean> {
    const holder = this.#holder, { text, transfer, settings } = call;
    const { classification, control } = holder.planOf(call);
    // A move would make an open transaction of a failed one.
    if (holder.refused || holder.connection?.transactionState === "failed") return true;
    if (classification.statements !== 1 || transfer || isReplacedPrimary(holder.client, endpoint)) {
      return false;
    }
    if (setsUp(text, "postgres")) return this.#isSetup(call);
    if (!isPureRead(classification)) {
      return control?.commands[0] === "commit" || control?.commands[0] === "rollback";
    }
    // The level may be a default of the role or the server.
    const show = { text: "show transaction_isolation", params: [], settings };
    this.#keepsSnapshot ??= KEEPS_SNAPSHOT.test(JSON.stringify(await this.#send(show, leftMs)));
    return !this.#keepsSnapshot;
  }

  #isSetup(call: InsideCall): boolean {
    const holder = this.#holder, { text } = call, { dialect } = holder.client;
    return setsUp(text, dialect) && holder.planOf(call).classification.statements === 1 &&
      this.#setup.length < MAX_SETUP && (dialect === "mysql" || !asksToWrite(text, dialect));
  }

  /** Keeps a statement that has succeeded, if it is one that is sent again after a move. Returns whether it is. */
  noteSetup(call: InsideCall): boolean {
    if (!this.#isSetup(call)) return false;
    this.#setup.push(call);
    this.#keepsSnapshot = undefined;
    this.canMove = this.#holder.client.dialect === "mysql" ||
      !/read only|snapshot/i.test(bareText(call.text, "postgres"));
    return true;
  }

  /** Whether the error is a refusal by a primary that will be replaced. Calls wait from now on. */
  #awaitsPrimary(error: unknown): boolean {
    const { endpoint, needsPrimary } = this.#holder;
    if (!isHoldfastError(error) || error.executed !== "no") return false;
    const isWrite = needsPrimary && isDemoted(error.sqlState, error.message);
    if (isWrite) this.#holder.writes = true;
    return (isWrite || isReparent(error.sqlState)) &&
      (needsPrimary || endpoint?.member.role !== "replica") &&
      beginPrimarySearch(this.#holder.client, endpoint);
  }

  async #move(leftMs: () => number, mayOnlyRead = false): Promise<void> {
    const holder = this.#holder;
    try {
      await holder.replaceConnection(() => leftMs() * (mayOnlyRead ? WAIT_RATIO : 1)).catch(
        (error: unknown) => {
          if (!mayOnlyRead || !refusingPrimary(holder.client)) throw error;
          holder.writes = false;
          return holder.replaceConnection(leftMs);
        },
      );
      for (const setup of this.#setup) await this.#send(setup, leftMs);
    } catch (error) {
      holder.lose(error);
      throw error;
    }
  }

  async #send(call: InsideCall, leftMs: () => number): Promise<unknown> {
    // The signal of a statement that is sent again belongs to a call that has ended.
    const statement = { call: { ...call, signal: undefined }, isControl: true };
    return (await runOne(this.#holder, statement, leftMs())).rows;
  }
}
