/**
 * `fetch` as Next.js 13 to 15 replaces it in a server's process (vercel/next.js, `patch-fetch.ts`, `incremental-cache`):
 * answers are kept, of a POST too, and looked up by address, method, headers and body.
 */

/** What the segment of a page or route says, and how it is rendered. */
export interface Segment {
  /** `export const fetchCache`; `undefined`: what 13 and 14 do by themselves. */
  readonly fetchCache?: "force-cache";
  /** A component was saved in development, and the page is rendered anew. */
  readonly isHmrRefresh?: boolean;
  /** At build time. Who asks for fresh data ends it. */
  readonly isPrerendered?: boolean;
}

type NextInit = RequestInit & { readonly next?: { readonly internal?: boolean } };

/** What ends a prerendering. The page is rendered for each request from then on, if this reaches Next.js. */
export class DynamicServerError extends Error {
  readonly digest = "DYNAMIC_SERVER_USAGE";
}

/** Puts it in the place of the global one until it is disposed of. */
export function patchFetch(
  origin: (url: string, init: RequestInit) => Promise<Response>,
  segment: Segment,
): Disposable {
  const before = globalThis.fetch;
  const kept = new Map<string, string>();
  const patched = async (url: string, init: NextInit): Promise<Response> => {
    if (init.next?.internal === true) return await origin(url, init);
    const isFresh = init.cache === "no-store" && segment.fetchCache !== "force-cache";
    if (isFresh && segment.isPrerendered === true) {
      throw new DynamicServerError(`Dynamic server usage: no-store fetch ${url}`);
    }
    const { method, headers, body } = init;
    const key = JSON.stringify([new URL(url).href, method, headers, body]);
    const answer = isFresh && segment.isHmrRefresh !== true ? undefined : kept.get(key);
    if (answer !== undefined) return new Response(answer);
    const response = await origin(url, init);
    kept.set(key, await response.clone().text());
    return response;
  };
  globalThis.fetch = Object.assign(patched, { __nextPatched: true }) as unknown as typeof fetch;
  return { [Symbol.dispose]: () => void (globalThis.fetch = before) };
}
