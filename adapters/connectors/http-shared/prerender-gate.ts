/**
 * With `cacheComponents`, Next.js leaves an uncached `fetch` pending until the prerender ends (its `patch-fetch.ts`). The
 * prerender waits for the page's `"use cache"` functions, which would wait for the pool's places of those requests.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import type { Connector } from "../../../src/ports/connector.ts";
import { mayPrerender } from "../../runtimes/prerender.ts";
import { uncached } from "../../wire/uncached.ts";
import { frameworkSignal } from "./framework-signal.ts";

declare const process: { readonly env: { readonly __NEXT_CACHE_COMPONENTS?: unknown } };

/** The `gate` of an HTTP connector, if Next.js has bundled it with `cacheComponents` (its `define-env.ts`). */
export function prerenderGate(): Pick<Connector, "gate"> {
  const isNeeded = mayPrerender() && typeof process === "object" &&
    process.env.__NEXT_CACHE_COMPONENTS;
  return isNeeded ? { gate: fetchNothing } : {};
}

/** Next.js treats this request like a statement's, but it needs no network. */
function fetchNothing(): Promise<Failure | undefined> {
  return fetch("data:,", uncached()).then(() => undefined, frameworkSignal);
}
