/**
 * What the caller's function of a transaction works with, on a connection of its own or on a reserved one: the order of
 * its statements, its savepoints, and the work that waits for its commit.
 *
 * @module
 */

import { forAnyCaller } from "../async/caller-stack.ts";
import type { InsideCall } from "../call/prepare-operation.ts";
import {
  AfterCommitError,
  ClosedError,
  findHoldfastError,
  type HoldfastError,
  UsageError,
} from "../errors.ts";
import type { Result, Row } from "../model/result.ts";
import { inSession } from "../sessions/session-context.ts";
import type { SessionClient } from "../sessions/state.ts";
import type { ConnectionHolder } from "./connection-holder.ts";
import { type Caller, isUndone, type Scope } from "./rules/savepoint-scope.ts";
import { Savepoints, type Turns } from "./savepoints.ts";

/** A function of `afterCommit`, and the savepoint that it belongs to. */
interface WaitingWork {
  readonly work: () => unknown;
  readonly caller: Caller | undefined;
}

export const OVER = "The transaction is over and cannot be used";

/** One for each run of a transaction's function. */
export abstract class RunningTransaction<Holder extends ConnectionHolder = ConnectionHolder> {
  readonly client: SessionClient;
  readonly connection: Holder;
  /** Its idempotency key was committed by another call. */
  isReplay = false;
  /** How many lists are awaited that its function or a savepoint's has returned. */
  awaitedLists = 0;
  /** Made with the first savepoint. */
  protected savepoints: Savepoints | undefined;
  readonly #turns: Turns;
  #waiting: WaitingWork[] | undefined;
  /** The errors that say that a write has run, which a rollback undoes. */
  #uncommitted: WeakSet<HoldfastError> | undefined;

  constructor(connection: Holder, turns: Turns) {
    this.client = connection.client;
    this.connection = connection;
    this.#turns = turns;
  }

  /**
   * Runs one statement, after those already asked for.
   *
   * @param handle the savepoint through whose handle it was asked for
   */
  abstract run<R = Row>(call: InsideCall, handle?: Scope): Promise<Result<R>>;

  /** Sends a statement whose turn has come. */
  protected abstract runNow(call: InsideCall): Promise<Result>;

  /** With savepoints, and in a replay, the error of a statement that nobody awaits is no unhandled rejection. */
  get isQuiet(): boolean {
    return this.savepoints !== undefined || this.isReplay;
  }

  /** Without an asynchronous context: the savepoint whose function makes the present call, if that is known. */
  get startingSavepoint(): Scope | undefined {
    return this.savepoints?.starting;
  }

  /** Fails the transaction, after the statements already asked for. */
  refuse(error: unknown): void {
    const turns = this.#turns;
    turns.lastTurn = turns.lastTurn.then(() => this.connection.noteRefused(error));
  }

  /** Runs `work` under a savepoint; when it throws, only what it did is undone. */
  async savepoint<T>(work: (scope: Scope) => Promise<T>, handle?: Scope): Promise<T> {
    const { exclusiveUse } = this.connection;
    if (exclusiveUse) throw new UsageError(exclusiveUse.refusal);
    this.savepoints ??= new Savepoints(
      this.client,
      this.#turns,
      (task) => forAnyCaller(this.inTurn(task)),
      (text) => this.runNow({ text, params: [] }),
    );
    try {
      return await this.savepoints.run(handle, work);
    } catch (thrown) {
      throw this.rolledBack(thrown);
    }
  }

  /** Runs the caller's function, and waits for the savepoints that it did not await: half of one must not be committed. */
  async complete<T>(work: (open: this) => Promise<T>): Promise<T> {
    const value = await work(this);
    if (this.savepoints) await this.savepoints.ended();
    return value;
  }

  /** Keeps `work` for `runAfterCommit`, with the role and settings that its caller has now. */
  afterCommit(work: () => unknown, handle?: Scope): void {
    if (this.#turns.state !== "open") throw new ClosedError(OVER);
    this.#waiting ??= [];
    this.#waiting.push({
      work: inSession(this.client, work, this.client.currentSession?.get()),
      caller: this.savepoints?.callerOf(handle),
    });
  }

  /** Whether `runAfterCommit` has work. */
  get hasAfterCommit(): boolean {
    return this.#waiting !== undefined && !this.isReplay;
  }

  /** Call it once the commit is certain. One function's error does not keep the others from running. */
  async runAfterCommit(): Promise<void> {
    const errors: unknown[] = [];
    for (const { work, caller } of this.#waiting ?? []) {
      try {
        if (caller === undefined || !isUndone(caller)) await work();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw new AfterCommitError(errors);
  }

  /** Records the error of a check of rows. */
  noteUncommitted(error: HoldfastError): void {
    this.#uncommitted ??= new WeakSet();
    this.#uncommitted.add(error);
  }

  /** Returns what a function has thrown, after its rollback: the write of a recorded error has not taken effect. */
  rolledBack(thrown: unknown): unknown {
    const error = this.#uncommitted && findHoldfastError(thrown);
    if (error && this.#uncommitted?.has(error)) Object.assign(error, { executed: "no" });
    return thrown;
  }

  /** Runs `task` after all that was asked for before, also if that fails. */
  protected inTurn<T>(task: () => Promise<T>): Promise<T> {
    const turn = this.#turns.lastTurn.then(task);
    this.#turns.lastTurn = turn.catch(() => {});
    return turn;
  }

  /** Whether the rollback of a savepoint would undo something of the statement. */
  protected mayWrite(call: InsideCall): boolean {
    const { intent, callsUnknown } = this.connection.planOf(call).classification;
    return intent !== "read" || callsUnknown === true;
  }
}
