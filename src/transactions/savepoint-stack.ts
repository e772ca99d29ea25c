/**
 * The savepoints of a transaction as the server has them: a stack. A rollback to one undoes all that ran after it, whoever
 * asked for that, and ends the later ones. The stack records whose writes are undone.
 *
 * @module
 */

import { type Caller, isUndone, ownersOf, type Scope } from "./rules/savepoint-scope.ts";

interface Frame {
  readonly scope: Scope;
  readonly name: string;
  /** Who wrote while this was the newest savepoint. */
  readonly writers: Caller[];
}

/** Its methods send statements at once: call them in the transaction's turn. */
export class SavepointStack {
  readonly #send: (text: string) => Promise<unknown>;
  readonly #frames: Frame[] = [];
  /** Whose writes were undone by the rollback of a savepoint that they do not belong to. */
  #lost: Caller[] = [];
  #count = 0;

  constructor(send: (text: string) => Promise<unknown>) {
    this.#send = send;
  }

  /** Whether a write that was acknowledged to this scope, or to one inside it, is gone. */
  hasLost(scope: Scope): boolean {
    return this.#lost.some((caller) => !isUndone(caller) && ownersOf(caller).includes(scope));
  }

  /** Records a write that the server has acknowledged. */
  wrote(caller: Caller): void {
    const writers = this.#frames.at(-1)?.writers;
    const last = writers?.at(-1);
    const isSame = last?.scope === caller.scope && last.handle === caller.handle;
    if (!isSame) writers?.push(caller);
  }

  async begin(scope: Scope): Promise<void> {
    this.#count++;
    const name = `holdfast_${this.#count}`;
    await this.#send(`savepoint ${name}`);
    this.#frames.push({ scope, name, writers: [] });
  }

  /** A savepoint below another one stays on the server: its release would end that one too. */
  async release(scope: Scope): Promise<void> {
    const at = this.#frames.findIndex((frame) => frame.scope === scope);
    const frame = this.#frames[at];
    if (!frame) return;
    if (at === this.#frames.length - 1) await this.#send(`release savepoint ${frame.name}`);
    this.#frames.splice(at, 1);
    for (const writer of frame.writers) this.#frames[at - 1]?.writers.push(writer);
  }

  /** Later savepoints, whose functions still run, are set again. */
  async rollBack(scope: Scope): Promise<void> {
    const at = this.#frames.findIndex((frame) => frame.scope === scope);
    const frame = this.#frames[at];
    if (!frame) return;
    const undone = this.#frames.splice(at);
    const foreign = undone.flatMap(({ writers }) => writers)
      .filter((writer) => !ownersOf(writer).includes(scope));
    this.#lost = this.#lost.concat(foreign);
    await this.#send(`rollback to savepoint ${frame.name}`);
    for (const later of undone.slice(1)) await this.begin(later.scope);
  }
}
