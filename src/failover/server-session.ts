/**
 * The session of a failover on one server. Its connection is kept until the failover ends, because the server's failover lock
 * belongs to that session.
 *
 * @module
 */

import type { ObservedServer } from "./rules/state.ts";
import { Failure } from "../model/failure.ts";
import type { ServerView } from "../model/server-view.ts";
import type { Replication } from "../ports/connector.ts";
import { connectPatienceMs } from "../health/connect-time.ts";
import { openConnection } from "../pool/open-connection.ts";
import { BorrowedConnection, borrowIdleConnection } from "./borrowed-connection.ts";
import { noResponse } from "../pool/pool-failure.ts";
import { type Bound, withTimeout } from "../async/wait.ts";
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

/** The failover's session on one endpoint. */
export class ServerSession {
  readonly endpoint: HealthEndpoint;
  locked: ObservedServer["locked"] = "no";
  /** The answer to the last query; `undefined`: there was none. */
  view: ServerView | undefined;
  /** The server's standby name, as last reported. */
  name: string | undefined;
  /** Why there was no answer. */
  failure: Failure | undefined;
  /** Whether the last query had no answer in time. The failover does not wait for this server until it answers again. */
  silent = false;
  readonly #client: FailoverClient;
  #mayTakeIdle: boolean;
  #borrowed: BorrowedConnection | undefined;
  #queryUnderWay: Promise<void> | undefined;
  #refusedUntil = -Infinity;
  /** How many changes are under way. */
  #changes = 0;
  #closed = false;

  constructor(client: FailoverClient, endpoint: HealthEndpoint, lines: "new" | "idle or new") {
    this.#client = client;
    this.endpoint = endpoint;
    // If the endpoint has a direct address, the pool's connections lead through a pooler.
    this.#mayTakeIdle = lines === "idle or new" && endpoint.connector.direct === undefined;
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
    const held = await this.#do((replication) => replication.lock());
    this.locked = held ? "us" : "others";
    return held;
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
      if (this.#borrowed !== undefined) this.#borrowed.hasActed = true;
      return await this.#within(replication, work, ACT_MS);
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

  /** Gives the lock up, and hands the connection over to the endpoint's pool. Never rejects. */
  async handOver(): Promise<void> {
    const borrowed = this.#borrowed;
    if (borrowed?.connection.usable !== true || this.#isBusy) return;
    this.#borrowed = undefined;
    this.locked = "no";
    await borrowed.handOver(this.#bound(ASK_MS));
  }

  close(): void {
    const borrowed = this.#borrowed;
    this.#closed = true;
    this.#borrowed = undefined;
    this.locked = "no";
    if (borrowed === undefined) return;
    if (this.#isBusy || this.#client.closed) borrowed.destroy();
    else this.#client.scope.keep(borrowed.release(this.#bound(ASK_MS)));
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
        await this.#within(await this.#replication(), (one) => one.view(), ASK_MS);
      this.failure = undefined;
      this.name = view.name;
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

  /** Queries the server on an idle connection of the pool; `undefined`: there is none, or it is dead. */
  async #viewByIdle(): Promise<ServerView | undefined> {
    if (!this.#mayTakeIdle) return undefined;
    this.#mayTakeIdle = false;
    this.#borrowed = borrowIdleConnection(this.endpoint);
    if (this.#borrowed === undefined) return undefined;
    const limitMs = Math.min(ASK_MS, connectPatienceMs(this.#client, this.endpoint, IDLE_MS));
    try {
      return await this.#within(await this.#replication(), (one) => one.view(), limitMs);
    } catch (thrown) {
      const isOver = this.#closed || this.#client.over;
      if (this.#toFailure(thrown).connection === "usable" || isOver) throw thrown;
      return undefined;
    }
  }

  async #replication(): Promise<Replication> {
    if (this.#borrowed?.connection.usable !== true) {
      this.#destroyConnection();
      const { connector } = this.endpoint;
      const connection = await openConnection(connector.direct ?? connector, this.#bound(ASK_MS));
      if (this.#closed) connection.destroy();
      this.#borrowed = new BorrowedConnection(this.endpoint, connection);
    }
    const { replication } = this.#borrowed.connection;
    if (replication === undefined) throw incapable(this.endpoint.id);
    return replication;
  }

  #within<T>(
    replication: Replication,
    work: (replication: Replication) => Promise<T>,
    limitMs: number,
  ): Promise<T> {
    return withTimeout(
      work(replication),
      this.#bound(limitMs),
      () => noResponse(`Endpoint "${this.endpoint.id}" did not answer within ${limitMs} ms`),
    );
  }

  #bound(limitMs: number): Bound {
    return { clock: this.#client.runtime.clock, limitMs, cancels: this.#client.cancels };
  }

  /** Turns an error into a `Failure`. A connection that broke, or on which something still runs, is closed. */
  #toFailure(thrown: unknown): Failure {
    const failure = thrown instanceof Failure
      ? thrown
      : noResponse(thrown instanceof Error ? thrown.message : String(thrown));
    if (failure.connection === "broken") this.#destroyConnection();
    return failure;
  }

  #destroyConnection(): void {
    this.#borrowed?.destroy();
    this.#borrowed = undefined;
    this.locked = "no";
  }
}

/** Whether the server gave no answer at all, not even an error. */
export function isSilence({ origin, code }: Failure): boolean {
  return origin === "network" && (code === "SILENT" || code === "CONNECT_TIMEOUT");
}

function incapable(id: string): Failure {
  return new Failure({
    origin: "client",
    phase: "connecting",
    message:
      `The connector of endpoint "${id}" can only promote. Through a pooler it can do no more: ` +
      "give holdfast/postgres the server's own address as well, directUrl",
    connection: "usable",
  });
}
