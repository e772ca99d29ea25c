/**
 * With `cacheComponents`, Next.js leaves an uncached `fetch` pending until the prerender ends (its `patch-fetch.ts`). The
 * prerender waits for the page's `"use cache"` functions, which would wait for the pool's places of those requests.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import type { Connector } from "../../../src/ports/connector.ts";
import { renderStorage } from "../runtimes/next-render.ts";
import { mayPrerender } from "../runtimes/prerender.ts";
import { uncached } from "../web/uncached.ts";
import { frameworkSignal } from "./framework-signal.ts";

/** The `gate` of an HTTP connector, under Next.js. */
export function prerenderGate(): Pick<Connector, "gate"> {
  return mayPrerender() ? { gate: { isNeeded: hasCacheComponents, pass: fetchNothing } } : {};
}

function hasCacheComponents(): boolean {
  return renderStorage()?.getStore()?.cacheComponentsEnabled === true;
}

/** Next.js treats this request like a statement's, but it needs no network. */
function fetchNothing(): Promise<Failure | undefined> {
  return fetch("data:,", uncached()).then(() => undefined, frameworkSignal);
}
