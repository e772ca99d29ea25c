/**
 * Sends one statement as an HTTP request that can be aborted.
 *
 * @module
 */

import { Failure, type FailurePhase } from "../../../src/model/failure.ts";
import type { ResultLimit } from "../../../src/model/result-limit.ts";
import { limitedText } from "../http-shared/limited-response.ts";
import { fetchOnce } from "../http-shared/send-once.ts";
import { fetchFailure, transportFailure } from "./failure.ts";
import { statusFailure } from "./http-status.ts";
import type { PlanetscaleTarget } from "./options.ts";
import { type PlanetscaleReply, readReply } from "./reply.ts";

/** One request to PlanetScale's API. */
export class HttpRequest {
  readonly #target: PlanetscaleTarget;
  readonly #isBackground: boolean;
  readonly #controller = new AbortController();
  #phase: FailurePhase = "sent";
  /** The failure passed to the first call of `abort()`, if any. */
  #abortReason: Failure | undefined;

  /** @param isBackground whether the request is a health check or cleanup that no application call waits for */
  constructor(target: PlanetscaleTarget, isBackground: boolean) {
    this.#target = target;
    this.#isBackground = isBackground;
  }

  get phase(): FailurePhase {
    return this.#phase;
  }

  /** Aborts the request. A pending `send()` rejects with `failure` immediately. */
  abort(failure: Failure): void {
    this.#abortReason ??= failure;
    this.#controller.abort();
    this.#fail(failure);
  }

  #fail: (failure: Failure) => void = () => {};

  /** Sends the statement. Rejects with a `Failure` for a network or HTTP error. An SQL error is part of the reply. */
  send(query: string, session: unknown, limit?: ResultLimit): Promise<PlanetscaleReply> {
    return new Promise((resolve, reject) => {
      this.#fail = reject;
      this.#post(query, session, limit).then(resolve, reject);
    });
  }

  async #post(query: string, session: unknown, limit?: ResultLimit): Promise<PlanetscaleReply> {
    const { base, authorization, fetch } = this.#target;
    let text: string;
    try {
      const response = await fetchOnce({
        url: `${base}Execute`,
        fetch,
        headers: { "Content-Type": "application/json", Authorization: authorization },
        body: { query, session },
        signal: this.#controller.signal,
        isBackground: this.#isBackground,
      });
      this.#phase = "answering";
      // An error also has status 200, and a transaction may be open.
      text = await limitedText(response, limit, "unknown");
      if (!response.ok) {
        // The `fetch` of a `@planetscale/database` client need not return headers.
        throw statusFailure(response.status, text, response.headers?.get?.("retry-after") ?? null);
      }
    } catch (error) {
      if (this.#abortReason !== undefined) throw this.#abortReason;
      if (error instanceof Failure) throw error;
      if (this.#phase === "answering") {
        throw transportFailure("CONNECTION_CLOSED", "answering", "The response was truncated");
      }
      throw fetchFailure(error);
    }
    const reply = readReply(text);
    if (reply === undefined) throw transportFailure("PROTOCOL", "answering");
    return reply;
  }
}
