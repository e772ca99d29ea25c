/**
 * Detects the current runtime.
 *
 * @module
 */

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
