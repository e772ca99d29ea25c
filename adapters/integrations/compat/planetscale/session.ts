/**
 * The session of one `Connection`. Vitess keeps a session's settings, variables and last insert id in the state that each
 * response brings and the next request sends back. So only an open transaction holds a connection of holdfast's pool.
 *
 * @module
 */

import {
  isHoldfastError,
  type ReservedConnection,
  type Session,
  UsageError,
} from "../../../../mod.ts";
import type { Exchange, ReadResponse } from "../../../connectors/planetscale/exchange.ts";
import { stateOf } from "../../../connectors/planetscale/reply.ts";
import { timeoutOf } from "../statements.ts";
import { toDriverError, transactionLost } from "./errors.ts";
import { type DriverStatement, Statement } from "./statement.ts";

/** Frees the transaction of a `Connection` that was dropped. PlanetScale has ended it after 20 s. */
const IDLE_TIMEOUT_MS = 30_000;

/** All that a session is between transactions. It is plain data. */
export interface SessionState {
  /** As `Exchange.session`. */
  vitess: unknown;
  /** After `set autocommit = 0`, any statement may begin a transaction. */
  hasSettings?: boolean;
  /** The last statement, if it was SET TRANSACTION. */
  characteristics?: string | undefined;
}

interface OpenTransaction {
  readonly reserved: ReservedConnection;
  readonly begin: Exchange;
}

export class DriverSession {
  readonly state: SessionState;
  #transaction: OpenTransaction | undefined;

  constructor(state: SessionState) {
    this.state = state;
  }

  /** Also after the transaction was lost, until the caller ends it. */
  get isInTransaction(): boolean {
    return this.#transaction !== undefined;
  }

  /** Resolves to the response for the driver, or rejects with the driver's error. */
  async send(db: Session, given: DriverStatement): Promise<ReadResponse> {
    const { state } = this, open = this.#transaction;
    const statement = new Statement(db, given, {
      session: open ? undefined : state.vitess,
      characteristics: state.characteristics,
    });
    state.characteristics = statement.command === "set transaction" ? given.query : undefined;
    state.hasSettings ||= statement.mayChangeSettings;
    try {
      if (open) await this.#runInside(open, statement);
      else if (state.hasSettings || statement.needsReservation) await this.#runReserved(statement);
      else await statement.runAlone().finally(() => this.#keep(statement.exchange.nextSession));
      return statement.response;
    } catch (error) {
      if (!open || !await wasLostBefore(open, statement, error)) {
        throw await toDriverError(error, statement.exchange);
      }
      const { command } = statement;
      if (command === "begin" || command === "commit" || command === "rollback") {
        await this.#end(open);
      }
      if (command === "begin") return await this.send(db, given);
      // Its work is done, and an error here would replace the one that caused it.
      if (command === "rollback") return statement.response;
      throw transactionLost(error);
    }
  }

  /** Rolls back the transaction, if one is open. Never rejects. */
  async end(): Promise<void> {
    if (this.#transaction) await this.#end(this.#transaction);
  }

  #keep(next: unknown): void {
    if (this.state.vitess !== undefined && next !== undefined) this.state.vitess = next;
  }

  /** Keeps the reserved connection only if the statement leaves a transaction open. */
  async #runReserved(statement: Statement): Promise<void> {
    const { db, exchange } = statement;
    const reserved = await db.reserve({ timeoutMs: timeoutOf(db), idleTimeoutMs: IDLE_TIMEOUT_MS });
    const open = { reserved, begin: exchange };
    try {
      await statement.runOn(reserved);
      if (reserved.transactionState !== "idle" && this.#transaction) {
        throw new UsageError(
          "Another transaction has begun on this Connection. Use transaction(), or a Connection for each",
        );
      }
    } finally {
      if (reserved.transactionState !== "idle") this.#transaction ??= open;
      this.#keep(exchange.nextSession);
      if (this.#transaction !== open) await this.#release(open);
    }
  }

  async #runInside(open: OpenTransaction, statement: Statement): Promise<void> {
    const { reserved } = open, { command, exchange } = statement;
    try {
      await statement.runOn(reserved);
    } finally {
      this.#keep(exchange.nextSession);
      // Without a response to COMMIT, the driver's session is still in its transaction too.
      const isOver = await isLost(reserved)
        ? command === "rollback" || command === "commit" && exchange.nextSession !== undefined
        : reserved.transactionState === "idle";
      if (isOver) await this.#end(open);
    }
  }

  async #end(open: OpenTransaction): Promise<void> {
    if (this.#transaction !== open) return;
    this.#transaction = undefined;
    await this.#release(open);
  }

  /** Leaves a state that names no transaction: at worst the one from before it. */
  async #release({ reserved, begin }: OpenTransaction): Promise<void> {
    await reserved.release();
    const afterRollback = await begin.rollback;
    const { inTransaction, awaitsRollback } = stateOf(this.state.vitess);
    if (this.#transaction || !(inTransaction || awaitsRollback)) return;
    this.state.vitess = afterRollback ?? begin.session;
  }
}

async function isLost({ closed }: ReservedConnection): Promise<boolean> {
  // The first promise wins if both have settled.
  return await Promise.race([closed, Promise.resolve()]) !== undefined;
}

/** Whether a statement has failed only because its transaction was gone. */
async function wasLostBefore(
  { reserved }: OpenTransaction,
  { exchange }: Statement,
  error: unknown,
): Promise<boolean> {
  return isHoldfastError(error) && error.executed === "no" && !exchange.failure &&
    await isLost(reserved);
}
