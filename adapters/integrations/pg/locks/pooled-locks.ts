/**
 * Runs the lock statements of one client. Behind a transaction pooler, a session's lock would stay on a server session that
 * other clients share, and exclude none of them. There the client's own connection only computes the key, with the client's
 * parameters and settings, and a second connection takes the lock (`held-locks.ts`).
 *
 * @module
 */

import { wait } from "../../../../src/async/wait.ts";
import {
  knownLending,
  type Lending,
  lendingFor,
  type Reservation,
} from "../../../../src/entries/native-session.ts";
import type { Field, RawRow, Result } from "../../../../src/model/result.ts";
import type { ClientGroup } from "../client-group.ts";
import type { RawStatementResult, RunResult } from "../messages.ts";
import type { Statement } from "../reserved-statements.ts";
import { needsOf } from "../state/needs.ts";
import { HeldLocks, type Limit } from "./held-locks.ts";
import { type LockCall, lockUseOf } from "./lock-call.ts";
import type { Lock, LockServer } from "./lock-connection.ts";
import { heldTwice, lateLock, notPlain, timedOut } from "./lock-errors.ts";

/** The OIDs of the results' types. */
const BOOL = 16, TEXT = 25, VOID = 2278;

/** How long a transaction waits for the test of the pooler (our choice). */
const TEST_MS = 3_000;

/** A call whose key is known, and which has yet to run on the second connection. */
export interface PendingLock {
  readonly call: LockCall;
  readonly server: LockServer;
  /** `undefined`: the key is null. */
  readonly lock: Lock | undefined;
  readonly lockTimeoutMs: number;
  readonly statementTimeoutMs: number;
}

/** What the caller adds to a pending call. */
export interface LockCaller {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly isInTransaction: boolean;
}

export class PooledLocks {
  readonly held: HeldLocks;
  /** Set by `run`. The client's own connection is not kept busy while the client waits for a lock. */
  pending: PendingLock | undefined;
  readonly #group: ClientGroup;
  /** Whether the test of the pooler has proved nothing. It is slow then, and a second connection works in either mode. */
  #isUnproven = false;

  constructor(group: ClientGroup, onLost: (error: Error) => void) {
    this.#group = group;
    this.held = new HeldLocks(group.usage, onLost);
  }

  /**
   * Finds out the pooler's mode, unless that is known. A test that times out closes the connection. Clients test one at a
   * time, because several tests could take all of the pooler's sessions from each other.
   */
  async testPooler(reservation: Reservation): Promise<void> {
    if (this.#lendingOf(reservation) !== undefined) return;
    // The test must not share the connection with a deferred BEGIN.
    await reservation.flushBegin();
    const { endpoint, connection } = reservation, { usage } = this.#group;
    if (!endpoint || !connection) return;
    if (connection.inTransaction === true) {
      // This test needs further sessions, and the transaction may have the pooler's last.
      const test = lendingFor(endpoint, connection, reservation);
      return void await wait(reservation.scope, undefined, TEST_MS, test);
    }
    usage.poolerTest ??= lendingFor(endpoint, connection, reservation).finally(() =>
      usage.poolerTest = undefined
    );
    this.#isUnproven = await usage.poolerTest === "unknown";
  }

  /** Runs the part of the statement that belongs on the client's own connection. With a session of its own, that is all of it. */
  async run(
    reservation: Reservation,
    statement: Statement,
    send: (statement: Statement) => Promise<RunResult>,
  ): Promise<RunResult> {
    const lending = this.#lendingOf(reservation) ?? "unknown";
    const { scope, terms, endpoint } = reservation;
    const use = lending === "kept" ? undefined : lockUseOf(statement.plan);
    if (!use || !endpoint) return await send(statement);
    if (use.action === "other") throw notPlain(endpoint, lending, use.by);
    const plan = this.#group.session.planOf(use.keyText);
    const bound = { ...statement.bound, text: plan.text, receiver: undefined };
    const result = await send({ plan, bound, needs: needsOf(plan) }) as Result<RawRow>;
    // The key has come from a function that returns a set.
    if (result.rows.length !== 1) {
      if (use.action === "xact") return await send(statement);
      throw notPlain(endpoint, lending, `${use.name}()`);
    }
    const [lockTimeout, statementTimeout, ...key] = String(result.rows[0]?.[0]).slice(1, -1).split(
      ",",
    );
    const lock = key.includes("NULL")
      ? undefined
      : { key: key.map(BigInt), isShared: use.isShared };
    if (use.action === "xact") {
      if (lock && this.held.excludes(lock)) throw heldTwice(use.name);
      return await send(statement);
    }
    this.pending = {
      call: use,
      server: { scope, terms, endpoint: reservation.endpoint ?? endpoint },
      lock,
      lockTimeoutMs: Number(lockTimeout),
      statementTimeoutMs: Number(statementTimeout),
    };
    return result;
  }

  /** Takes or releases the lock. Resolves to the result that the server would have sent. */
  async finish(pending: PendingLock, caller: LockCaller): Promise<RawStatementResult> {
    const { call, server, lock, lockTimeoutMs, statementTimeoutMs } = pending;
    if (!lock) return resultOf(call, null);
    if (call.action === "unlock") return resultOf(call, await this.held.release(lock));
    if (call.action === "unlock all") {
      await this.held.releaseAll();
      return resultOf(call, true);
    }
    const { timeoutMs, signal, isInTransaction } = caller;
    const isTaken = await this.held.take({
      server,
      lock,
      waits: call.action === "lock",
      isInTransaction,
      mayKeepSession: this.#isUnproven,
      limits: [
        { ms: timeoutMs, error: () => lateLock(timeoutMs) },
        limitOf("statement", statementTimeoutMs),
      ],
      waitLimits: [limitOf("lock", lockTimeoutMs)],
      signal,
    });
    return resultOf(call, isTaken);
  }

  #lendingOf({ endpoint, connection }: Reservation): Lending | undefined {
    const known = endpoint && connection ? knownLending(endpoint, connection) : "kept";
    if (this.held.isHeld) return known === "lent" ? known : "unknown";
    return known ?? (this.#isUnproven ? "unknown" : undefined);
  }
}

/** A setting of 0 is no limit. */
function limitOf(setting: "lock" | "statement", ms: number): Limit {
  return { ms: ms === 0 ? Infinity : ms, error: () => timedOut(setting) };
}

function resultOf({ action, column, isText }: LockCall, value: boolean | null): RawStatementResult {
  const isVoid = action === "lock" || action === "unlock all";
  const type = isText ? TEXT : isVoid ? VOID : BOOL;
  const size = isText ? -1 : isVoid ? 4 : 1;
  const origin = { table: 0, column: 0, size, modifier: -1 };
  const field: Field = { name: column, type, origin };
  const text = isVoid ? "" : String(value).slice(0, isText ? undefined : 1);
  const rows = [[value === null ? null : text]];
  return { command: "SELECT", rows, fields: [field], rowsAffected: 1 };
}
