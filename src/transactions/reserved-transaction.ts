/**
 * A transaction that is a function, on a reserved connection. It runs once, and its statements are the reservation's own:
 * they have its timeout and its errors.
 *
 * @module
 */

import { forCaller } from "../async/caller-stack.ts";
import { ENDS_BY_ITSELF, type InsideCall } from "../call/prepare-operation.ts";
import { ClosedError, UsageError } from "../errors.ts";
import type { Result, Row } from "../model/result.ts";
import type { Reservation } from "./reservation.ts";
import { IN_FUNCTION } from "./reserve-loss.ts";
import type { Scope } from "./rules/savepoint-scope.ts";
import { OVER, RunningTransaction } from "./running-transaction.ts";
import type { Turns } from "./savepoints.ts";

/** Runs `work` in a transaction and commits it, or rolls back and throws what `work` threw. */
export async function runOnReserved<T>(
  reservation: Reservation,
  work: (open: RunningTransaction) => Promise<T>,
): Promise<T> {
  if (reservation.runsFunction) throw new UsageError(IN_FUNCTION);
  reservation.runsFunction = true;
  const open = new ReservedTransaction(reservation);
  const value = await open.runWhole(work).finally(() => reservation.runsFunction = false);
  await open.runAfterCommit();
  return value;
}

const ENDED_EARLY = "A statement has ended the transaction early: a part of it may be committed";

class ReservedTransaction extends RunningTransaction<Reservation> {
  readonly #turns: Turns;

  constructor(reservation: Reservation) {
    const turns: Turns = { state: "open", lastTurn: Promise.resolve() };
    super(reservation, turns);
    this.#turns = turns;
  }

  async runWhole<T>(work: (open: RunningTransaction) => Promise<T>): Promise<T> {
    const earlier = this.connection.refusal();
    if (earlier) throw earlier;
    await this.connection.lastTurn;
    if (this.connection.transactionState !== "idle") throw new UsageError(IN_FUNCTION);
    await forCaller(this.connection.runAdmitted({ text: "begin", params: [], mayDefer: true }));
    let value: T;
    try {
      value = await this.complete(work);
      const refusal = this.connection.exclusiveUse?.commitRefusal ?? this.savepoints?.refusal();
      if (refusal !== undefined) throw new UsageError(refusal);
    } catch (thrown) {
      // A connection that is lost has rolled back by itself.
      await this.#end("rollback").catch(() => {});
      throw this.rolledBack(thrown);
    }
    await forCaller(this.#end("commit"));
    return value;
  }

  run<R = Row>(call: InsideCall, handle?: Scope): Promise<Result<R>> {
    const refusal = this.connection.refusal();
    if (refusal) return Promise.reject(refusal);
    const send = () => this.runNow(call) as Promise<Result<R>>;
    return this.savepoints?.statement(handle, this.mayWrite(call), send) ??
      forCaller(this.inTurn(send));
  }

  protected runNow(call: InsideCall): Promise<Result> {
    if (this.#turns.state !== "open") throw new ClosedError(OVER);
    if (this.connection.planOf(call).control?.movesBoundary) throw new UsageError(ENDS_BY_ITSELF);
    return this.#sendInside(call);
  }

  /** In MySQL a schema change commits, and each later statement would commit by itself. */
  #sendInside(call: InsideCall): Promise<Result> {
    const { connection, begin } = this.connection;
    if (connection?.transactionState !== "idle" || begin) return this.connection.runAdmitted(call);
    throw new UsageError(ENDED_EARLY, { executed: "unknown" });
  }

  #end(text: "commit" | "rollback"): Promise<Result> {
    this.connection.exclusiveUse?.stop();
    return this.inTurn(() => {
      this.#turns.state = "over";
      return this.#sendInside({ text, params: [] });
    });
  }
}
