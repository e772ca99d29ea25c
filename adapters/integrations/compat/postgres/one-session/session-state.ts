/**
 * What the one session of `max: 1` has, and what becomes of that when its connection ends. Settings are made again on the
 * next connection. A lock or a temporary table cannot be, so statements fail until the program has dealt with its loss.
 *
 * @module
 */

import { UsageError } from "../../../../../mod.ts";
import { runsCode } from "../../../../../src/statement/classify.ts";
import type { Plan } from "../../../../../src/statement/statement-cache.ts";
import { MAY_FREE } from "../../../../shared/postgres/sql/session-effects.ts";
import { unwrapped } from "../../../../shared/postgres/types/typed-value.ts";
import {
  calledWordsOf,
  type Changes,
  changesOf,
  changesOfCode,
  plainSettingsOf,
  resourcesOf,
  type Statement,
} from "./session-changes.ts";
import { type Ask, contentsOf, sourcesOf } from "./session-queries.ts";

/** Stands for a resource that no statement names, such as a channel or a function's lock. */
const UNNAMED = "unnamed";
/** The most words whose functions are remembered (our choice). */
const MAX_WORDS = 10_000;

/** The changes that the server has to be asked about. */
interface Unread {
  sets: boolean;
  holds: boolean;
  isHidden: boolean;
  /** The temporary tables, which last only if their transaction commits. */
  readonly tables: string[];
  /** The called functions whose code is not known yet. */
  readonly words: Set<string>;
  /** Whether one of the changes may have been committed. */
  isCommitted: boolean;
}

function nothingUnread(): Unread {
  const none = { sets: false, holds: false, isHidden: false, isCommitted: false };
  return { ...none, tables: [], words: new Set() };
}

/** The changes of the functions that a word may call. */
export type Functions = Map<string, readonly Changes[]>;

export class SessionState {
  /** The statements that make its settings, in their order, by the names that they set. */
  #settings = new Map<string, readonly [text: string, values: readonly string[]]>();
  /** Whether a lone `set` has run, which a pooler in transaction mode does not get. */
  #isKnownToLast = false;
  readonly #names = new Set<string>();
  /** Its resources, by the keys of `resourcesOf`. */
  #held: string[] = [];
  #hasHidden = false;
  #mayHaveFreed = false;
  #unread = nothingUnread();
  /** The resources that ended with a connection, while the program may rely on them. */
  readonly #lost: string[] = [];
  readonly #functions: Functions;
  /**
   * Whether a statement's own text has left state. Until then only the settings of functions count: the temporary tables
   * and locks of a function are usually its own.
   */
  isDeliberate = false;

  constructor(functions: Functions) {
    this.#functions = functions;
  }

  /** What the functions of a statement do to the settings. `unread`: the code of one of them is not known yet. */
  effectOfCalls(plan: Plan): "none" | "unread" | "sets" {
    if (!runsCode(plan.classification)) return "none";
    const all = calledWordsOf(plan).map((word) => this.#functions.get(word));
    if (all.some((changes) => changes?.some(({ sets }) => sets))) return "sets";
    return all.includes(undefined) ? "unread" : "none";
  }

  get isEmpty(): boolean {
    return this.#settings.size === 0 && this.#lost.length === 0 && this.canBeRestored;
  }

  /** Whether a new connection can be given all that this one has. */
  get canBeRestored(): boolean {
    return this.#held.length === 0 && !this.#hasHidden && !this.needsCheck;
  }

  get needsCheck(): boolean {
    return this.#needsContents || this.#unread.words.size > 0;
  }

  get #needsContents(): boolean {
    return this.#unread.sets || this.#unread.holds || this.#mayHaveFreed;
  }

  /** Whether a statement may run: nothing is lost, or it only takes again or gives up what is. */
  admits(statement: Statement): boolean {
    if (this.#lost.length === 0) return true;
    const keys = Object.values(resourcesOf(statement)).flat();
    return statement.plan.classification.statements === 1 && keys.length > 0 &&
      keys.every((key) => this.#lost.includes(key));
  }

  /** Notes a statement that has ended. `isIdle`: outside a transaction, on a connection that is still there. */
  note(statement: Statement, hasSucceeded: boolean, isIdle: boolean): void {
    const { plan, values } = statement, unread = this.#unread;
    const names = hasSucceeded && isIdle ? plainSettingsOf(statement) : undefined;
    if (names) {
      for (const name of names) this.#names.add(name);
      this.#isKnownToLast ||= plan.loss !== undefined;
      this.#settings.delete(names.join());
      this.#settings.set(names.join(), [plan.text, values.map((one) => String(unwrapped(one)))]);
      return;
    }
    const changes = changesOf(statement), isSettled = hasSucceeded && isIdle;
    const wasHolding = this.#held.length > 0;
    const isNamed = this.#noteResources(statement, hasSucceeded, isIdle);
    this.#noteChanges({ ...changes, holds: changes.holds && !(isNamed && isSettled) });
    this.#mayHaveFreed ||= (wasHolding || this.#held.length > 0) && MAY_FREE.test(plan.text);
    for (const word of calledWordsOf(plan)) {
      const known = this.#functions.get(word);
      if (known) known.forEach((one) => this.#noteFunction(one));
      else unread.words.add(word);
    }
    unread.isCommitted ||= isIdle && this.needsCheck;
  }

  /** Asks the server, outside a transaction. If that fails, all that may be there still counts. */
  async check(ask: Ask): Promise<void> {
    this.#unread.isCommitted = true;
    await this.readFunctions(ask);
    if (this.#needsContents) await this.#readContents(ask);
    this.#hasHidden ||= this.#unread.isHidden;
    this.#unread = nothingUnread();
  }

  /** The connection has ended, and an open transaction with it. */
  lose(): void {
    if (!this.#unread.isCommitted) this.#unread = nothingUnread();
    const { sets, holds, words } = this.#unread;
    this.#lost.push(...this.#held.splice(0));
    if (sets || holds || this.#hasHidden) this.#lost.push(UNNAMED);
    this.#hasHidden = this.#mayHaveFreed = false;
    this.#unread = { ...nothingUnread(), words, isCommitted: words.size > 0 };
  }

  /** Makes the settings on a new connection. */
  async restore(ask: Ask): Promise<void> {
    // Functions that ran just before the loss may have changed the old session.
    await this.readFunctions(ask);
    this.lose();
    try {
      for (const [text, values] of this.#settings.values()) await ask(text, values);
    } catch (error) {
      // Behind a pooler in transaction mode, they were read from a session that was never the program's own.
      if (!(error instanceof UsageError) || this.#isKnownToLast) throw error;
      this.#settings.clear();
    }
  }

  /** Returns whether it takes a resource that has a key. */
  #noteResources(statement: Statement, hasSucceeded: boolean, isIdle: boolean): boolean {
    const { taken, freed } = resourcesOf(statement);
    for (const key of hasSucceeded ? taken : []) {
      remove(this.#lost, key);
      if (key.startsWith("lock")) this.#held.push(key);
      else if (!this.#held.includes(key)) (isIdle ? this.#held : this.#unread.tables).push(key);
    }
    for (const key of freed) {
      remove(this.#lost, key);
      remove(this.#held, key);
    }
    return taken.length > 0;
  }

  #noteFunction(changes: Changes): void {
    this.#noteChanges({ ...changes, holds: changes.holds && this.isDeliberate });
  }

  #noteChanges({ sets, holds, names, isHidden }: Changes): void {
    this.#unread.sets ||= sets || isHidden;
    this.#unread.holds ||= holds;
    this.#unread.isHidden ||= isHidden;
    for (const name of sets ? names : []) this.#names.add(name);
  }

  /** Reads the code of the functions that were called. Any connection can do that. */
  async readFunctions(ask: Ask): Promise<void> {
    const { words } = this.#unread;
    if (words.size === 0) return;
    const sources = await sourcesOf(ask, words);
    if (this.#functions.size > MAX_WORDS) this.#functions.clear();
    for (const word of words) {
      const all = sources.filter(([name]) => name === word).map(([, code]) => changesOfCode(code));
      this.#functions.set(word, all);
      for (const one of all) this.#noteFunction(one);
    }
    words.clear();
  }

  async #readContents(ask: Ask): Promise<void> {
    const { hasLockOrChannel, hasObject, settings } = await contentsOf(ask, this.#names);
    const text = "select pg_catalog.set_config($1, $2, false)";
    if (this.#unread.sets) this.#settings = new Map(settings.map((one) => [one[0], [text, one]]));
    const all = [...this.#held, ...this.#unread.tables];
    const locks = all.filter((key) => hasLockOrChannel && key.startsWith("lock"));
    const tables = new Set(all.filter((key) => hasObject && key.startsWith("temporary")));
    const hasUnnamed = hasLockOrChannel && locks.length === 0 || hasObject && tables.size === 0 ||
      (hasLockOrChannel || hasObject) && all.includes(UNNAMED);
    // Behind a pooler, the server's session may have what other clients have left.
    const mayBeOwn = this.#unread.holds || all.length > 0;
    this.#held = [...locks, ...tables, ...hasUnnamed && mayBeOwn ? [UNNAMED] : []];
    this.#mayHaveFreed = false;
  }
}

function remove(keys: string[], key: string): void {
  if (keys.includes(key)) keys.splice(keys.indexOf(key), 1);
}
