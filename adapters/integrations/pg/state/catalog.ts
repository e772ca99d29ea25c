/**
 * Finds the session state that a statement may leave through the objects that it names, and caches it for each name. The
 * names in a function's source are looked up in turn.
 *
 * @module
 */

import type { NativeSession } from "../../../../src/entries/native-session.ts";
import { catalogQuery, type CatalogRow } from "./catalog-query.ts";
import { isKnown } from "../../../../src/statement/functions/known-functions.ts";
import { effectsByKeywords, type StateEffects } from "../../../../src/statement/session/code.ts";
import { type LocksOfCode, locksOfCode } from "../locks/lock-call.ts";
import { namesIn } from "./names.ts";
import { epochMs } from "../../../shared/runtimes/prerender.ts";

/** The age at which a name is looked up again, to notice other processes' migrations. All limits are our choice. */
const MAX_AGE_MS = 30_000;
/** The timeout of one query. A lookup that takes half as long is slow. */
const TIMEOUT_MS = 2_000;
const PAUSE_MS = 5_000;
/** With more names than this, the cache is emptied. */
const MAX_NAMES = 50_000;
const MAX_NAMES_PER_QUERY = 10_000;
/** A lookup takes one query for each level of functions that call functions. */
const MAX_QUERIES = 32;

export interface HiddenEffects extends StateEffects {
  /** Whether the statement may take a session advisory lock or listen on a channel. Implies `holds`. */
  readonly locks: boolean;
}

export interface CatalogEffects extends HiddenEffects, LocksOfCode {
  /** Whether a function's source shows a change of a setting, which for `sets` dynamic SQL may also hide. */
  readonly showsSet: boolean;
}

/**
 * For one name: its effects, and in `names` the objects that its functions use. For a total of several names (`totalOf`):
 * their combined effects, and in `names` those that are missing from the cache or have expired.
 */
type Entry = Record<keyof CatalogEffects, boolean> & { askedAt: number; names: Set<string> };
type Entries = Map<string, Entry>;
type Ask = (text: string) => Promise<readonly unknown[]>;

/** Shared by all pools of one holdfast client. */
export class CatalogCache {
  entries: Entries = new Map();
  totals: WeakMap<readonly string[], Entry> = new WeakMap();
  pausedUntil = 0;
  hasCatalog = false;
}

/** Each pool has its own instance, because a Workers request must not await another request's query. */
export class Catalog {
  readonly #session: NativeSession;
  readonly #cache: CatalogCache;
  /** The latest lookup. Until it starts, `#batch` collects the names that it will ask for. */
  #latest: Promise<Entries | undefined> | undefined;
  #batch: Set<readonly string[]> | undefined;

  constructor(session: NativeSession, cache: CatalogCache) {
    this.#session = session;
    this.#cache = cache;
  }

  /** Whether a lookup has just failed or was slow, so that statements should not wait for another. */
  get isPaused(): boolean {
    return epochMs() < this.#cache.pausedUntil;
  }

  /**
   * Answers from the cache, and refreshes expired names in the background. After twice `MAX_AGE_MS` it returns
   * `undefined`.
   */
  effectsOf(names: readonly string[]): CatalogEffects | undefined {
    const { totals, entries } = this.#cache;
    let total = totals.get(names);
    if (total === undefined) {
      total = totalOf(names, entries);
      totals.set(names, total);
    }
    const ageMs = epochMs() - total.askedAt;
    if (ageMs < MAX_AGE_MS || total.askedAt > 0 && this.isPaused) return total;
    if (ageMs > 2 * MAX_AGE_MS) return undefined;
    void this.#enqueue(names);
    return total;
  }

  /** Looks up the missing and expired names, through `ask` if given. Resolves to `undefined` after a failure. */
  async lookUp(names: readonly string[], ask?: Ask): Promise<CatalogEffects | undefined> {
    const total = totalOf(names, this.#cache.entries);
    if (total.names.size === 0) return total;
    // A client with a connection must not wait for a batch, which may itself be waiting for that connection.
    const entries = await (ask ? this.#load(names, ask) : this.#enqueue(names));
    return entries && totalOf(names, entries);
  }

  /** Empties the cache, as after a schema change. A running lookup continues with the old entries. */
  noteChange(): void {
    this.#cache.entries = new Map();
    this.#cache.totals = new WeakMap();
  }

  #enqueue(names: readonly string[]): Promise<Entries | undefined> | undefined {
    if (this.#batch?.add(names)) return this.#latest;
    const batch = this.#batch = new Set([names]);
    return this.#latest = Promise.resolve(this.#latest).then(() => {
      this.#batch = undefined;
      return this.#load([...batch].flat(), (text) => this.#session.queryCatalog(text, TIMEOUT_MS));
    });
  }

  async #load(names: readonly string[], ask: Ask): Promise<Entries | undefined> {
    const cache = this.#cache, start = epochMs();
    if (cache.entries.size > MAX_NAMES) this.noteChange();
    const { entries } = cache;
    for (let i = 0; i < MAX_QUERIES; i++) {
      const due = [...totalOf(names, entries).names].slice(0, MAX_NAMES_PER_QUERY);
      if (due.length === 0) return entries;
      const rows = due.map((): CatalogRow[] => []);
      try {
        for (const row of await ask(catalogQuery(due)) as CatalogRow[]) {
          rows[+row[0] - 1]?.push(row);
        }
        cache.hasCatalog = true;
      } catch (error) {
        const { code, sqlState = code } = error as { code?: string; sqlState?: string };
        // Some PostgreSQL-compatible databases lack these catalogs or this syntax, and count as having no objects.
        if (cache.hasCatalog || !/^(?:42|0A|XX)/.test(`${sqlState}`)) break;
      }
      due.forEach((name, at) => entries.set(name, entryOf(name, rows[at] ?? [], start)));
      cache.totals = new WeakMap();
      if (epochMs() - start > TIMEOUT_MS / 2) cache.pausedUntil = epochMs() + PAUSE_MS;
    }
    cache.pausedUntil = epochMs() + PAUSE_MS;
    return undefined;
  }
}

function emptyEntry(askedAt: number): Entry {
  return {
    sets: false,
    showsSet: false,
    holds: false,
    locks: false,
    takesLock: false,
    releasesLock: false,
    askedAt,
    names: new Set(),
  };
}

function totalOf(names: readonly string[], entries: Entries): Entry {
  const total = emptyEntry(Infinity), reached = new Set(names), now = epochMs();
  for (const name of reached) {
    const entry = entries.get(name) ?? emptyEntry(0);
    total.sets ||= entry.sets;
    total.showsSet ||= entry.showsSet;
    total.holds ||= entry.holds;
    total.locks ||= entry.locks;
    total.takesLock ||= entry.takesLock;
    total.releasesLock ||= entry.releasesLock;
    total.askedAt = Math.min(total.askedAt, entry.askedAt);
    if (now - entry.askedAt >= MAX_AGE_MS) total.names.add(name);
    for (const next of entry.names) reached.add(next);
  }
  return total;
}

function entryOf(key: string, rows: readonly CatalogRow[], askedAt: number): Entry {
  const entry = emptyEntry(askedAt);
  entry.sets = key[0] === "c" && rows.length === 0;
  for (const row of rows) {
    const [, name, volatility, language, source, targets] = row;
    const isVolatile = volatility === "v", code = source ?? `${name}(`;
    // Dynamic SQL, and code that cannot be searched, are assumed to leave state only in a volatile function.
    const shown = effectsByKeywords(code.replace(/execute/gi, ""), !!targets);
    const { sets, holds } = isVolatile ? effectsByKeywords(code, !!targets) : shown;
    entry.showsSet ||= shown.sets;
    const isOpaque = source === null
      ? key === `f${name}` && !isKnown(name, undefined, "postgres")
      : !/^(?:plpg)?sql$/.test(language);
    entry.sets ||= sets || isVolatile && isOpaque;
    entry.holds ||= holds;
    // A function that also unlocks is taken to need its lock only while it runs.
    entry.locks ||= /\blisten\b/i.test(code) ||
      /advisory_lock/i.test(code) && !/advisory_unlock/i.test(code);
    const { takesLock, releasesLock } = locksOfCode(code);
    entry.takesLock ||= takesLock;
    entry.releasesLock ||= releasesLock;
    addUsedNames(entry.names, row);
  }
  return entry;
}

/** Adds the names that a function may use, which are looked up in turn. */
function addUsedNames(
  names: Set<string>,
  [, name, volatility, , source, targets]: CatalogRow,
): void {
  const isVolatile = volatility === "v", code = source ?? name;
  // A trigger with dynamic SQL may build a table's name from its own table, its arguments, or a prefix in its source.
  const built = targets && /execute/i.test(code) ? targets.replaceAll("\\000", " ") : "";
  for (const next of namesIn(built, "p", "p", true)) names.add(`${next}_`);
  for (const next of namesIn(`${source ?? ""} ${built}`, isVolatile ? "w" : "r", "g", true)) {
    names.add(next).add(built ? next.replace(/^w(?=.+_$)/, "p") : next);
  }
}
