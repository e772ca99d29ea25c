/**
 * A remote Deno KV on loopback that stays empty and can fail. It speaks KV Connect over HTTP/2 (denoland/denokv,
 * proto/kv-connect.md).
 *
 * @module
 */

import { once } from "node:events";
import { createServer, type Http2Session } from "node:http2";
import type { AddressInfo } from "node:net";

type Method = "snapshot_read" | "atomic_write";

/** In Protocol Buffers: an empty range that was read with strong consistency, and a commit with a versionstamp. */
const SUCCESS: Readonly<Record<Method, Uint8Array>> = {
  snapshot_read: Uint8Array.of(0x0a, 0, 0x20, 1, 0x40, 1),
  atomic_write: Uint8Array.of(0x08, 1, 0x12, 10, ...new Uint8Array(10).fill(1)),
};

export class RemoteKv implements AsyncDisposable {
  /** The methods that get the status 503. */
  failing: readonly Method[] = [];
  /** The requests that have succeeded. Deno repeats each one until then. */
  readonly served: Record<Method, number> = { snapshot_read: 0, atomic_write: 0 };
  #port = 0;
  readonly #sessions = new Set<Http2Session>();
  readonly #server = createServer((request, response) => {
    request.resume();
    const method = request.url.slice("/data/".length) as Method | "";
    if (method === "") {
      const endpoints = [{ url: `${this.url}/data`, consistency: "strong" }];
      const login = { token: "token", expiresAt: "2100-01-01T00:00:00Z" };
      response.end(
        JSON.stringify({ version: 2, databaseId: crypto.randomUUID(), endpoints, ...login }),
      );
    } else if (this.failing.includes(method)) response.writeHead(503).end();
    else {
      this.served[method]++;
      response.end(SUCCESS[method]);
    }
  }).on("session", (session) => this.#sessions.add(session.on("error", () => {})));

  get url(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  /** Accepts connections, after `stop()` on the same port. */
  async start(): Promise<void> {
    if (this.#server.listening) return;
    await once(this.#server.listen(this.#port, "127.0.0.1"), "listening");
    this.#port = (this.#server.address() as AddressInfo).port;
  }

  /** Ends its connections, and refuses new ones. */
  async stop(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const session of this.#sessions) session.destroy();
    await closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
