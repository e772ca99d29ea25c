/**
 * The tags of one transaction and of its savepoints, and how the function of each decides its end.
 *
 * @module
 */

import { Writable } from "node:stream";
import { type ReservedConnection, UsageError } from "../../../../../mod.ts";
import { literal } from "../../../../shared/postgres/admin/server-settings.ts";
import { batchOn } from "../statements/batch.ts";
import { PostgresError, refusal, rethrow } from "../errors.ts";
import { notCommitted, type Pinned } from "./pinned.ts";
import type { Holder, Place } from "../place.ts";
import { resultOfWork } from "./returned-list.ts";
import { tagOf } from "../tag.ts";
import type { ISql } from "../types.ts";

export type Work = (sql: ISql) => unknown;

/** A function's result. It is in an object, because holdfast would await a list again, by its own rules. */
export interface Outcome {
  readonly value: unknown;
}

/** Runs a function on the connection of its transaction or savepoint. If it rejects, that has to be rolled back. */
export type Run = (on: Holder) => Promise<Outcome>;

/** A transaction, or a savepoint in it. */
interface Scope {
  readonly parent: Scope | undefined;
  /** Of its statements. It fails with the first, even if its function has caught that. */
  readonly errors: unknown[];
  /** Whether another savepoint, which is neither inside nor around it, was open at the same time. */
  overlaps: boolean;
  /** Whether `sql.begin()` has made it, inside a transaction. */
  readonly isNested: boolean;
  state: "open" | "rolled back" | "ended";
  /** Ends it before its function has, and resolves after the rollback. */
  rollBack: () => Promise<void>;
}

/** The reason with which `sql.rollback()` ends a scope. */
const ASKED_FOR = { name: "sql.rollback()" };

/** The function among the arguments of `sql.begin()`. */
export function workOf(first: unknown, second: unknown): Work {
  const work = typeof first === "function" ? first : second;
  if (typeof work === "function") return work as Work;
  throw new UsageError("sql.begin() needs a function: sql.begin(async (sql) => { … })");
}

/** The words of a mode, such as `read only`. */
export function modeOf(first: unknown): string {
  return typeof first === "string" ? first.toLowerCase().replace(/[^a-z]+/g, " ").trim() : "";
}

export class Scopes {
  readonly pinned: Pinned;
  readonly mode: string;
  readonly #outermost = scopeIn(undefined, false);
  readonly #openSavepoints = new Set<Scope>();
  #count = 0;
  /** The name under which it is prepared, in place of its commit. */
  #preparedAs: string | undefined;

  constructor(pinned: Pinned, mode: string) {
    this.pinned = pinned;
    this.mode = mode;
  }

  /** How it has ended, if without an error. */
  get outcome(): "commit" | "rollback" | "prepare" {
    if (this.#outermost.state === "rolled back") return "rollback";
    return this.#preparedAs === undefined ? "commit" : "prepare";
  }

  /** @param enclose begins the transaction, and ends it by the outcome of `run` */
  outermost(work: Work, enclose: (run: Run) => Promise<Outcome>): Promise<unknown> {
    return this.#enter(this.#outermost, work, enclose);
  }

  async #enter(
    scope: Scope,
    work: Work,
    enclose: (run: Run) => Promise<Outcome>,
  ): Promise<unknown> {
    let working: Promise<Outcome> | undefined;
    const ended: Promise<Outcome> = enclose((on) =>
      new Promise((resolve, reject) => {
        let rollback: Promise<void> | undefined;
        scope.rollBack = () => {
          if (scope.state === "ended") return Promise.reject(hasEnded());
          scope.state = "rolled back";
          this.#abortCopy();
          // The connection takes no `rollback` until that COPY has ended.
          void this.pinned.inTurn(on, () => Promise.resolve(reject(ASKED_FOR)));
          // The function may call it before `enclose` has returned.
          return rollback ??= Promise.resolve().then(() => ended).then(() => {}, () => {});
        };
        (working = this.#run(on, work, scope)).then(resolve, reject);
      })
    );
    try {
      return (await ended).value;
    } catch (error) {
      if (!working || error !== ASKED_FOR && !isRolledBack(scope.parent)) throw error;
      return (await working).value;
    }
  }

  async #run(on: Holder, work: Work, scope: Scope): Promise<Outcome> {
    const { errors } = scope, pinned = this.pinned, sql = this.#tagOn(on, scope);
    try {
      const value = await resultOfWork(work(sql), on);
      const { running } = pinned.sharing;
      if (scope === this.#outermost && running.size > 0) {
        await Promise.allSettled([...running].flatMap(({ goesOn }) => goesOn ?? []));
      }
      if (scope.state === "open" && this.#isCopying) {
        throw refusal(
          "COPY_IN_PROGRESS",
          "The transaction's function has returned before its COPY was ended",
        );
      }
      if (pinned.isHeld) await pinned.inTurn(on, () => Promise.resolve());
      // A rollback answers the errors before it, and leaves those of the statements that came too late.
      const failures = isRolledBack(scope) ? errors.filter(cameAfterRollback) : errors;
      if (failures.length > 0) throw failures[0];
      if (scope === this.#outermost && scope.state === "open") await this.#prepareIfAsked(sql);
      return { value };
    } catch (error) {
      if (scope.state === "open") this.#abortCopy();
      if (pinned.isHeld) await pinned.inTurn(on, () => Promise.resolve());
      // 25P02 only says that an earlier statement has failed.
      throw error instanceof PostgresError && error.code === "25P02" ? errors[0] ?? error : error;
    } finally {
      if (scope.state === "open") scope.state = "ended";
    }
  }

  get #isCopying(): boolean {
    const { stream } = this.pinned.sharing;
    return stream instanceof Writable && stream.writable;
  }

  #abortCopy(): void {
    const { stream } = this.pinned.sharing;
    if (!(stream instanceof Writable && stream.writableEnded)) stream?.destroy();
  }

  async #prepareIfAsked(sql: ISql): Promise<void> {
    if (this.#preparedAs === undefined) return;
    const { command } = await sql.unsafe(`prepare transaction ${literal(this.#preparedAs)}`);
    if (command === "ROLLBACK") throw notCommitted();
  }

  #tagOn(on: Holder, scope: Scope): ISql {
    const inside = this.pinned.placeOn(on);
    const place: Place = {
      ...inside,
      run: (sent, work) => this.#refusal(scope) ?? inside.run(sent, work),
      atomically: (start) => this.#refusal(scope) ?? inside.atomically(start),
      onError: (error) => void scope.errors.push(error),
    };
    const savepoint = (first: unknown, ...rest: unknown[]): Promise<unknown> => {
      const ofTemplate: Work = (sql) => Reflect.apply(sql, undefined, [first, ...rest]);
      const work = Array.isArray(first) ? ofTemplate : (rest[0] ?? first) as Work;
      return this.#savepoint(on, work, scopeIn(scope, false));
    };
    const begin = async (first: unknown, second?: unknown): Promise<unknown> => {
      if (![this.mode, ""].includes(modeOf(first))) {
        throw refusal(
          NESTED,
          "A nested transaction is a savepoint, which cannot have another mode",
        );
      }
      return await this.#savepoint(on, workOf(first, second), scopeIn(scope, true));
    };
    const prepare = (name: unknown): string => {
      if (scope.isNested) throw refusal(NESTED, "Only the outermost transaction can be prepared");
      return this.#preparedAs = String(name);
    };
    const rollback = () => scope.rollBack(), { cancel } = this.pinned;
    const members = { savepoint, begin, prepare, rollback, cancel, batch: batchOn(place) };
    return Object.assign(tagOf(place), members);
  }

  /** `undefined`: the scope's tag may still send statements. */
  #refusal(scope: Scope): Promise<never> | undefined {
    if (isRolledBack(scope)) {
      const message = "The statement was not sent, because sql.rollback() has been called";
      return Promise.reject(refusal(ROLLED_BACK, message));
    }
    const isOver = this.#outermost.state === "ended" && !this.pinned.loss;
    return isOver ? Promise.reject(hasEnded()) : undefined;
  }

  #savepoint(holder: Holder, work: Work, scope: Scope): Promise<unknown> {
    const pinned = this.pinned;
    const enclose = (run: Run) =>
      pinned.inTurn(holder, (on) => {
        if (!("savepoint" in on)) return this.#onReserved(on, run, scope);
        pinned.savepoints++;
        return on.savepoint(run).finally(() => pinned.savepoints--);
      });
    return this.#refusal(scope) ?? this.#enter(scope, work, enclose).catch(rethrow);
  }

  async #onReserved(on: ReservedConnection, run: Run, scope: Scope): Promise<Outcome> {
    const name = `s${this.#count++}`, { limit } = this.pinned.config;
    for (const other of this.#openSavepoints) {
      if (!isAround(other, scope)) other.overlaps = scope.overlaps = true;
    }
    this.#openSavepoints.add(scope);
    try {
      await on.query(`savepoint ${name}`, [], limit);
      const outcome = await run(on);
      if (this.pinned.loss) throw this.pinned.loss;
      return outcome;
    } catch (error) {
      const { errors, state } = this.#outermost;
      if (scope.overlaps) errors.push(new UsageError(OVERLAP, { cause: error }));
      // After the transaction's end, the connection may be another's.
      if (state !== "open" || this.pinned.loss) throw error;
      await on.query(`rollback to ${name}`, [], limit).catch((failure: unknown) =>
        errors.push(failure)
      );
      throw error;
    } finally {
      this.#openSavepoints.delete(scope);
    }
  }
}

const NESTED = "NESTED_TRANSACTION_MODE";
const ROLLED_BACK = "TRANSACTION_ROLLED_BACK";
const OVERLAP =
  "The transaction was rolled back: a savepoint failed beside another one, whose changes its rollback would undo too. " +
  "Await each savepoint before the next";

function scopeIn(parent: Scope | undefined, isNested: boolean): Scope {
  const rollBack = () => Promise.reject(hasEnded());
  return { parent, errors: [], overlaps: false, isNested, state: "open", rollBack };
}

/** Whether `sql.rollback()` has ended it, or a scope around it. */
function isRolledBack(scope: Scope | undefined): boolean {
  return scope !== undefined && (scope.state === "rolled back" || isRolledBack(scope.parent));
}

function cameAfterRollback(error: unknown): boolean {
  return error instanceof Error && Reflect.get(error, "code") === ROLLED_BACK;
}

function hasEnded(): Error {
  return refusal(
    "UNSAFE_TRANSACTION",
    "The transaction has ended",
    ": await each of its statements",
  );
}

function isAround(outer: Scope, { parent }: Scope): boolean {
  return parent !== undefined && (parent === outer || isAround(outer, parent));
}
