/**
 * Caching under Next.js. The connector's requests have `cache: "no-store"` and a random URL fragment, which make a page
 * dynamic and pass by the cache of responses. Neon's driver has neither, so they give way where an application asks.
 *
 * @module
 */

import { asksForCaching } from "../../../shared/runtimes/next-render.ts";

/** The options of `fetch`, with those that Next.js adds. */
export interface NextInit extends RequestInit {
  readonly next?: { readonly internal?: boolean };
}

/** Whether `fetchOptions` says how a request is cached. */
export function setsCaching({ cache, next }: NextInit): boolean {
  return cache !== undefined || next !== undefined;
}

/**
 * The arguments of `fetch`: the connector's, with the application's `fetchOptions`.
 *
 * @param isRead only then may a stored response answer the request
 */
export async function fetchArguments(
  url: string,
  own: NextInit,
  given: NextInit,
  isRead: boolean,
): Promise<[string, NextInit]> {
  const all = { ...own, ...given };
  // A health check.
  if (own.next?.internal) return [url, { ...all, cache: "no-store", next: own.next }];
  if (setsCaching(given)) {
    const { cache: _, ...others } = own;
    return [isRead ? url.replace(/#.*/, "") : url, { ...others, ...given }];
  }
  // Next.js then caches the page, and neither stores the response nor takes the request for a dynamic one.
  return [url, await asksForCaching() ? { ...all, next: { internal: true } } : all];
}
