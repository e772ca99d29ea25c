/**
 * What holdfast said about each write, to be held against the table `entry`.
 *
 * @module
 */

import { MAX_MARK } from "../schema.ts";
import { type Outcome, ownError, THROWN } from "./outcome.ts";

type Claim = "acknowledged" | "not executed";

export class Ledger {
  readonly #marks: Map<string, number>;
  readonly #claims = new Map<number, Claim>();

  /** With the ledger of another run, the same write gets the same mark. */
  constructor(other?: Ledger) {
    this.#marks = other === undefined ? new Map() : other.#marks;
  }

  markOf(write: string): number {
    const mark = this.#marks.get(write) ?? this.#marks.size + 1;
    if (mark > MAX_MARK) throw new RangeError("The program writes too much");
    this.#marks.set(write, mark);
    return mark;
  }

  /**
   * Notes the outcome of a call, savepoint or transaction with these writes. `isFinal`: no transaction is around it that
   * could still undo them.
   */
  note(marks: readonly number[], outcome: Outcome, isFinal: boolean): void {
    const isUndone = outcome.end === THROWN || ownError(outcome)?.executed === "no";
    const isDone = outcome.end === "ok" || ownError(outcome)?.executed === "yes";
    for (const mark of marks) {
      if (isUndone) this.#claims.set(mark, "not executed");
      else if (isDone && isFinal) this.#claims.set(mark, "acknowledged");
    }
  }

  /** What is wrong, and with which write. `entries`: the rows of `entry` as texts. */
  check(entries: readonly string[]): { readonly write: string; readonly fault: string }[] {
    const stored = entries.map((row) => Number.parseInt(row.slice(1)));
    return [...this.#marks].flatMap(([write, mark]) => {
      const count = stored.filter((each) => each === mark).length;
      const claim = this.#claims.get(mark);
      if (count > 1) return [{ write, fault: "stored twice" }];
      if (claim === undefined || count === Number(claim === "acknowledged")) return [];
      return [{ write, fault: `${claim}, but ${count === 0 ? "missing" : "stored"}` }];
    });
  }
}
