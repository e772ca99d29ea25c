/**
 * The statements that one connection knows: described by their first run, and prepared once they repeat.
 *
 * @module
 */

import { randomBytes } from "node:crypto";
import { MAX_CACHED_WEIGHT, TextCache, weightOf } from "../../../../src/model/text-cache.ts";
import { fits, isCurrent } from "./descriptions.ts";
import type { Statement } from "./plan.ts";

/** The weight of the texts that are known without being prepared: about 500 short ones (our choice). */
const MAX_DESCRIBED_WEIGHT = 163_840;
/** Most statements for one text: one for each mix of parameter types. */
const MAX_PER_TEXT = 4;
/**
 * Behind a pooler. Supavisor ends a connection that prepares more than 100 statements or 1 MB
 * (`protocol/prepared_statements/storage.ex`); a character takes up to three bytes.
 */
const MAX_POOLED = 100;
const MAX_POOLED_WEIGHT = 325_000;
/**
 * In a full cache a statement takes the place of another after so many runs (our choice). Preparing pays only from the
 * sixth run on, when the server stops planning each one (`choose_custom_plan` in `plancache.c`).
 */
const RUNS_TO_DISPLACE = 16;
/** From this number of statements on, a connection has many (our choice). */
const MANY = 100;

const NONE: readonly Statement[] = [];

/**
 * What the names of one connection's statements begin with, and no other's in any process: a session that others use as
 * well may know their statements, and a mere number would name one of those.
 */
export function newStatementPrefix(): string {
  return `hf${randomBytes(9).toString("base64url")}`;
}

/** By their key. */
export class StatementCache {
  /** The names that the server is to be told to close. */
  closing: string[] = [];
  /** Made when it is needed: most connections of a request prepare nothing. */
  #prefix: string | undefined;
  #names = 0;
  #added = 0;
  readonly #described = new TextCache<readonly Statement[]>(MAX_DESCRIBED_WEIGHT);
  /** Those whose Parse has succeeded. An empty list: the first Parse of the text is on its way. */
  readonly #prepared = new Map<string, readonly Statement[]>();
  /** All that have a name, the oldest first. Their weight stands for memory of the server. */
  readonly #named = new Set<Statement>();
  #weight = 0;

  get preparedCount(): number {
    return this.#named.size;
  }

  /** Whether it has seen so many statements that it may forget one before its second run. */
  get hasMany(): boolean {
    return this.#added >= MANY;
  }

  find(key: string, params: readonly unknown[], now: number): Statement | undefined {
    const found = fitting(this.#prepared.get(key), params) ??
      fitting(this.#described.get(key), params);
    if (found === undefined || !isCurrent(found.description, now)) return undefined;
    found.uses++;
    return found;
  }

  /** Takes the place of the one for the same mix of values. */
  add(statement: Statement): void {
    const { key } = statement;
    this.#added++;
    this.#described.set(key, replaced(this.#described.get(key), statement));
    const before = this.#prepared.get(key) ?? NONE;
    if (before.length === 0 && statement.name === "") return;
    const kept = replaced(before, statement);
    for (const old of before) if (!kept.includes(old)) this.close(old);
    if (statement.name !== "") this.#prepared.set(key, kept);
  }

  /** Whether it is worth preparing: there is room once the outdated ones are closed, or it runs often. */
  admits(statement: Statement, isPooled: boolean, now: number): boolean {
    if (this.#prepared.get(statement.key)?.length === 0) return false;
    for (const oldest of this.#named) {
      if (isCurrent(oldest.description, now)) break;
      this.close(oldest);
    }
    return this.#hasRoom(statement, isPooled) || statement.uses >= RUNS_TO_DISPLACE;
  }

  /** Gives it a name to be prepared by. To make room, the oldest go that were not used since the last search (CLOCK). */
  prepare(statement: Statement, isPooled: boolean): void {
    for (const oldest of this.#named) {
      if (this.#hasRoom(statement, isPooled)) break;
      if (oldest.uses === 0) this.close(oldest);
      else if (this.#named.delete(oldest)) this.#named.add(oldest);
      oldest.uses = 0;
    }
    statement.name = this.newName();
    this.#named.add(statement);
    if (!this.#prepared.has(statement.key)) this.#prepared.set(statement.key, NONE);
    this.#weight += weightOf(statement.key);
  }

  newName(): string {
    // Every Bind reads it by character, which is slower in the cons string (rope) that `+` makes.
    return [this.#prefix ??= newStatementPrefix(), (++this.#names).toString(36)].join("");
  }

  /** It is no longer prepared. */
  close(statement: Statement): void {
    if (!this.#named.delete(statement)) return;
    const { key, name } = statement;
    const others = this.#prepared.get(key)?.filter((one) => one !== statement) ?? NONE;
    if (others.length === 0) this.#prepared.delete(key);
    else this.#prepared.set(key, others);
    this.#weight -= weightOf(key);
    this.closing.push(name);
    statement.name = "";
  }

  delete(key: string): void {
    for (const statement of this.#prepared.get(key) ?? NONE) this.close(statement);
    this.#described.delete(key);
  }

  clear(): void {
    for (const statement of this.#named) this.close(statement);
    this.#described.clear();
  }

  #hasRoom({ key }: Statement, isPooled: boolean): boolean {
    const weight = this.#weight + weightOf(key);
    if (!isPooled) return weight <= MAX_CACHED_WEIGHT;
    return this.#named.size < MAX_POOLED && weight <= MAX_POOLED_WEIGHT;
  }
}

function fitting(all = NONE, params: readonly unknown[]): Statement | undefined {
  for (const one of all) if (fits(one.description, params)) return one;
  return undefined;
}

/** The statements of a text, with this one in the place of that for the same mix of values. */
function replaced(all = NONE, statement: Statement): readonly Statement[] {
  if (all.length === 0) return [statement];
  const { hints } = statement.description;
  const others = all.filter(({ description }) => description.hints.some((h, i) => h !== hints[i]));
  return [statement, ...others].slice(0, MAX_PER_TEXT);
}
