/**
 * One call of `postgres()`: where its statements run, and its end.
 *
 * @module
 */

import {
  type Holdfast,
  type ReservedConnection,
  type Session,
  type Subscription,
  type Transaction,
  UsageError,
} from "../../../../mod.ts";
import { readEndTimeout } from "../../../../src/client/usage.ts";
import type { Handle } from "../../../../src/lazy-sql.ts";
import { runsCode } from "../../../../src/statement/classify.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import { isWorkerd } from "../../../shared/runtimes/workerd.ts";
import { isClient, MAX_TIMEOUT_MS, sessionOf } from "../../../shared/query-builders/session.ts";
import { controlsTransaction, refuseSessionUse, timeoutOf } from "../statements.ts";
import { destroyed } from "./statements/cancellation.ts";
import type { Config } from "./options/config.ts";
import { Connections } from "./connections.ts";
import { refusal, toPostgresError } from "./errors.ts";
import { Clients, closePools, keepSessions, poolsOf, renewConnections } from "./idle-clients.ts";
import { OneConnection, releaseWithoutReset, reserveOn } from "./one-session/one-connection.ts";
import { Pinned } from "./transactions/pinned.ts";
import type { Holder, Place, Sent, Sharing, Work } from "./place.ts";
import { PoolStats } from "./pool-stats.ts";
import { secondsToMs } from "./options/server.ts";
import type { Statement } from "./one-session/session-changes.ts";

const ENDED_FIRST = "The timeout of sql.end() passed before this call had ended";
const USE_SESSION = "Use sql.begin(), sql.reserve(), or the option max: 1";
/** For the kinds of state to which `sql.begin()` is no answer. */
const ADVICE: Readonly<Record<string, string>> = {
  lock:
    "Use pg_advisory_xact_lock() in sql.begin(), or take it on sql.reserve() or with the option max: 1",
  listen: "Use sql.listen()",
};

/** With `max: 1`, by the owner of the connections. */
const sessions = new WeakMap<object, OneConnection>();

/** Closes the client that a tag has kept, once nobody can use the tag. In Workers its connections end with their request. */
const unreachable = isWorkerd
  ? undefined
  : new FinalizationRegistry<[Holdfast, Set<Subscription>]>(([db, subscriptions]) => {
    sessions.get(db)?.release();
    if (subscriptions.size === 0) void db.close();
  });

export class Instance implements Place {
  readonly config: Config;
  /** The application's client, if it gave one. That stays open. */
  readonly handle: Holdfast | Session | undefined;
  readonly stats: PoolStats;
  readonly connections: Connections;
  readonly sharing: Sharing | undefined;
  readonly #clients: Clients | undefined;
  /** The client that it has taken. */
  #db: Holdfast | undefined;
  /** Whether a statement may have left a tenant, a lock or a transaction in a session. Then no other tag gets the client. */
  #keepsClient = false;
  /** The reserved connections on which a statement has shown that it leaves state. */
  readonly #withState = new WeakSet<object>();
  /** Rejects each running call. */
  readonly #running = new Set<(error: Error) => void>();
  readonly #subscriptions = new Set<Subscription>();
  readonly #onIdle: (() => void)[] = [];
  #ending: Promise<void> | undefined;

  constructor(config: Config) {
    const { target } = config;
    this.config = config;
    this.stats = new PoolStats(secondsToMs(config.options.idle_timeout));
    this.connections = new Connections(config);
    this.sharing = config.options.max === 1 ? { running: new Set(), stream: undefined } : undefined;
    if ("server" in target) this.#clients = new Clients(target);
    else this.handle = target;
  }

  run<T>(sent: Sent, work: Work<T>, caller?: Handle): Promise<T> {
    return this.withSession((session) => {
      const plan = session["~planOf"](sent.text), one = this.#oneConnection();
      if (!one && controlsTransaction(plan)) throw refusal("UNSAFE_TRANSACTION", USE_SESSION);
      if (!one) refuseSessionUse(plan, ADVICE[plan.left?.state ?? ""] ?? USE_SESSION);
      this.#note(plan);
      if (one) return one.run(session, { plan, values: sent.values }, (on) => work(on, plan));
      // Only a reserved connection returns each result of a script.
      if (plan.classification.statements <= 1) return work(session, plan);
      return this.#onReserved(session, (on) => this.runOn(on, { plan, values: sent.values }, work));
    }, caller as Session | undefined); // it was made on `handle`
  }

  atomically<T>(start: (place: Place) => Promise<T>, caller?: Handle): Promise<T> {
    if (!this.hasOwnTransactions) {
      return this.withConnection((on) => new Pinned(this).placeOn(on).atomically(start));
    }
    // The result is in an object, because holdfast would await a list again, by its own rules.
    const work = async (tx: Transaction) => ({
      value: await start(new Pinned(this).batchPlaceOn(tx)),
    });
    return this.withSession(
      async (session) => (await session.transaction(work, { timeoutMs: timeoutOf(session) })).value,
      caller as Session | undefined,
    );
  }

  /** The calls that wait for the one session of `max: 1`. */
  get waitingForTurn(): number {
    return this.#oneConnection()?.waiting ?? 0;
  }

  /** Whether `db.transaction()` can serve: it has no timeout for its COMMIT alone, and is not on the session of `max: 1`. */
  get hasOwnTransactions(): boolean {
    return this.config.options.max !== 1 && this.config.limit.timeoutMs === undefined;
  }

  /** Runs a statement of one of its transactions or reserved connections. */
  runOn<T>(on: Holder, statement: Statement, work: Work<T>): Promise<T> {
    const { plan } = statement;
    this.#note(plan);
    if (plan.classification.leavesState || runsCode(plan.classification)) this.#withState.add(on);
    const send = () => work(on, plan);
    return "savepoint" in on ? send() : this.#oneConnection()?.track(on, statement, send) ?? send();
  }

  /** Runs `work` on a connection of its own. Its statements have to go through `runOn`. */
  withConnection<T>(work: (connection: ReservedConnection) => Promise<T>): Promise<T> {
    return this.withSession((session) =>
      this.#oneConnection()?.reserve(session, work) ?? this.#onReserved(session, work)
    );
  }

  /** Counts `work` as running, and keeps the client until it ends. */
  withSession<T>(
    work: (session: Session) => Promise<T>,
    caller: Holdfast | Session | undefined = this.handle,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#ending) throw refusal("CONNECTION_ENDED", "sql.end() was called");
      const run = async (): Promise<T> => {
        try {
          const session = caller ? sessionOf(caller) : this.#take()["~current"]();
          this.stats.noteCall(session, this.#oneConnection()?.releaseIfIdle);
          const lookup = this.config.lookUpTypes?.(session);
          if (lookup) await lookup;
          const result = await work(session);
          if (this.#clients) this.#clients.address.hasAnswered = true;
          return result;
        } finally {
          this.stats.noteEnd();
          this.#running.delete(reject);
          this.#giveBackIfIdle();
        }
      };
      this.#running.add(reject);
      run().then(resolve, reject);
    });
  }

  listen(
    channel: string,
    listener: (payload: string) => void,
    onListen?: () => void,
    onError?: (error: unknown) => void,
  ): Promise<object> {
    return this.withSession(async () => {
      const db = this.handle ?? this.#take();
      if (!isClient(db)) {
        throw new UsageError("A session cannot listen: pass the client to postgres()");
      }
      const state: { pid: number | null } = { pid: null };
      const options = {
        onListen: () => onListen?.(),
        ...onError && { onError: (error: unknown) => onError(toPostgresError(error)) },
        timeoutMs: MAX_TIMEOUT_MS,
      };
      Object.defineProperty(options, "onProcess", {
        value: (pid?: number) => state.pid = pid ?? null,
      });
      const subscription = await db.listen(channel, (payload) => listener(payload), options);
      this.#subscriptions.add(subscription);
      const unlisten = async (): Promise<void> => {
        await subscription.unlisten();
        this.#subscriptions.delete(subscription);
        this.#giveBackIfIdle();
      };
      return { state, unlisten };
    });
  }

  async end(options?: { readonly timeout?: unknown }): Promise<void> {
    const timeoutMs = readEndTimeout(options);
    // A statement that is awaited beside this call starts a microtask later, and still runs.
    await Promise.resolve();
    await (this.#ending ??= this.#end(timeoutMs));
  }

  /** Closes its connections once no call runs. Later calls open others, and subscriptions go on. */
  async close(): Promise<void> {
    await Promise.resolve();
    await this.#whenIdle(undefined);
    const db = this.#db, isKept = this.#running.size > 0 || this.#subscriptions.size > 0;
    if (!isKept) return await this.#closeClient(Infinity);
    if (this.#running.size === 0) this.#oneConnection()?.release();
    if (db) renewConnections(db);
  }

  async #whenIdle(timeoutMs: number | undefined): Promise<void> {
    let timer: ReturnType<typeof setTimeout> | undefined;
    await new Promise<void>((resolve) => {
      if (this.#running.size === 0) return resolve();
      this.#onIdle.push(resolve);
      if (timeoutMs !== undefined) timer = setTimeout(resolve, timeoutMs);
    });
    clearTimeout(timer);
  }

  async #end(timeoutMs: number | undefined): Promise<void> {
    await this.#whenIdle(timeoutMs);
    const subscriptions = [...this.#subscriptions];
    const timeout = this.#running.size > 0 ? 0 : Infinity;
    for (const reject of this.#running) reject(destroyed(ENDED_FIRST));
    this.#subscriptions.clear();
    await Promise.all([this.#closeClient(timeout), ...subscriptions.map((one) => one.unlisten())]);
  }

  async #closeClient(timeoutMs: number): Promise<void> {
    const db = this.#db;
    this.#oneConnection()?.release();
    this.#db = undefined;
    this.#keepsClient = false;
    unreachable?.unregister(this);
    await Promise.all([db && closePools(db, timeoutMs), this.#clients?.close()]);
  }

  #note(plan: Plan): void {
    const mayLeaveState = runsCode(plan.classification) || plan.classification.leavesState ||
      controlsTransaction(plan);
    if (!mayLeaveState || this.#keepsClient || !this.#db) return;
    this.#keepsClient = true;
    keepSessions(this.#db);
    unreachable?.register(this, [this.#db, this.#subscriptions], this);
  }

  async #onReserved<T>(
    session: Session,
    work: (connection: ReservedConnection) => Promise<T>,
  ): Promise<T> {
    const connection = await reserveOn(session);
    try {
      return await work(connection);
    } finally {
      if (this.handle || this.#withState.has(connection)) void connection.release();
      else releaseWithoutReset(connection);
    }
  }

  #take(): Holdfast {
    return this.#db ??= (this.#clients as Clients).take(); // without a given client it has them
  }

  #oneConnection(): OneConnection | undefined {
    if (this.config.options.max !== 1 || !this.#db) return undefined;
    const pools = poolsOf(this.#db);
    if (!sessions.has(pools)) sessions.set(pools, new OneConnection(this.config));
    return sessions.get(pools);
  }

  #giveBackIfIdle(): void {
    if (this.#running.size > 0) return;
    while (this.#onIdle.length > 0) this.#onIdle.pop()?.();
    if (!this.#db || this.#keepsClient || this.#subscriptions.size > 0) return;
    this.#clients?.giveBack(this.#db);
    this.#db = undefined;
  }
}
