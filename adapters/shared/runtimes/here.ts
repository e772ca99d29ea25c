/**
 * Detects the current runtime.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import type { Runtime } from "../../../src/ports/runtime.ts";
import { webRuntime } from "./web.ts";
import { workersRuntime } from "./workers.ts";

/** The `navigator.userAgent` of Workers, since compatibility date 2022-03-21 (`global_navigator`). */
const WORKERS = "Cloudflare-Workers";

/**
 * Returns `workersRuntime` on Cloudflare Workers, and `webRuntime` elsewhere. In a Worker a socket belongs to the
 * request that opened it, and another request that reused the socket would hang.
 *
 * A Durable Object can reuse sockets, but is detected as a Worker. To reuse them, call
 * `createHoldfastOn(durableObjectRuntime, …)` from `holdfast/cloudflare`.
 */
export function runtimeHere(): Runtime {
  const { navigator } = globalThis as { readonly navigator?: { readonly userAgent?: unknown } };
  return navigator?.userAgent === WORKERS ? workersRuntime : webRuntime;
}

/**
 * Refuses Bun before 1.4. Its `fetch` resends a request when a keep-alive connection fails (oven-sh/bun#28706), and from
 * 1.3.6 on it loses the asynchronous context of a thenable that an async function returns (oven-sh/bun#34266).
 */
export function refuseOldBun(): void {
  const version = (globalThis as { readonly Bun?: { readonly version: string } }).Bun?.version;
  if (version === undefined || !/^(?:0|1\.[0-3])\./.test(version)) return;
  throw new UsageError(
    `Bun ${version} can send a write twice, or run a query without its tenant. Install Bun 1.4 or later`,
  );
}
