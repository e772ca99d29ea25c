/**
 * A pool proxy: lends one endpoint's connections to clients that cannot keep any themselves, for
 * one statement or for one transaction. It runs where sockets outlive a request (a Durable Object);
 * its clients run where they do not.
 *
 * @module
 */

import type { Classification, Dialect } from "../model/statement.ts";
import type { Connection, Connector } from "../ports/connector.ts";
import type { Clock } from "../ports/runtime.ts";
import { PoolProxyClient } from "./pool-proxy-client.ts";
import { connectLimitMs, openConnection } from "./open-connection.ts";
import {
  createPlans,
  type OwnFunctions,
  planFor,
  type Plans,
} from "../statement/statement-cache.ts";
import { Pool } from "./pool.ts";
import { type PoolStats, recordConnect } from "./pool-counts.ts";
import type { PoolLimits } from "./pool-limits.ts";
import { noResponse } from "./pool-failure.ts";
import { type CancelSet, withTimeout } from "../async/wait.ts";

/** The limits of the pool proxy. */
export interface PoolProxyLimits {
  readonly clock: Clock;
  /** A uniform draw from [0, 1): see `PoolEnvironment`. */
  readonly offset: number;
  /**
   * The limits for statements. A probe may open one more connection, so that it never waits for
   * them.
   */
  readonly limits: PoolLimits;
  /** How long a statement may wait for a connection. */
  readonly acquireTimeoutMs: number;
  /** How long a transaction may be idle before it is ended. */
  readonly idleTransactionMs: number;
  readonly own: OwnFunctions;
}

/** The pool and its clients. */
export class PoolProxy {
  readonly pool: Pool;
  readonly terms: PoolProxyLimits;
  readonly #connector: Connector;
  readonly #plans: Plans;
  readonly cancels: CancelSet = new Set();
  /** Probes that are asked for and have not begun: a further caller gets the same answer. */
  readonly #next = new Map<string, Promise<unknown>>();
  #lastProbe: Promise<unknown> = Promise.resolve();

  constructor(connector: Connector, terms: PoolProxyLimits) {
    this.terms = terms;
    this.#connector = connector;
    this.#plans = createPlans(terms.own);
    const { clock, offset, limits } = terms;
    this.pool = new Pool(connector, { clock, offset, keeps: true }, limits, {
      opened: () => {},
      closed: () => {},
    });
  }

  /**
   * A new client, which may run statements one after the other. It takes no connection before the
   * first.
   */
  createClient(): PoolProxyClient {
    return new PoolProxyClient(this);
  }

  get dialect(): Dialect {
    return this.#connector.dialect;
  }

  /** Opens a connection outside the pool. Rejects with a `Failure` in phase `connecting`. */
  open(cancels: CancelSet, mostMs: number = Infinity): Promise<Connection> {
    const { clock, limits: { connectTimeoutMs } } = this.terms;
    const limitMs = Math.max(1, Math.min(connectTimeoutMs, mostMs));
    return openConnection(this.#connector, { clock, limitMs, cancels });
  }

  /** What a text does, and may leave on its connection. */
  classify(text: string): Classification {
    return planFor(this.#plans, text, this.dialect).classification;
  }

  /**
   * Sends a probe's question over an idle connection, or over a new one outside the pool. Probes
   * run one after the other. A caller never joins one under way, whose answer may be older than its
   * question. Each ends within twice a probe's timeout, so that one without an answer does not
   * delay the others. Rejects with a `Failure`.
   *
   * @param what names the question, the same name for the same question
   */
  probe<T>(what: string, ask: (connection: Connection) => Promise<T>): Promise<T> {
    const joined = this.#next.get(what);
    if (joined) return joined as Promise<T>; // the key names the same question
    const probe = this.#lastProbe.then(() => {
      this.#next.delete(what);
      return this.#probeNow(ask);
    });
    this.#next.set(what, probe);
    this.#lastProbe = probe.catch(() => {});
    return probe;
  }

  stats(): PoolStats {
    return this.pool.stats();
  }

  async #probeNow<T>(ask: (connection: Connection) => Promise<T>): Promise<T> {
    const endsAt = this.terms.clock.now() + this.#probeLimitMs;
    const idle = this.pool.takeIdle();
    if (idle) {
      try {
        const told = await this.#within(ask(idle.connection), endsAt);
        this.pool.putBack(idle, this.terms.clock.now());
        return told;
      } catch (thrown) {
        // A refusal is an answer; if the connection is dead or does not answer, the question is
        // sent over a new one.
        if (idle.connection.usable && !isSilence(thrown)) {
          this.pool.putBack(idle, this.terms.clock.now());
          throw thrown;
        }
        this.pool.destroy(idle, "failed a probe");
      }
    }
    return await this.#probeOverNew(ask, endsAt);
  }

  async #probeOverNew<T>(
    ask: (connection: Connection) => Promise<T>,
    endsAt: number,
  ): Promise<T> {
    const askedAt = this.terms.clock.now();
    const connection = await this.open(this.cancels, endsAt - askedAt);
    try {
      recordConnect(this.pool.counts, this.terms.clock.now() - askedAt);
      const told = await this.#within(ask(connection), endsAt);
      this.pool.adopt(connection, askedAt);
      return told;
    } catch (thrown) {
      connection.destroy();
      throw thrown;
    }
  }

  /**
   * The time for an idle connection that is dead and for a new one; a sleeping database has to wake
   * up first.
   */
  get #probeLimitMs(): number {
    const { connectTimeoutMs, validateTimeoutMs } = this.terms.limits;
    const wakingMs = this.#connector.scalesToZero === true ? connectTimeoutMs : 0;
    const leastMs = Math.max(validateTimeoutMs, wakingMs);
    return connectLimitMs(this.pool.counts, leastMs, connectTimeoutMs) + validateTimeoutMs;
  }

  #within<T>(work: Promise<T>, endsAt: number): Promise<T> {
    const { clock, limits: { validateTimeoutMs } } = this.terms;
    const limitMs = Math.max(1, Math.min(validateTimeoutMs, endsAt - clock.now()));
    return withTimeout(work, { clock, limitMs, cancels: this.cancels }, () => {
      return noResponse(`The endpoint did not answer within ${limitMs} ms`);
    });
  }
}

function isSilence(thrown: unknown): boolean {
  return thrown instanceof Error && "code" in thrown && thrown.code === "SILENT";
}
