/**
 * Prevents frameworks from caching the responses to holdfast's HTTP requests.
 *
 * @module
 */

import { randomUuid } from "../runtimes/prerender.ts";

/** The `fetch` options that bypass caches. */
export interface NoCacheOptions {
  readonly cache?: "no-store";
  /** A Next.js option that exempts the request from its caching and prerendering logic. */
  readonly next?: { readonly internal: true };
}

let isCacheOptionSupported: boolean | undefined;

/**
 * Returns `fetch` options that disable caching. By default, Next.js 13 and 14 cache responses, even to a POST.
 *
 * An uncached request also stops Next.js from prerendering the current page. Pass `"aside"` for a background request,
 * such as a health check: the request is then marked as internal to Next.js, and does not affect prerendering.
 */
export function uncached(purpose?: "aside"): NoCacheOptions {
  isCacheOptionSupported ??= supportsCacheOption();
  return {
    ...(isCacheOptionSupported ? { cache: "no-store" } : undefined),
    ...(purpose === "aside" && isNext() ? { next: { internal: true } } : undefined),
  };
}

/**
 * Under Next.js, appends a random fragment to the URL. The URL is part of the cache key (vercel/next.js,
 * `patch-fetch.ts`), and a fragment is never sent. This is needed because Next.js ignores `no-store` in a route with
 * `fetchCache = "force-cache"`, and across hot reloads in development (`serverComponentsHmrCache`).
 */
export function cacheBustedUrl(url: string): string {
  return isNext() ? `${url}#${randomUuid()}` : url;
}

function isNext(): boolean {
  return (fetch as { readonly __nextPatched?: unknown }).__nextPatched === true;
}

/**
 * Whether the runtime accepts the `cache` option. workerd rejects it before compatibility date 2024-11-11 (flag
 * `cache_option_enabled`), but does not cache a POST anyway.
 */
function supportsCacheOption(): boolean {
  try {
    return new Request("https://example.com", { cache: "no-store" }).url !== "";
  } catch {
    return false;
  }
}
