/**
 * Counts the round trips that a request waits for: the maximum over the connections that carry its statements. A
 * driver's other connections appear only in the connection count.
 *
 * @module
 */

import { startProxy, type TcpProxy, until } from "../../test/support/cluster/mod.ts";
import { countRoundTrips, type RoundTrips } from "../../test/system/workerd/round-trips.ts";
import { TABLE } from "./requests.ts";

/** Responses are delayed so that a driver has sent all its pipelined messages before the first response arrives. */
const DELAY_MS = 15;

/** The round trips and connections of one request. */
export interface Trips {
  readonly roundTrips: number;
  readonly connections: number;
}

/** A counting proxy between a Worker and its database server. */
export class TripCounter implements AsyncDisposable {
  readonly #delay: TcpProxy;
  readonly #trips: RoundTrips;

  private constructor(delay: TcpProxy, trips: RoundTrips) {
    this.#delay = delay;
    this.#trips = trips;
  }

  /** Starts a proxy for the server at `port` on 127.0.0.1. */
  static async start(port: number): Promise<TripCounter> {
    const delay = await startProxy(port);
    await delay.behave({ kind: "delay", ms: DELAY_MS });
    return new TripCounter(delay, await countRoundTrips(delay.port));
  }

  /** Rewrites the server's URL to go through the proxy. */
  via(url: string): string {
    return this.#trips.via(url);
  }

  /** Counts up to the response, and then waits until the request's connections are closed. */
  async count(request: () => Promise<unknown>): Promise<Trips> {
    const connections = this.#trips.record();
    await request();
    const own = connections.filter(({ sent }) => sent.includes(TABLE));
    const roundTrips = Math.max(0, ...own.map(({ count }) => count));
    await until(() => this.#delay.open === 0, { what: "the request's connections to be closed" });
    return { roundTrips, connections: connections.length };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#trips[Symbol.asyncDispose]();
    await this.#delay.close();
  }
}
