/**
 * The statements of one transaction or reserved connection, in their order.
 *
 * A transaction of holdfast ends only with its function. So for the first `commit`, `rollback` or `begin` among its
 * statements, as in a migration's file, it hands its connection over to a reservation, on which any text may run.
 *
 * @module
 */

import {
  type ReservedConnection,
  type Session,
  type Transaction,
  UsageError,
} from "../../../../../mod.ts";
import { handOver } from "../../../../../src/hand-over.ts";
import { type Plan, planFor } from "../../../../../src/statement/statement-cache.ts";
import { sendTogether } from "../../../../../src/transactions/reserved-steps.ts";
import { timeoutOf } from "../../statements.ts";
import { refusal, toPostgresError } from "../errors.ts";
import { isLost } from "../one-session/one-connection.ts";
import type { Holder, Place, Sharing, Work } from "../place.ts";
import { copyOf } from "../statements/copy-streams.ts";
import type { Statement } from "../one-session/session-changes.ts";

/** The tag that a transaction or a reserved connection was made by. */
export interface Parent extends Pick<Place, "config" | "connections" | "handle"> {
  runOn<T>(on: Holder, statement: Statement, work: Work<T>): Promise<T>;
}

export class Pinned {
  readonly #parent: Parent;
  readonly config: Parent["config"];
  readonly sharing: Sharing;
  /** The connection that a transaction has handed over. Whoever began that has to end it, and to release this. */
  handedOver: ReservedConnection | undefined;
  /** Whether a statement has asked for a commit. */
  mayHaveCommitted = false;
  /** How many statements it was given. */
  sent = 0;
  /** The open savepoints of holdfast's transaction. */
  savepoints = 0;
  /** The session of holdfast's transaction. */
  session: Session | undefined;
  /** The one session of `max: 1` stays open after that, and may be in another caller's transaction. */
  isReleased = false;
  /** Why its connection was lost while nothing ran on it. */
  loss: Error | undefined;
  /** The end of the work that later statements have to wait for. Never rejects. */
  #held: Promise<unknown> | undefined;

  constructor(parent: Parent) {
    this.#parent = parent;
    this.config = parent.config;
    this.sharing = { running: new Set(), stream: undefined };
  }

  /** Whether a statement would have to wait (`inTurn`). */
  get isHeld(): boolean {
    return this.#held !== undefined;
  }

  /** The place of a batch's statements. One that ends the transaction would store a part of the batch. */
  batchPlaceOn(holder: Holder): Place {
    const place = this.placeOn(holder), { plans } = holder["~statementOwner"].client;
    const run: Place["run"] = (sent, work) => {
      const plan = planFor(plans, sent.text, "postgres");
      if (!plan.control?.movesBoundary && !copyOf(plan)) return place.run(sent, work);
      const message = "A batch is a transaction, and cannot have begin, commit, rollback or a COPY";
      return Promise.reject(refusal("BATCH_UNSUPPORTED", message));
    };
    return { ...place, run };
  }

  placeOn(holder: Holder): Place {
    const parent = this.#parent, { config, connections } = parent, { sharing } = this;
    const { client: { plans }, onRefused } = holder["~statementOwner"];
    const host = holder["~transferHost"];
    // A cancel for `query_timeout` is for one statement. On the application's client each has a timeout and a trace.
    const hasOwnLimits = parent.handle !== undefined || config.limit.timeoutMs !== undefined;
    if (host.kind === "reserved" && !hasOwnLimits) sendTogether(host.owner);
    const run: Place["run"] = (sent, work) => {
      if (this.loss || this.isReleased) return this.#refuse();
      const plan = planFor(plans, sent.text, "postgres");
      const send = (on: Holder) => parent.runOn(on, { plan, values: sent.values }, work);
      this.sent++;
      this.mayHaveCommitted ||= commits(plan);
      if (copyOf(plan)) return this.#hold(holder, send);
      if (!plan.control?.movesBoundary || !("savepoint" in holder)) {
        return this.inTurn(holder, send);
      }
      return this.#hold(holder, async () => await send(await this.#handOver(holder)));
    };
    return {
      config,
      connections,
      handle: parent.handle && holder,
      sharing,
      run,
      atomically: (start) =>
        this.loss || this.isReleased
          ? this.#refuse()
          : this.#hold(holder, (on) => this.#batch(on, start)),
      onRefused: (error) => (this.handedOver?.["~statementOwner"].onRefused ?? onRefused)?.(error),
    };
  }

  /** Calls `work` at once, unless a COPY, a batch or a hand-over has the connection. */
  inTurn<T>(holder: Holder, work: (on: Holder) => Promise<T>): Promise<T> {
    if (!this.#held) return work(this.handedOver ?? holder);
    const held = this.#held;
    // Later statements go on waiting until this one is asked for.
    let result: Promise<T>;
    const asked = held.then(() =>
      void (result = (async () => await work(this.handedOver ?? holder))())
    );
    this.#holdUntil(asked);
    return asked.then(() => result);
  }

  /** Returns whether nothing ran on the connection. Then no statement has reported the loss, and later ones name it. */
  noteLoss(on: ReservedConnection, error: Error): boolean {
    const host = on["~transferHost"];
    if (host.kind === "reserved" && host.owner.idleFailure) this.loss = error;
    return this.loss !== undefined;
  }

  /** Cancels each statement that has not ended. */
  readonly cancel = async (): Promise<void> => {
    await Promise.all([...this.sharing.running].map((query) => query.cancel()));
  };

  #refuse(): Promise<never> {
    if (!this.loss) {
      const message = "The reserved connection was released";
      return Promise.reject(refusal("UNSAFE_TRANSACTION", message, ": await its statements first"));
    }
    const error = refusal("CONNECTION_CLOSED", "The connection was lost, and its session with it");
    return Promise.reject(
      Object.defineProperty(error, "cause", { value: toPostgresError(this.loss) }),
    );
  }

  /** Later statements wait for the end of `work`. */
  #hold<T>(holder: Holder, work: (on: Holder) => Promise<T>): Promise<T> {
    const result = this.inTurn(holder, work);
    this.#holdUntil(result);
    return result;
  }

  #holdUntil(end: Promise<unknown>): void {
    const free = (): void => {
      if (this.#held === held) this.#held = undefined;
    };
    const held: Promise<void> = end.then(free, free);
    this.#held = held;
  }

  async #handOver(transaction: Transaction): Promise<ReservedConnection> {
    if (this.handedOver) return this.handedOver;
    if (this.savepoints > 0) {
      throw new UsageError(
        "A statement in a savepoint cannot end the transaction: send it outside",
      );
    }
    const session = this.session as Session; // only a batch has none
    return this.handedOver = await handOver(transaction, session, timeoutOf(session));
  }

  /** Runs the statements in the program's open transaction, or else in one of their own. */
  async #batch<T>(on: Holder, start: (place: Place) => Promise<T>): Promise<T> {
    const inner = new Pinned(this.#parent), place = inner.batchPlaceOn(on);
    this.sent++;
    if ("savepoint" in on) return await start(place);
    return await (await stateOf(on) === "idle"
      ? inner.transaction(on, "begin", () => start(place))
      : start(place));
  }

  /** Runs `work` between `begin` and the end of that transaction. */
  async transaction<T>(on: ReservedConnection, begin: string, work: () => Promise<T>): Promise<T> {
    const { limit } = this.config;
    await (limit.timeoutMs === undefined ? on["~begin"](begin) : on.query(begin, [], limit));
    return await this.endAfter(work(), on);
  }

  /** After the statements that were asked for. Never rejects: a failure means that the connection is lost. */
  async rollBackIfOpen(on: ReservedConnection): Promise<void> {
    if (await stateOf(on) === "idle") return;
    await on.query("rollback", [], this.config.limit).catch(() => {});
  }

  /** Commits if `work` succeeds, and otherwise rolls back. */
  async endAfter<T>(work: Promise<T>, on: ReservedConnection): Promise<T> {
    const end = async (text: string) => {
      if (this.mayHaveCommitted && await stateOf(on) === "idle" && !isLost(on)) return undefined;
      return await on.query(text, [], this.config.limit);
    };
    const value = await work.catch(async (error: unknown) => {
      // If that fails, the connection is lost, and the transaction with it.
      await end("rollback").catch(() => {});
      throw error;
    });
    // PostgreSQL answers ROLLBACK, and no error, to the COMMIT of a transaction in which a statement failed.
    if ((await end("commit"))?.command !== "ROLLBACK") return value;
    throw notCommitted();
  }
}

export function notCommitted(): Error {
  return refusal(
    "TRANSACTION_ROLLED_BACK",
    "The transaction was rolled back, not committed: a statement that was not awaited has failed",
  );
}

/** After the statements that were asked for. */
async function stateOf(on: ReservedConnection): Promise<ReservedConnection["transactionState"]> {
  const host = on["~transferHost"];
  if (host.kind === "reserved") await host.owner.lastTurn;
  return on.transactionState;
}

function commits({ control }: Plan): boolean {
  return control?.commands.some((one) => one === "commit" || one === "prepare transaction") ===
    true;
}
