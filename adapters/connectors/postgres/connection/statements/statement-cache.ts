/**
 * A connection's statement cache. A statement is described on its first run, and prepared once it repeats.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { MAX_CACHED_WEIGHT, TextCache, weightOf } from "../../../../../src/model/text-cache.ts";
import { fits, isCurrent } from "./descriptions.ts";
import type { Statement } from "./plan.ts";
import {
  LARGE_PLAN_BYTES,
  MAX_DESCRIBED_WEIGHT,
  MAX_PER_TEXT,
  MAX_PLAN_BYTES,
  MAX_POOLED,
  MAX_POOLED_WEIGHT,
  RUNS_TO_DISPLACE,
} from "../limits.ts";
import { COLUMN_BYTES } from "../../../../shared/postgres/sql/plan-size.ts";
import { fillRandom } from "../../../../shared/runtimes/prerender.ts";

/** The number of added statements from which `hasMany` is true (our choice). */
const MANY = 100;

const NONE: readonly Statement[] = [];

/**
 * A random prefix for a connection's statement names. Behind a pooler, a plain counter could collide with the
 * statements of other clients.
 */
export function newStatementPrefix(): string {
  const bytes = Buffer.alloc(9);
  fillRandom(bytes);
  return `hf${bytes.toString("base64url")}`;
}

/** The statements of one connection, by key. */
export class StatementCache {
  /** The names of statements for which a Close is still to be sent. */
  closing: string[] = [];
  /** The prefix of statement names. Created lazily, because most request-scoped connections prepare nothing. */
  #prefix: string | undefined;
  #names = 0;
  #added = 0;
  readonly #described = new TextCache<readonly Statement[]>(MAX_DESCRIBED_WEIGHT);
  /** The statements whose Parse has succeeded. An empty list means that the text's first Parse is in flight. */
  readonly #prepared = new Map<string, readonly Statement[]>();
  /** All named statements, oldest first, each with the bytes that it takes on the server. */
  readonly #named = new Map<Statement, number>();
  /** Those of them that take more than `LARGE_PLAN_BYTES`, oldest first. */
  readonly #large = new Set<Statement>();
  /** The sums of their texts' weights, and of their bytes on the server. */
  #weight = 0;
  #bytes = 0;

  get preparedCount(): number {
    return this.#named.size;
  }

  /** Whether the cache has seen so many statements that it may evict one before its second run. */
  get hasMany(): boolean {
    return this.#added >= MANY;
  }

  find(key: string, params: readonly unknown[], now: number): Statement | undefined {
    const found = fitting(this.#prepared.get(key), params) ??
      fitting(this.#described.get(key), params);
    if (!found || !isCurrent(found.description, now)) return undefined;
    found.uses++;
    return found;
  }

  /** Adds a statement, replacing any with the same key and type hints. */
  add(statement: Statement): void {
    const { key } = statement;
    this.#added++;
    // It may have been prepared before its columns were known.
    if (this.#named.has(statement)) this.#countBytes(statement);
    this.#described.set(key, replaced(this.#described.get(key), statement));
    const before = this.#prepared.get(key) ?? NONE;
    if (before.length === 0 && statement.name === "") return;
    const kept = replaced(before, statement);
    for (const old of before) if (!kept.includes(old)) this.close(old);
    if (statement.name !== "") this.#prepared.set(key, kept);
  }

  /** Closes expired statements, and returns whether to prepare this one: there is room, it runs often, or a large one gives way. */
  admits(statement: Statement, isPooled: boolean, now: number): boolean {
    if (this.#prepared.get(statement.key)?.length === 0) return false;
    for (const oldest of this.#named.keys()) {
      if (isCurrent(oldest.description, now)) break;
      this.close(oldest);
    }
    if (this.#hasRoom(statement, isPooled)) return true;
    const bytes = bytesOf(statement);
    if (statement.uses >= RUNS_TO_DISPLACE) return bytes <= MAX_PLAN_BYTES;
    return bytes <= LARGE_PLAN_BYTES && this.#rareLarge() !== undefined;
  }

  /** Assigns the statement a name. */
  prepare(statement: Statement, isPooled: boolean): void {
    this.#makeRoom(statement, isPooled);
    statement.name = this.newName();
    this.#countBytes(statement);
    if (!this.#prepared.has(statement.key)) this.#prepared.set(statement.key, NONE);
    this.#weight += weightOf(statement.key);
  }

  newName(): string {
    // `join` gives a flat string. Every Bind reads the name by character, which is slower in the rope that `+` creates.
    this.#prefix ??= newStatementPrefix();
    return [this.#prefix, (++this.#names).toString(36)].join("");
  }

  /** Marks the statement as not prepared, and queues its Close. */
  close(statement: Statement): void {
    const bytes = this.#named.get(statement);
    if (bytes === undefined) return;
    this.#named.delete(statement);
    this.#large.delete(statement);
    this.#bytes -= bytes;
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

  closeAll(): void {
    for (const statement of this.#named.keys()) this.close(statement);
  }

  clear(): void {
    this.closeAll();
    this.#described.clear();
  }

  #countBytes(statement: Statement): void {
    const bytes = bytesOf(statement);
    this.#bytes += bytes - (this.#named.get(statement) ?? 0);
    this.#named.set(statement, bytes);
    if (bytes > LARGE_PLAN_BYTES) this.#large.add(statement);
  }

  /** Evicts large statements: the rare ones, and for another large one all. Then the oldest without recent use (CLOCK). */
  #makeRoom(statement: Statement, isPooled: boolean): void {
    const isLarge = bytesOf(statement) > LARGE_PLAN_BYTES;
    while (!this.#hasRoom(statement, isPooled)) {
      const [oldest] = this.#large;
      const evicted = this.#rareLarge() ?? (isLarge ? oldest : undefined);
      if (evicted === undefined) break;
      this.close(evicted);
      evicted.uses = 0;
    }
    for (const [oldest, bytes] of this.#named) {
      if (this.#hasRoom(statement, isPooled)) break;
      if (oldest.uses === 0) this.close(oldest);
      else if (this.#named.delete(oldest)) this.#named.set(oldest, bytes);
      oldest.uses = 0;
    }
  }

  #rareLarge(): Statement | undefined {
    for (const one of this.#large) if (one.uses < RUNS_TO_DISPLACE) return one;
    return undefined;
  }

  #hasRoom(statement: Statement, isPooled: boolean): boolean {
    if (this.#bytes + bytesOf(statement) > MAX_PLAN_BYTES) return false;
    const weight = this.#weight + weightOf(statement.key);
    if (!isPooled) return weight <= MAX_CACHED_WEIGHT;
    return this.#named.size < MAX_POOLED && weight <= MAX_POOLED_WEIGHT;
  }
}

function bytesOf({ description, decoder }: Statement): number {
  return description.facts.planBytes + COLUMN_BYTES * (decoder?.fields.length ?? 0);
}

function fitting(all = NONE, params: readonly unknown[]): Statement | undefined {
  for (const one of all) if (fits(one.description, params)) return one;
  return undefined;
}

/** The list with `statement` first, replacing any entry with the same type hints. */
function replaced(all = NONE, statement: Statement): readonly Statement[] {
  if (all.length === 0) return [statement];
  const { hints } = statement.description;
  const others = all.filter(({ description }) => description.hints.some((h, i) => h !== hints[i]));
  return [statement, ...others].slice(0, MAX_PER_TEXT);
}
