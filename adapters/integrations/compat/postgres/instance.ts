/**
 * One call of `postgres()`: where its statements run, and its end.
 *
 * @module
 */

import {
  findHoldfastError,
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
import { type Plan, planFor } from "../../../../src/statement/statement-cache.ts";
import { isWorkerd } from "../../../shared/runtimes/workerd.ts";
import { isClient, MAX_TIMEOUT_MS, sessionOf } from "../../../shared/query-builders/session.ts";
import { controlsTransaction, leftOut, refuseSessionUse } from "../statements.ts";
import type { Config } from "./config.ts";
import { refusal } from "./errors.ts";
import { Clients, closePools, keepSessions, poolsOf } from "./idle-clients.ts";
import { OneConnection, releaseWithoutReset, reserveOn } from "./one-connection.ts";
import { PoolStats } from "./pool-stats.ts";
import type { Place, Sent } from "./query.ts";
import type { Runner } from "./send.ts";
import { secondsToMs } from "./server.ts";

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
  #onIdle: (() => void) | undefined;
  #ending: Promise<void> | undefined;

  constructor(config: Config) {
    const { target } = config;
    this.config = config;
    this.stats = new PoolStats(secondsToMs(config.options.idle_timeout));
    if ("server" in target) this.#clients = new Clients(target);
    else this.handle = target;
  }

  run<T>(sent: Sent, work: (on: Runner, plan: Plan) => Promise<T>, caller?: Handle): Promise<T> {
    return this.withSession((session) => {
      const plan = session["~planOf"](sent.text), one = this.#oneConnection();
      if (!one && controlsTransaction(plan)) throw refusal("UNSAFE_TRANSACTION", USE_SESSION);
      if (!one) refuseSessionUse(plan, ADVICE[plan.left?.state ?? ""] ?? USE_SESSION);
      this.#note(plan);
      if (one) return one.run(session, { plan, values: sent.values }, (on) => work(on, plan));
      // Only a reserved connection returns each result of a script.
      if (plan.classification.statements <= 1) return work(session, plan);
      return this.#onReserved(session, (on) => this.placeOn(on).run(sent, work));
    }, caller as Session | undefined); // it was made on `handle`
  }

  /** The place of the statements of one of its transactions or reserved connections. */
  placeOn(on: Transaction | ReservedConnection): Place {
    const host = on["~transferHost"];
    // A statement may have `query_timeout`, and on the application's client a session's timeout and a trace.
    const hasOwnLimits = this.handle !== undefined || this.config.limit.timeoutMs !== undefined;
    if (host.kind === "reserved" && !hasOwnLimits) host.owner.sendsTogether = true;
    const run: Place["run"] = ({ text, values }, work) => {
      const plan = planFor(on["~statementOwner"].client.plans, text, "postgres");
      this.#note(plan);
      if (plan.classification.leavesState || runsCode(plan.classification)) this.#withState.add(on);
      if ("savepoint" in on) {
        return plan.control ? work(on, plan).catch(adviseOneSession) : work(on, plan);
      }
      const send = () => work(on, plan);
      return this.#oneConnection()?.track(on, { plan, values }, send) ?? send();
    };
    return { config: this.config, handle: this.handle && on, run };
  }

  /** Runs `work` on a connection of its own. Its statements have to go through `placeOn`. */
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
  ): Promise<object> {
    return this.withSession(async () => {
      const db = this.handle ?? this.#take();
      if (!isClient(db)) {
        throw new UsageError("A session cannot listen: pass the client to postgres()");
      }
      const subscription = await db.listen(channel, (payload) => listener(payload), {
        onListen: () => onListen?.(),
        timeoutMs: MAX_TIMEOUT_MS,
      });
      this.#subscriptions.add(subscription);
      const unlisten = async (): Promise<void> => {
        await subscription.unlisten();
        this.#subscriptions.delete(subscription);
        this.#giveBackIfIdle();
      };
      return Object.defineProperty({ unlisten }, "state", {
        get: leftOut("state", "Use pg_stat_activity"),
      });
    });
  }

  async end(options?: { readonly timeout?: unknown }): Promise<void> {
    const timeoutMs = readEndTimeout(options);
    // A statement that is awaited beside this call starts a microtask later, and still runs.
    await Promise.resolve();
    await (this.#ending ??= this.#end(timeoutMs));
  }

  async #end(timeoutMs: number | undefined): Promise<void> {
    let timer: ReturnType<typeof setTimeout> | undefined;
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
      if (this.#running.size === 0) resolve();
      else if (timeoutMs !== undefined) timer = setTimeout(resolve, timeoutMs);
    });
    clearTimeout(timer);
    const db = this.#db, subscriptions = [...this.#subscriptions];
    const timeout = this.#running.size > 0 ? 0 : Infinity;
    for (const reject of this.#running) reject(destroyed());
    this.#oneConnection()?.release();
    this.#db = undefined;
    this.#subscriptions.clear();
    unreachable?.unregister(this);
    await Promise.all([
      db && closePools(db, timeout),
      this.#clients?.close(),
      ...subscriptions.map((one) => one.unlisten()),
    ]);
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
    const { max, idle_timeout: idle, max_lifetime: lifetime } = this.config.options;
    if (max !== 1 || !this.#db) return undefined;
    const pools = poolsOf(this.#db);
    if (!sessions.has(pools)) {
      sessions.set(pools, new OneConnection(secondsToMs(idle || lifetime), this.config.limit));
    }
    return sessions.get(pools);
  }

  #giveBackIfIdle(): void {
    if (this.#running.size > 0) return;
    this.#onIdle?.();
    if (!this.#db || this.#keepsClient || this.#subscriptions.size > 0) return;
    this.#clients?.giveBack(this.#db);
    this.#db = undefined;
  }
}

/** holdfast's transactions refuse a `commit` among their statements, which a migration's file may have. */
function adviseOneSession(error: unknown): never {
  if (!(error instanceof UsageError)) throw error;
  const advice = "Remove begin and commit, also from a migration's file, or use the option max: 1";
  throw new UsageError(`${error.message}. ${advice}`, { cause: error });
}

function destroyed(): Error {
  const error = refusal(
    "CONNECTION_DESTROYED",
    "The timeout of sql.end() passed before this call had ended",
  );
  Object.assign(findHoldfastError(error) as object, { executed: "unknown" });
  return error;
}
