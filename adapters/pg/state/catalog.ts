/**
 * Caches the result of the catalog query, which lists the functions, views and tables whose use may change a
 * connection's session state. All pools of one holdfast client share the cache. The query runs before the first
 * statement, after a schema change through these pools, when a statement calls a function that the cache does not list,
 * and periodically in the background while statements run.
 *
 * @module
 */

import { isHoldfastError } from "../../../src/errors.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import type { NativeSession } from "../../../src/entries/native-session.ts";
import { catalogQuery, type CatalogRow } from "./catalog-query.ts";
import { KnownObjects } from "./known-objects.ts";
import { needsOf, type SessionNeeds } from "./needs.ts";

/**
 * The cache age at which a statement starts a background refresh, to notice other processes' migrations (our choice).
 */
const MAX_AGE_MS = 30_000;
/**
 * The timeout of the catalog query. While nothing is cached, every user-defined function is assumed to change session
 * state, and so is every read, because a view may call such a function.
 */
const TIMEOUT_MS = 2_000;

/** The retry interval until the catalog query first succeeds (our choice). */
const RETRY_MS = 5_000;

type AskCatalog = (query: string) => Promise<readonly CatalogRow[]>;

/** The latest result of the catalog query, and the data derived from it. */
export class CatalogCache {
  objects: KnownObjects = new KnownObjects(undefined);
  /** Caches `needsOf` per plan, because applications repeat the same few statements. */
  needs: WeakMap<Plan, SessionNeeds> = new WeakMap();
  queriedAt: number = -Infinity;
  /**
   * Counts invalidations, such as schema changes. `covered` is the value of this count when the last finished refresh
   * began, so the cache is stale while `covered` is lower.
   */
  changes = 1;
  covered = 0;
  /** Statements that have already waited for a refresh. An unlisted function in them triggers no further refresh. */
  readonly lookedUp: WeakSet<Plan> = new WeakSet();

  replace(objects: KnownObjects): void {
    this.objects = objects;
    this.needs = new WeakMap();
  }
}

/**
 * Reads and refreshes the shared cache. Each pool has its own instance, because a Workers request must not await
 * another request's query.
 */
export class Catalog {
  readonly #session: NativeSession;
  readonly #cache: CatalogCache;
  #refreshing: Promise<void> | undefined;

  constructor(session: NativeSession, cache: CatalogCache) {
    this.#session = session;
    this.#cache = cache;
  }

  needsOf(plan: Plan): SessionNeeds {
    const { needs, objects } = this.#cache;
    let known = needs.get(plan);
    if (known === undefined) needs.set(plan, known = needsOf(plan, objects));
    return known;
  }

  noteChange(): void {
    this.#cache.changes++;
  }

  /**
   * Refreshes the cache after a change, through `ask` if that is given. Clients that have a connection do not wait for a
   * refresh, so the client that made the change does. Never rejects.
   */
  async refreshNow(ask: AskCatalog | undefined): Promise<void> {
    const { changes } = this.#cache;
    if (ask !== undefined) await this.#read(ask).catch(() => {});
    await this.#refreshUntil(changes);
  }

  /** Loads the catalog, or returns `undefined` if the first attempt has already finished. Never rejects. */
  load(): Promise<void> | undefined {
    return this.#cache.covered === 0 ? this.#refresh() : undefined;
  }

  /**
   * Refreshes the cache if necessary. Returns a promise if `needsOf(plan)` must wait for the refresh. Never rejects.
   */
  update(plan: Plan): Promise<void> | undefined {
    const cache = this.#cache;
    if (cache.covered === cache.changes && !cache.lookedUp.has(plan)) {
      if (this.needsOf(plan).callsUnlisted) cache.changes++;
    }
    if (cache.covered < cache.changes) return this.#refreshUntil(cache.changes, plan);
    const maxAgeMs = cache.objects.isLoaded ? MAX_AGE_MS : RETRY_MS;
    if (Date.now() - cache.queriedAt >= maxAgeMs) void this.#refresh();
    return undefined;
  }

  async #refreshUntil(changes: number, plan?: Plan): Promise<void> {
    while (this.#cache.covered < changes) await this.#refresh();
    if (plan !== undefined) this.#cache.lookedUp.add(plan);
  }

  #refresh(): Promise<void> {
    return this.#refreshing ??= this.#query().finally(() => this.#refreshing = undefined);
  }

  async #query(): Promise<void> {
    const cache = this.#cache;
    const { changes } = cache;
    try {
      await this.#read((query) => this.#session.queryCatalog(query, TIMEOUT_MS));
    } catch (error) {
      // After a failure, an earlier result stays in use. If there is no earlier result, an SQL error is treated as an
      // empty catalog, because some PostgreSQL-compatible databases lack the queried system tables.
      if (isHoldfastError(error) && error.kind === "statement" && !cache.objects.isLoaded) {
        cache.replace(new KnownObjects([]));
      }
      cache.covered = Math.max(cache.covered, changes);
    }
  }

  async #read(ask: AskCatalog): Promise<void> {
    const cache = this.#cache;
    const { changes, objects: { version } } = cache;
    cache.queriedAt = Date.now();
    const objects = new KnownObjects(await ask(catalogQuery(version)));
    // A refresh that began after a later change may have finished first.
    const isNew = objects.version !== version && changes >= cache.covered;
    if (isNew || !cache.objects.isLoaded) cache.replace(objects);
    cache.covered = Math.max(cache.covered, changes);
  }
}
