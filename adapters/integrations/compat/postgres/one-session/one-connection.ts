/**
 * With `max: 1`, programs rely on having one session: statements run in their order, and `set`, a lock, a temporary table
 * or a `begin` holds for those that follow. Until a statement needs that, they are usual calls, which are retried.
 * No statement runs on a later connection that lacks any of it.
 *
 * @module
 */

import {
  ClosedError,
  type ReservedConnection,
  type Session,
  UsageError,
} from "../../../../../mod.ts";
import { isPureRead } from "../../../../../src/statement/classify.ts";
import type { Plan } from "../../../../../src/statement/statement-cache.ts";
import { pause } from "../../../../shared/web/wait.ts";
import { controlsTransaction, timeoutOf } from "../../statements.ts";
import type { Config } from "../options/config.ts";
import { refusal } from "../errors.ts";
import { secondsToMs } from "../options/server.ts";
import type { Statement } from "./session-changes.ts";
import type { Ask } from "./session-queries.ts";
import { type Functions, SessionState } from "./session-state.ts";

export async function reserveOn(session: Session): Promise<ReservedConnection> {
  const connection = await session.reserve({ timeoutMs: timeoutOf(session), idleTimeoutMs: 0 });
  const host = connection["~transferHost"];
  if (host.kind === "reserved") host.owner.rejectsFailedCommit = false;
  return connection;
}

/** Without the reset, what functions have left in the session stays, as after a usual call. Only on a tag's own client. */
export function releaseWithoutReset(connection: ReservedConnection): void {
  const host = connection["~transferHost"];
  if (host.kind === "reserved") host.owner.waiveReset();
  void connection.release();
}

/** One listener at a time: a reaction for each would stay for as long as the connection of `max: 1` does. */
const onLoss = new WeakMap<ReservedConnection, ((error: Error) => void) | undefined>();

/** Returns the function that removes the listener. */
export function whenLost(on: ReservedConnection, listener: (error: Error) => void): () => void {
  if (!onLoss.has(on)) void on.closed.then((error) => error && onLoss.get(on)?.(error));
  onLoss.set(on, listener);
  return () => onLoss.get(on) === listener && void onLoss.set(on, undefined);
}

const LOST_TRANSACTION =
  "The connection was lost in a transaction, and the statement was not sent, because it would run outside it. " +
  "Send rollback, and start the transaction again";
const LOST_STATE =
  "The one connection of max: 1 was lost with a lock, a temporary table or other state that cannot be made again, " +
  "so the statement was not sent. Release that lock or take it again, create that table again, " +
  "or start a new session with sql`discard all`";

export class OneConnection {
  /** The calls whose turn has not come. */
  waiting = 0;
  /** How long an unused connection is kept; 0: until its client is closed. */
  readonly #idleMs: number;
  /** How long a call may wait for its turn; 0: no limit. */
  readonly #queueMs: number;
  /** For its own statements. */
  readonly #limit: { readonly timeoutMs?: number };
  /** Whether its idle connection lets the process end, although the session has state. */
  readonly #allowsExit: boolean;
  #connection: ReservedConnection | undefined;
  #opening: Promise<ReservedConnection> | undefined;
  /** Whether a statement may have left something. From then on the connection is kept. */
  #hasState = false;
  readonly #functions: Functions = new Map();
  #state = new SessionState(this.#functions);
  /** The transaction that the program has begun by a statement, and not ended. */
  #transaction: "none" | "open" | "lost" = "none";
  #running = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #lastTurn: Promise<unknown> = Promise.resolve();
  /** The last lookup of what functions have set. The next turn waits for it, and their caller does not. Never rejects. */
  #lookup: Promise<void> | undefined;
  /** If the last turns are reads: the turn before them. Reads need not wait for each other. */
  #beforeReads: Promise<unknown> | undefined;

  constructor({ options, limit }: Config) {
    this.#idleMs = secondsToMs(options.idle_timeout || options.max_lifetime);
    this.#queueMs = secondsToMs(options.queue_timeout);
    this.#limit = limit;
    this.#allowsExit = options.unref_sockets === true;
  }

  /** Runs one statement, after those already asked for. */
  run<T>(
    session: Session,
    statement: Statement,
    work: (on: Session | ReservedConnection) => Promise<T>,
  ): Promise<T> {
    const { plan } = statement, { classification, loss } = plan;
    const needsSession = loss !== undefined || classification.leavesState ||
      classification.statements > 1 ||
      controlsTransaction(plan);
    const isRead = isPureRead(classification) && classification.queryType !== "copy";
    return this.#inTurn(isRead && !needsSession, () => {
      // The last insert may have been another tag's, or have run on another connection.
      if (
        !this.#connection && plan.session?.some(({ reads }) => reads !== undefined) &&
        classification.statements === 1
      ) {
        throw new UsageError(`${loss?.[0]}. Let the insert return it, or run both in sql.begin()`);
      }
      if (classification.intent === "ddl") this.#functions.clear();
      const calls = this.#state.effectOfCalls(plan);
      const isKept = this.#connection !== undefined || this.#hasState || calls === "sets";
      if (!needsSession && !isKept && this.#transaction === "none") {
        if (calls === "none") return work(session);
        return work(session).then((result) => {
          this.#lookup = this.#followCalls(session, statement);
          return result;
        });
      }
      // Also if the settings can no longer be made.
      if (!this.#connection && discardsAll(plan)) this.release();
      return this.#onConnection(session, async (on) => {
        const result = await this.track(on, statement, () => work(on));
        if (plan.control?.leavesOpen) this.#transaction = "open";
        return result;
      });
    });
  }

  /** Runs `work` on the connection, and nothing else until it ends. It has to pass its statements to `track`. */
  reserve<T>(session: Session, work: (connection: ReservedConnection) => Promise<T>): Promise<T> {
    return this.#inTurn(false, () => this.#onConnection(session, work));
  }

  /** Sends a statement by `send`, unless the session lacks what it may rely on, and notes what it leaves. */
  async track<T>(on: ReservedConnection, statement: Statement, send: () => Promise<T>): Promise<T> {
    const { plan } = statement;
    this.#admit(statement);
    if (plan.classification.intent === "ddl") this.#functions.clear();
    this.#state.isDeliberate ||= plan.classification.leavesState;
    this.#hasState ||= plan.classification.leavesState ||
      this.#state.effectOfCalls(plan) !== "none";
    try {
      const result = await send();
      if (discardsAll(plan)) this.#state = new SessionState(this.#functions);
      else this.#state.note(statement, true, on.transactionState === "idle");
      return result;
    } catch (error) {
      this.#state.note(statement, false, on.transactionState === "idle" && !isLost(on));
      throw error;
    }
  }

  /** Gives up an unused connection, unless the session would lose something by that. */
  readonly releaseIfIdle = (): void => {
    const isIdle = this.#running === 0 && this.#transaction === "none";
    if (isIdle && this.#state.canBeRestored) this.#giveBack();
  };

  /** Ends the session. */
  release(): void {
    this.#giveBack();
    this.#hasState = false;
    this.#state = new SessionState(this.#functions);
    this.#transaction = "none";
  }

  #admit(statement: Statement): void {
    const { control, classification } = statement.plan;
    const [command] = controlsTransaction(statement.plan) ? control?.commands ?? [] : [];
    const isAlone = classification.statements === 1, wasLost = this.#transaction === "lost";
    const rollsBack = isAlone && command === "rollback", discards = discardsAll(statement.plan);
    const startsAnew = rollsBack || discards || isAlone && command === "begin";
    const ends = control?.endsOther === true && !control.leavesOpen;
    if (ends || wasLost && startsAnew) this.#transaction = "none";
    if (wasLost && !startsAnew) throw new ClosedError(LOST_TRANSACTION);
    if (!rollsBack && !discards && !this.#state.admits(statement)) {
      throw new ClosedError(LOST_STATE);
    }
  }

  #inTurn<T>(isRead: boolean, work: () => Promise<T>): Promise<T> {
    const last = this.#lastTurn;
    this.#beforeReads = isRead ? this.#beforeReads ?? last : undefined;
    const result = this.#waitFor(this.#beforeReads ?? last).then(work);
    const next = () => this.#lookup?.then(() => last) ?? last;
    this.#lastTurn = result.then(next, next);
    return result;
  }

  #waitFor(turn: Promise<unknown>): Promise<unknown> {
    this.waiting++;
    if (!(this.#queueMs > 0)) return turn.then(() => this.waiting--);
    return pause(this.#queueMs, undefined, turn).then((how) => {
      this.waiting--;
      if (how === "done") return;
      throw refusal(
        "QUEUE_TIMEOUT",
        "No connection was free within queue_timeout, and nothing was sent",
      );
    });
  }

  async #onConnection<T>(
    session: Session,
    work: (connection: ReservedConnection) => Promise<T>,
  ): Promise<T> {
    clearTimeout(this.#timer);
    this.#keepAlive(true);
    this.#running++;
    try {
      return await work(this.#connection ?? await (this.#opening ??= this.#open(session)));
    } finally {
      this.#running--;
      if (this.#state.isDeliberate) await this.#check();
      else this.#lookup = this.#check();
      this.#keepIfNeeded();
    }
  }

  /** After the first call of a function, as a usual call: keeps the pool's connection if the function has set something. */
  async #followCalls(session: Session, statement: Statement): Promise<void> {
    const state = this.#state, opened = connectionsOpenedBy(session);
    state.note(statement, true, true);
    await state.readFunctions(this.#askOn(session)).catch(() => {});
    if (state !== this.#state) return;
    if (state.isEmpty) return this.release();
    // What is unread counts as lost, unless the connection that it gets is the function's.
    this.#hasState = true;
    const connection = await reserveOn(session).catch(() => undefined);
    const isSame = state === this.#state && connectionsOpenedBy(session) === opened;
    if (connection === undefined || !isSame) return void connection?.release();
    this.#adopt(connection);
    await this.#check();
  }

  /** Asks the server what the statements have left, if that is open and nothing else runs. Never rejects. */
  async #check(): Promise<void> {
    const connection = this.#connection;
    const mayAsk = this.#running === 0 && connection?.transactionState === "idle";
    if (!mayAsk || isLost(connection) || !this.#hasState || !this.#state.needsCheck) return;
    this.#running++;
    await this.#state.check(this.#askOn(connection)).catch(() => {});
    this.#running--;
    this.#keepIfNeeded();
  }

  #keepIfNeeded(): void {
    const connection = this.#connection;
    if (connection === undefined || this.#running > 0) return;
    if (isLost(connection)) {
      if (this.#hasState) this.#state.lose();
      else this.#state = new SessionState(this.#functions);
      if (this.#transaction === "open") this.#transaction = "lost";
      return this.#giveBack();
    }
    if (this.#transaction === "lost") return this.#giveBack();
    this.#transaction = connection.transactionState === "idle" ? "none" : "open";
    if (this.#transaction === "open") return;
    this.#hasState &&= this.#state.isDeliberate || !this.#state.isEmpty;
    clearTimeout(this.#timer);
    if (!this.#hasState) this.release();
    else if (this.#idleMs > 0) this.#timer = setTimeout(this.releaseIfIdle, this.#idleMs);
    this.#keepAlive(false);
  }

  #keepAlive(isBusy: boolean): void {
    if (!this.#allowsExit) return;
    const host = this.#connection?.["~transferHost"];
    if (host?.kind === "reserved") host.owner.connection?.setRef?.(isBusy);
    this.#timer?.unref?.();
  }

  #giveBack(): void {
    this.#keepAlive(true);
    clearTimeout(this.#timer);
    if (this.#connection && !this.#hasState) releaseWithoutReset(this.#connection);
    else void this.#connection?.release();
    this.#connection = undefined;
    this.#hasState &&= !this.#state.isEmpty;
  }

  async #open(session: Session): Promise<ReservedConnection> {
    let connection: ReservedConnection | undefined;
    try {
      connection = await reserveOn(session);
      await this.#state.restore(this.#askOn(connection));
    } catch (error) {
      void connection?.release();
      throw error;
    } finally {
      this.#opening = undefined;
    }
    return this.#adopt(connection);
  }

  #adopt(connection: ReservedConnection): ReservedConnection {
    void connection.closed.then(() => {
      if (this.#connection === connection) this.#keepIfNeeded();
    });
    return this.#connection = connection;
  }

  #askOn(connection: Session | ReservedConnection): Ask {
    const options = { ...this.#limit, raw: true };
    return async (text, values) =>
      (await connection.query<(string | null)[]>(text, values, options)).rows;
  }
}

function connectionsOpenedBy({ "~parts": { client, scope } }: Session): number {
  return [...client.endpoints.values()].reduce(
    (sum, one) => sum + scope.poolOf(one).counts.created,
    0,
  );
}

export function isLost(connection: ReservedConnection): boolean {
  const host = connection["~transferHost"];
  return host.kind === "reserved" && host.owner.isLost;
}

function discardsAll({ effects }: Plan): boolean {
  return effects?.length === 1 && effects[0]?.changes[0]?.kind === "discard";
}
