/**
 * A transaction on a primary that has just entered read-only mode: for a switchover, or for hours. It reads there at once.
 * At its first write it waits as any write does, and begins again on the server that takes writes. That is only done while
 * it holds nothing: under READ COMMITTED each read has a snapshot of its own, and settings and savepoints are made again.
 *
 * Vitess answers BEGIN without a primary, so there the first statement meets a reparent. It waits in the same way.
 *
 * @module
 */

import { isDemoted, isReparent } from "../outcomes/vitess.ts";
import type { InsideCall } from "../call/prepare-operation.ts";
import {
  isRefusing,
  primaryPolicy,
  refusingPrimary,
} from "../failover/waiting/primary-availability.ts";
import { isReplacedPrimary } from "./pinned-statement.ts";
import { isHoldfastError } from "../errors.ts";
import { beginPrimarySearch } from "../failover/waiting/follow-primary.ts";
import type { ConnectionHolder } from "./connection-holder.ts";

const SETUP =
  /^\s*(?:begin|start|savepoint|release|set\s+(?:local|transaction|constraints)|select\s+set_config\([^()]*,\s*true(?=\)[\s;]*$))\b/i;
const READ_WRITE = /^\s*(?:begin|start|set)\b.*(?:read\s+write|transaction_read_only)/is;
const KEEPS_SNAPSHOT = /repeatable|serializable/i;
/** More than an ORM sends before its first write (our choice). */
const MAX_SETUP = 32;

/** Whether the statement overrides read-only mode. A switchover would lose what is written after it. */
export function asksToWrite(text: string): boolean {
  return READ_WRITE.test(text);
}

/** Whether a transaction that has just begun may be on such a primary, and a write would wait. */
export function mayHaveToMove(
  { client, needsPrimary, writes, endpoint }: ConnectionHolder,
): boolean {
  if (client.dialect === "mysql") return true;
  return needsPrimary && writes !== true && endpoint !== undefined &&
    isRefusing(client, endpoint) &&
    primaryPolicy(client) !== undefined;
}

export class MovableTransaction {
  canMove = true;
  readonly #holder: ConnectionHolder;
  readonly #setup: InsideCall[] = [];
  #keepsSnapshot: boolean | undefined;

  constructor(holder: ConnectionHolder) {
    this.#holder = holder;
  }

  /** Runs a statement by `send`, and once more after a move. `errorIn` finds a failure that `send` does not throw. */
  async run<T>(
    call: InsideCall,
    leftMs: () => number,
    send: () => Promise<T>,
    errorIn?: (sent: T) => unknown,
  ): Promise<T> {
    const { client, endpoint, lease } = this.#holder;
    const { classification, control } = this.#holder.planOf(call);
    this.canMove = false;
    if (endpoint === undefined || lease === undefined) return await send();
    if (client.dialect === "mysql") {
      const mayRepeat = SETUP.test(call.text) ||
        (classification.intent !== "transaction" && classification.statements === 1);
      return await (mayRepeat ? this.#runOnVitess(call, leftMs, send, errorIn) : send());
    }
    const isRefusal = (error: unknown): boolean =>
      isHoldfastError(error) && error.kind === "readOnly" && error.executed === "no" &&
      call.transfer === undefined && control?.movesBoundary !== true;
    // The rows of a COPY cannot be sent twice.
    const isCopyIn = call.transfer !== undefined && classification.intent === "write";
    if (!isCopyIn && !asksToWrite(call.text) && !isReplacedPrimary(client, endpoint)) {
      try {
        const sent = await send();
        const error = errorIn?.(sent);
        if (error === undefined) await this.note(call, leftMs);
        if (!isRefusal(error)) return sent;
      } catch (error) {
        if (!isRefusal(error)) throw error;
      }
    }
    this.#holder.writes = true;
    if (refusingPrimary(client) === endpoint) beginPrimarySearch(client, endpoint);
    await this.#move(leftMs);
    return await send();
  }

  /** Moves after each refusal, for as long as calls wait for the primary. */
  async #runOnVitess<T>(
    call: InsideCall,
    leftMs: () => number,
    send: () => Promise<T>,
    errorIn?: (sent: T) => unknown,
  ): Promise<T> {
    for (;;) {
      const sent = send();
      const error = await sent.then((value) => errorIn?.(value), (thrown: unknown) => thrown);
      if (error === undefined) {
        this.canMove = SETUP.test(call.text) && this.#setup.push(call) <= MAX_SETUP;
      }
      if (!this.#awaitsPrimary(error)) return await sent;
      await this.#move(leftMs);
    }
  }

  /** Whether the error is a refusal by a primary that will be replaced. Calls wait from now on. */
  #awaitsPrimary(error: unknown): boolean {
    const { endpoint, needsPrimary } = this.#holder;
    if (!isHoldfastError(error) || error.executed !== "no") return false;
    const isWrite = needsPrimary && isDemoted(error.sqlState, error.message);
    if (isWrite) this.#holder.writes = true;
    return (isWrite || isReparent(error.sqlState)) &&
      (needsPrimary || endpoint?.member.role !== "replica") &&
      beginPrimarySearch(this.#holder.client, endpoint);
  }

  async #move(leftMs: () => number): Promise<void> {
    try {
      await this.#holder.replaceConnection(leftMs);
      for (const setup of this.#setup) await this.#send(setup, leftMs);
    } catch (error) {
      this.#holder.lose(error);
      throw error;
    }
  }

  /** Notes a statement that has succeeded. */
  async note(call: InsideCall, leftMs: () => number): Promise<void> {
    const { intent, callsUnknown, leavesState, statements, queryType } =
      this.#holder.planOf(call).classification;
    this.canMove = false;
    if (statements !== 1 || call.transfer !== undefined) return;
    if (SETUP.test(call.text)) {
      this.canMove = !/read\s+only|snapshot/i.test(call.text) &&
        this.#setup.push(call) <= MAX_SETUP;
    } else if (intent === "read" && queryType === "select" && !callsUnknown && !leavesState) {
      // The level may be a default of the role or the server, and cannot change after the first read.
      const show = { text: "show transaction_isolation", params: [], settings: call.settings };
      this.#keepsSnapshot ??= KEEPS_SNAPSHOT.test(JSON.stringify(await this.#send(show, leftMs)));
      this.canMove = !this.#keepsSnapshot;
    }
  }

  async #send(call: InsideCall, leftMs: () => number): Promise<unknown> {
    // The signal of a statement that is sent again belongs to a call that has ended.
    const statement = { call: { ...call, signal: undefined }, isControl: true };
    return (await this.#holder.runOne(statement, leftMs())).rows;
  }
}
