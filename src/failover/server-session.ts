/**
 * The session of a failover on one server. Its connection is kept until the failover ends, because the server's failover lock
 * belongs to that session.
 *
 * @module
 */

import type { ObservedServer } from "./rules/state.ts";
import { Failure, messageOf } from "../model/failure.ts";
import type { ServerView } from "../model/server-view.ts";
import type { Replication } from "../ports/connector.ts";
import { connectPatienceMs } from "../health/probes/connect-time.ts";
import { openConnection } from "../pool/open-connection.ts";
import {
  asBorrowed,
  type BorrowedConnection,
  borrowIdle,
} from "../health/probes/borrowed-connection.ts";
import { clientFailure, noResponse } from "../pool/pool-failure.ts";
import { boundOf, withTimeout } from "../async/wait.ts";
import type { FailoverClient } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";

/** The timeout of one query, and of the connect: one slow server delays the whole failover. */
export const ASK_MS = 500;
/**
 * The shortest timeout on an idle connection before a new one is opened: the connection may be dead without a sign, and most
 * servers answer in a millisecond (our choice).
 */
const IDLE_MS = 50;
/** After a refused connection the server is left alone for so long: it takes a tenth of a second to start (our choice). */
const REFUSED_MS = 50;
/** The timeout of a change: `ALTER SYSTEM` writes a file, and disks are slow at such times. */
const ACT_MS = 2_000;

interface SessionConnection extends BorrowedConnection {
  /** Whether it ran anything but queries: its session may hold a lock then. */
  hasActed?: boolean;
}

/** The failover's session on one endpoint. */
export class ServerSession {
  readonly endpoint: HealthEndpoint;
  locked: ObservedServer["locked"] = "no";
  /** The answer to the last query; `undefined`: there was none. */
  view: ServerView | undefined;
  /** Why there was no answer. */
  failure: Failure | undefined;
  /** Whether the last query had no answer in time. The failover does not wait for this server until it answers again. */
  silent = false;
  readonly #client: FailoverClient;
  #mayTakeIdle: boolean;
  #borrowed: SessionConnection | undefined;
  #queryUnderWay: Promise<void> | undefined;
  #refusedUntil = -Infinity;
  /** How many changes are under way. */
  #changes = 0;
  #closed = false;

  constructor(client: FailoverClient, endpoint: HealthEndpoint) {
    this.#client = client;
    this.endpoint = endpoint;
    // Writes need the primary's idle connections, and only a new connection shows whether its port is open.
    // If the endpoint has a direct address, the pool's connections lead through a pooler.
    this.#mayTakeIdle = endpoint.member.role !== "primary" &&
      !endpoint.connector.direct;
  }

  /** Queries the server's state, or joins the query under way. Never rejects. */
  query(): Promise<void> {
    // Calls wait for this failover: it does not repeat a connect that was refused just now.
    if (this.#client.runtime.clock.now() < this.#refusedUntil) return Promise.resolve();
    this.#queryUnderWay ??= this.#queryServer().finally(() => {
      this.#queryUnderWay = undefined;
    });
    return this.#queryUnderWay;
  }

  /** Takes the server's failover lock. Rejects with a `Failure`. */
  async lock(): Promise<boolean> {
    const isLocked = await this.#do((replication) => replication.lock());
    this.locked = isLocked ? "us" : "others";
    return isLocked;
  }

  /**
   * Changes the server, on the connection that holds its lock: without the lock the change might undo another process's work.
   * Rejects with a `Failure`. A change without an answer in time closes the connection, which gives up the lock.
   */
  async change<T>(work: (replication: Replication) => Promise<T>): Promise<T> {
    if (this.locked === "us" && this.#borrowed?.connection.usable === true) {
      return await this.#do(work);
    }
    throw noResponse(
      `The failover lock of endpoint "${this.endpoint.id}" is lost: its connection has ended`,
    );
  }

  async #do<T>(work: (replication: Replication) => Promise<T>): Promise<T> {
    this.#changes++;
    try {
      const replication = await this.#replication();
      if (this.#borrowed) this.#borrowed.hasActed = true;
      return await this.#within(work(replication), ACT_MS);
    } catch (thrown) {
      throw this.#toFailure(thrown);
    } finally {
      this.#changes--;
    }
  }

  /** Gives the lock up by closing the connection. */
  release(): void {
    if (this.locked !== "no") this.#destroyConnection();
  }

  /** Gives the lock up, and hands the connection over to the calls that wait for the new primary. */
  handOver(): void {
    if (this.#borrowed?.connection.usable !== true || this.#isBusy) return;
    this.#client.scope.keep(this.#giveBack(this.#borrowed, true));
  }

  close(): void {
    const borrowed = this.#borrowed;
    this.#closed = true;
    // Each failover opens a new connection to the primary: the pool would grow with each.
    const goesToPool = borrowed?.lease !== undefined || this.endpoint.member.role !== "primary";
    if (!borrowed || !goesToPool || this.#isBusy || this.#client.closed) {
      this.#destroyConnection();
    } else this.#client.scope.keep(this.#giveBack(borrowed, false));
  }

  /** Gives the lock back and the connection to the pool, or closes it. Never rejects. */
  async #giveBack(borrowed: SessionConnection, isAwaited: boolean): Promise<void> {
    const { pool, connector } = this.endpoint;
    // Calls must not use a connection that bypasses the pooler.
    if (connector.direct) return this.#destroyConnection();
    this.#borrowed = undefined;
    this.locked = "no";
    const askedAt = this.#client.runtime.clock.now();
    // Before it is cleared: a connection given up meanwhile must not come back.
    if (isAwaited && borrowed.lease) pool.renew(borrowed.lease);
    const stopExpecting = isAwaited ? pool.expectConnection() : undefined;
    const isClear = await this.#unlock(borrowed).catch(() => false);
    stopExpecting?.();
    // A session that still reports a replica would change the topology back.
    const isOutdated = isAwaited && borrowed.connection.toldRole === "replica";
    if (isClear && !isOutdated) return borrowed.giveBack(askedAt, "a failover left it");
    destroy(borrowed);
    if (isAwaited) pool.ended();
  }

  /** Resolves to whether the connection is as good as new. */
  async #unlock({ hasActed, connection }: SessionConnection): Promise<boolean> {
    const { replication, usable } = connection;
    if (hasActed && usable && replication) await this.#within(replication.unlock(), ASK_MS);
    return usable;
  }

  /** Whether something runs on the connection. */
  get #isBusy(): boolean {
    return this.#queryUnderWay !== undefined || this.#changes > 0;
  }

  async #queryServer(): Promise<void> {
    const wasSilent = this.silent;
    this.view = undefined;
    try {
      const view = await this.#viewByIdle() ??
        await this.#within((await this.#replication()).view(), ASK_MS);
      this.failure = undefined;
      this.#client.failoverMemory.standbyNames.set(this.endpoint.id, view.name);
      this.silent = false;
      // The first answer after a silence may be to an older query: the server is queried again.
      if (!wasSilent) this.view = view;
    } catch (thrown) {
      this.failure = this.#toFailure(thrown);
      this.silent = isSilence(this.failure);
      if (this.failure.code === "ECONNREFUSED") {
        this.#refusedUntil = this.#client.runtime.clock.now() + REFUSED_MS;
      }
    }
  }

  /** Queries the server on an idle connection, as no call can write while a new one is opened; `undefined`: there is none, or it is dead. */
  async #viewByIdle(): Promise<ServerView | undefined> {
    if (!this.#mayTakeIdle) return undefined;
    this.#mayTakeIdle = false;
    this.#borrowed = borrowIdle(this.#client.scope, this.endpoint, this.endpoint.pool.lend(), true);
    if (!this.#borrowed) return undefined;
    const limitMs = Math.min(ASK_MS, connectPatienceMs(this.#client, this.endpoint, IDLE_MS));
    try {
      return await this.#within((await this.#replication()).view(), limitMs);
    } catch (thrown) {
      const isOver = this.#closed || this.#client.over;
      if (this.#toFailure(thrown).connection === "usable" || isOver) throw thrown;
      return undefined;
    }
  }

  async #replication(): Promise<Replication> {
    if (this.#borrowed?.connection.usable !== true) {
      this.#destroyConnection();
      const { connector, pool } = this.endpoint;
      // A server whose logins are known to be slow would never answer otherwise.
      const limitMs = pool.counts.connectMs === undefined
        ? ASK_MS
        : connectPatienceMs(this.#client, this.endpoint, ASK_MS);
      const connection = await openConnection(
        connector.direct ?? connector,
        boundOf(this.#client, limitMs),
      );
      if (this.#closed) connection.destroy();
      this.#borrowed = asBorrowed(this.#client.scope, this.endpoint, connection);
    }
    const { replication } = this.#borrowed.connection;
    if (replication) return replication;
    throw clientFailure(
      undefined,
      `The connector of endpoint "${this.endpoint.id}" can only promote. Behind a pooler, set directUrl`,
    );
  }

  #within<T>(work: Promise<T>, limitMs: number): Promise<T> {
    return withTimeout(
      work,
      boundOf(this.#client, limitMs),
      () => noResponse(`Endpoint "${this.endpoint.id}" did not answer within ${limitMs} ms`),
    );
  }

  /** Turns an error into a `Failure`. A connection that broke, or on which something still runs, is closed. */
  #toFailure(thrown: unknown): Failure {
    const failure = thrown instanceof Failure ? thrown : noResponse(messageOf(thrown));
    if (failure.connection === "broken") this.#destroyConnection();
    return failure;
  }

  #destroyConnection(): void {
    destroy(this.#borrowed);
    this.#borrowed = undefined;
    this.locked = "no";
  }
}

function destroy(borrowed: SessionConnection | undefined): void {
  borrowed?.destroy(borrowed.hasActed ? "carries session state" : "failed a probe");
}

/** Whether the server gave no answer at all, not even an error. */
export function isSilence({ origin, code }: Failure): boolean {
  return origin === "network" && (code === "SILENT" || code === "CONNECT_TIMEOUT");
}
