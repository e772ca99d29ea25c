/**
 * The holdfast clients that no tag is using. A tag takes one for as long as it has work, and has its `max` connections to
 * itself. The next tag with an equal configuration finds them open, so a `postgres(url)` that is never ended leaks none.
 *
 * In Workers each request has pools of its own. So a client stays in the list there, and is taken for one request only.
 *
 * @module
 */

import type { Holdfast } from "../../../../mod.ts";
import { connect } from "../../../connectors/postgres/mod.ts";
import { isWorkerd } from "../../../shared/runtimes/workerd.ts";
import { mayBlockLogins } from "../../../shared/postgres/connecting/supavisor.ts";
import { configKey, recentEntry } from "../../../shared/query-builders/config-key.ts";
import { type KnownAddress, knownAddress } from "../known-addresses.ts";
import type { ClientConfig } from "./options/config.ts";
import { withOwnPaths } from "./errors.ts";
import { connectorFor } from "./options/server.ts";

/** The most idle clients of configurations that differ at most in their functions (our choice). */
const MAX_IDLE = 8;
/** The idle clients of an older configuration are closed (our choice). */
const MAX_CONFIGURATIONS = 32;
/**
 * Without `idle_timeout`, all connections but one close after this idle time. A burst opens up to `max` at once, and other
 * instances wait for those slots of the server: well within `connect_timeout`, and half of `pg`'s idle time (our choice).
 */
const SURPLUS_IDLE_MS = 5_000;

interface IdleClient {
  readonly db: Holdfast;
  readonly key: string;
  readonly lastUser: Clients;
}

const idleByConfig = new Map<string, IdleClient[]>();
/** In Workers: the pools that a tag is using. */
const taken = new WeakSet<object>();

/** What owns a client's connections now: the client, or in Workers one request of it. */
export function poolsOf(db: Holdfast): object {
  return isWorkerd ? db["~current"]()["~parts"].scope : db;
}

/** Closes the connections of `poolsOf(db)`, when its calls have ended or after the timeout. */
export function closePools(db: Holdfast, timeoutMs: number): Promise<void> {
  const scope = isWorkerd ? db["~current"]()["~parts"].scope : undefined;
  return scope?.retire?.(timeoutMs) ?? db.end({ timeout: timeoutMs / 1000 });
}

/** Closes each connection of `poolsOf(db)` as soon as it is not in use. The pools stay open. */
export function renewConnections(db: Holdfast): void {
  const { client, scope } = db["~current"]()["~parts"];
  for (const endpoint of client.endpoints.values()) scope.poolOf(endpoint).clear("idle");
}

/** From now on no connection closes for being idle, except by `idle_timeout`: its session may have a lock or a setting. */
export function keepSessions(db: Holdfast): void {
  closeSurplusAfter(db, 0);
}

function closeSurplusAfter(db: Holdfast, idleMs: number): void {
  const { endpoints } = db["~current"]()["~parts"].client;
  for (const { pool } of endpoints.values()) pool.closeSurplusAfter(idleMs);
}

/** In Workers other requests may be using it, and it has no connection beyond theirs. */
function evict(clients: readonly IdleClient[]): void {
  if (!isWorkerd) { for (const { db } of clients) void db.close(); }
}

/** The clients as one tag sees them. */
export class Clients {
  readonly address: KnownAddress;
  readonly #config: ClientConfig;
  readonly #key: string;
  /** Oldest first. */
  readonly #idle: IdleClient[];
  /** In Workers: those that it has taken. */
  readonly #used = new Set<Holdfast>();

  constructor(config: ClientConfig) {
    this.#config = config;
    this.#key = configKey(config);
    this.address = knownAddress(config.server.options.url);
    // A function that is written into the call, as `onnotice: () => {}`, is another one in each request.
    const withoutFunctions = this.#key.replace(/#\d+/g, "");
    const [oldest] = idleByConfig.values();
    if (idleByConfig.size === MAX_CONFIGURATIONS && !idleByConfig.has(withoutFunctions)) {
      evict(oldest?.splice(0) ?? []);
    }
    this.#idle = recentEntry(idleByConfig, withoutFunctions, () => [], MAX_CONFIGURATIONS);
  }

  take(): Holdfast {
    if (isWorkerd) return this.#takeForRequest();
    const idle = this.#idle;
    const own = idle.findLastIndex(({ lastUser }) => lastUser === this);
    const at = own >= 0 ? own : idle.findLastIndex(({ key }) => key === this.#key);
    const db = at < 0 ? undefined : idle.splice(at, 1)[0]?.db;
    if (db) return db;
    const fresh = this.#connect();
    if (!this.#config.hasIdleTimeout) closeSurplusAfter(fresh, SURPLUS_IDLE_MS);
    return fresh;
  }

  giveBack(db: Holdfast): void {
    if (isWorkerd) taken.delete(poolsOf(db));
    else this.#add(db);
  }

  /** Closes the idle connections that this tag has used last. In Workers those are the request's, and the clients stay. */
  async close(): Promise<void> {
    const own = this.#idle.filter(({ lastUser }) => !isWorkerd && lastUser === this);
    for (const one of own) this.#idle.splice(this.#idle.indexOf(one), 1);
    const closed = [
      ...own.map(({ db }) => db),
      ...[...this.#used].filter((db) => !taken.has(poolsOf(db))),
    ];
    await Promise.all(closed.map((db) => closePools(db, Infinity)));
  }

  #takeForRequest(): Holdfast {
    const free = this.#idle.find(({ db, key }) => key === this.#key && !taken.has(poolsOf(db)))?.db;
    const db = free ?? this.#connect();
    if (!free) this.#add(db);
    taken.add(poolsOf(db));
    this.#used.add(db);
    return db;
  }

  #connect(): Holdfast {
    const { server, direct, pool, connectMs, buffer } = this.#config;
    const connector = Object.assign(connectorFor(server, direct), {
      knownAddress: this.address,
      maxConnectWaitMs: connectMs,
      opensAtOnce: !mayBlockLogins(server.options.url),
    });
    const execution = { timeout: { connectionMs: connectMs } };
    try {
      return connect(connector, { pool, execution, ...buffer !== undefined && { buffer } });
    } catch (error) {
      throw withOwnPaths(error);
    }
  }

  #add(db: Holdfast): void {
    const count = this.#idle.push({ db, key: this.#key, lastUser: this });
    if (count > MAX_IDLE) evict(this.#idle.splice(0, 1));
  }
}
