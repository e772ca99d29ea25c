/**
 * The network between holdfast and a stand-in. It knows which call sends a request, and gives it the call's fault.
 *
 * @module
 */

import { AsyncLocalStorage } from "node:async_hooks";
import type { Call, FaultKind } from "./plan.ts";

/** How many requests are refused while the database is not serving. */
const OUTAGE_REQUESTS = 3;

/** A fault that has happened. */
export interface Injected {
  readonly kind: FaultKind;
  readonly isInSession: boolean;
}

/** One running call. */
export interface Sender {
  readonly call: Call;
  readonly abort: AbortController;
  readonly injected: Injected[];
  requests: number;
}

export class Network {
  readonly senders: AsyncLocalStorage<Sender | undefined> = new AsyncLocalStorage();
  #refusals = 0;

  /**
   * The fault for the request that is being sent. `isInSession`: it needs the state of an earlier one. `isConnected`: the
   * service already has a database connection for it.
   */
  nextFault(isInSession: boolean, isConnected: boolean = isInSession): FaultKind | undefined {
    const sender = this.senders.getStore();
    const fault = sender?.call.fault;
    let kind = sender !== undefined && sender.requests++ === fault?.at ? fault.kind : undefined;
    if (kind === "not serving") this.#refusals = OUTAGE_REQUESTS;
    if (this.#refusals > 0 && !isConnected) {
      this.#refusals--;
      kind = "not serving";
    }
    if (kind !== undefined) sender?.injected.push({ kind, isInSession });
    return kind;
  }

  /** Sends a request, and fails as Node's `fetch` does. What is sent has ended on the server before it fails. */
  async fetch(url: string, init: RequestInit, kind: FaultKind | undefined): Promise<Response> {
    if (kind === "refused") throw fetchError("fetch failed", "ECONNREFUSED", "connect");
    if (kind === "lost request") throw fetchError("fetch failed", "ECONNRESET", "read");
    const response = await fetch(url, init);
    if (kind === undefined) return response;
    const bytes = new Uint8Array(await response.arrayBuffer());
    if (kind === "bad gateway") return new Response("<h1>Bad gateway</h1>", { status: 502 });
    if (kind === "cut response") {
      const body = new ReadableStream({
        start: (stream) => stream.enqueue(bytes.subarray(0, bytes.length / 2)),
        pull: (stream) => stream.error(fetchError("terminated", "ECONNRESET", "read")),
      });
      return new Response(body, response);
    }
    if (kind === "aborted") this.senders.getStore()?.abort.abort();
    init.signal?.throwIfAborted();
    throw fetchError("fetch failed", "ECONNRESET", "read");
  }
}

function fetchError(message: string, code: string, syscall: string): TypeError {
  const cause = Object.assign(new Error(`${syscall} ${code}`), { code, syscall });
  return new TypeError(message, { cause });
}
