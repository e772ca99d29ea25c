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
  UsageError,
} from "../../../../mod.ts";
import { readEndTimeout } from "../../../../src/client/usage.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import { isWorkerd } from "../../../connectors/postgres/connection/workerd.ts";
import { isClient, MAX_TIMEOUT_MS, sessionOf } from "../../../shared/query-builders/session.ts";
import { controlsTransaction, leftOut, refuseSessionUse } from "../statements.ts";
import { type Config, secondsToMs } from "./config.ts";
import { refusal } from "./errors.ts";
import { Clients } from "./idle-clients.ts";
import { OneConnection, reserveOn } from "./one-connection.ts";

const USE_SESSION = "Use sql.begin(), sql.reserve(), or the option max: 1";

export class Instance {
  /** The application's client, if it gave one. That stays open. */
  readonly given: Holdfast | Session | undefined;
  readonly #config: Config;
  readonly #clients: Clients | undefined;
  /** The client that it has taken. */
  #db: Holdfast | undefined;
  /** With `max: 1`. In Workers each request has its own, as it has its own connections. */
  readonly #sessions = new WeakMap<object, OneConnection>();
  /** Rejects each running call. */
  readonly #running = new Set<(error: Error) => void>();
  readonly #subscriptions = new Set<Subscription>();
  #onIdle: (() => void) | undefined;
  #ending: Promise<void> | undefined;

  constructor(config: Config) {
    const { target } = config;
    this.#config = config;
    if ("server" in target) this.#clients = new Clients(target);
    else this.given = target;
  }

  /** Runs one statement. `caller` is the application's session that it runs for. */
  run<T>(
    text: string,
    work: (on: Session | ReservedConnection, plan: Plan) => Promise<T>,
    caller?: Holdfast | Session,
  ): Promise<T> {
    return this.withSession((session, one) => {
      const plan = session["~planOf"](text);
      if (one) return one.run(session, plan, (on) => work(on, plan));
      if (controlsTransaction(plan)) throw refusal("UNSAFE_TRANSACTION", USE_SESSION);
      refuseSessionUse(plan, USE_SESSION);
      return work(session, plan);
    }, caller);
  }

  /** Runs `work` on a connection of its own. It has to pass its statements to `note`. */
  withConnection<T>(
    work: (connection: ReservedConnection, note?: (plan: Plan) => void) => Promise<T>,
  ): Promise<T> {
    return this.withSession(async (session, one) => {
      if (one) {
        return await one.reserve(session, (on) => work(on, (plan) => one.noteStatement(plan)));
      }
      const connection = await reserveOn(session);
      return await work(connection).finally(() => void connection.release());
    });
  }

  /** Counts `work` as running, and keeps the client until it ends. */
  withSession<T>(
    work: (session: Session, one: OneConnection | undefined) => Promise<T>,
    caller: Holdfast | Session | undefined = this.given,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#ending) throw refusal("CONNECTION_ENDED", "sql.end() was called");
      const run = async (): Promise<T> => {
        try {
          const session = caller ? sessionOf(caller) : this.#take()["~current"]();
          const result = await work(session, this.#oneConnection());
          if (this.#clients) this.#clients.address.hasAnswered = true;
          return result;
        } finally {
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
      const db = this.given ?? this.#take();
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
    const isLate = this.#running.size > 0;
    for (const reject of this.#running) reject(destroyed());
    if (isLate) this.#db = undefined;
    this.#subscriptions.clear();
    await Promise.all([
      isLate && db?.end({ timeout: 0 }),
      ...subscriptions.map((one) => one.unlisten()),
    ]);
    this.#oneConnection()?.release();
    this.#giveBackIfIdle();
    await this.#clients?.close();
  }

  #take(): Holdfast {
    return this.#db ??= (this.#clients as Clients).take(); // without a given client it has them
  }

  #oneConnection(): OneConnection | undefined {
    const { max, idle_timeout: idle, max_lifetime: lifetime } = this.#config.options;
    if (max !== 1 || !this.#db) return undefined;
    const scope = isWorkerd ? this.#db["~current"]()["~parts"].scope : this;
    const one = this.#sessions.get(scope) ??
      new OneConnection(secondsToMs(idle || lifetime), () => this.#giveBackIfIdle());
    this.#sessions.set(scope, one);
    return one;
  }

  #giveBackIfIdle(): void {
    if (this.#running.size > 0) return;
    this.#onIdle?.();
    if (!this.#db || this.#subscriptions.size > 0 || this.#oneConnection()?.isReserved) return;
    this.#clients?.giveBack(this.#db);
    this.#db = undefined;
  }
}

function destroyed(): Error {
  const error = refusal(
    "CONNECTION_DESTROYED",
    "The timeout of sql.end() passed before this call had ended",
  );
  Object.assign(error.cause as object, { executed: "unknown" });
  return error;
}
