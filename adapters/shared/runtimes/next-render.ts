/**
 * The render of Next.js that the running code belongs to. Next.js keeps it in several `AsyncLocalStorage`s, by which its
 * `fetch` decides whether to cache a request, to hold it back, or to make the page dynamic (its `patch-fetch.ts`).
 *
 * @module
 */

import type { AsyncLocal } from "../../../src/ports/runtime.ts";

/** The part of the work store of Next.js that holdfast reads. */
interface Render {
  readonly cacheComponentsEnabled?: boolean;
  /** `dynamic = "force-static"`. */
  readonly forceStatic?: boolean;
  /** `dynamic = "error"`, or `output: "export"`. */
  readonly dynamicShouldError?: boolean;
  /** Whether the result is to be cached. Next.js 16.5 says so in the {@link WorkUnit}. */
  readonly isStaticGeneration?: boolean;
  readonly isBuildTimePrerendering?: boolean;
  /** The earlier name of `isBuildTimePrerendering`. */
  readonly isPrerendering?: boolean;
  /** The route's pattern, such as `/posts/[id]/page`. */
  readonly page?: string;
  /** The name of `page` in Next.js 14. */
  readonly pagePath?: string;
  /** Only in Next.js 14. */
  readonly revalidate?: number | false;
  readonly incrementalCache?: object;
}

/** The part of the work unit store of Next.js that holdfast reads. */
interface WorkUnit {
  readonly type: string;
  readonly revalidate?: number;
}

type Storage = Pick<AsyncLocal<unknown>, "run" | "getStore">;

interface NextFetch {
  __nextGetStaticStore?(): AsyncLocal<Render>;
}

/** Next.js 16.5 also keeps its storages under global symbols with such names (its `async-local-storage.ts`). */
const STORAGE_NAME = /^@next\/[\w-]+-storage@/;
const WORK_UNIT_STORAGE_NAME = /^@next\/work-unit-async-storage@/;

/** The `revalidate` of a route that names no time (`INFINITE_CACHE`). */
const NO_TIME = 0xff_ff_ff_fe;

/** A parameter in a route's pattern, other than the one that Next.js adds to images and sitemaps. */
const ROUTE_PARAMETER = /\[(?![[.]*__metadata_id__)/;

/** The storage of the current render, which Next.js puts on its `fetch`. */
export function renderStorage(): AsyncLocal<Render> | undefined {
  return (globalThis.fetch as NextFetch | undefined)?.__nextGetStaticStore?.();
}

function namedStorages(pattern: RegExp): readonly (Storage | undefined)[] {
  return Object.getOwnPropertySymbols(globalThis)
    .filter(({ description = "" }) => pattern.test(description))
    .map((name) => Reflect.get(globalThis, name) as Storage);
}

/** Runs `work` where Next.js sees no render. Every other value of the asynchronous context stays. */
export function outsideRender<T>(work: () => T): T {
  let run = work;
  for (const storage of [renderStorage(), ...namedStorages(STORAGE_NAME)]) {
    if (storage?.getStore?.() === undefined) continue;
    const inner = run;
    run = () => storage.run(undefined, inner);
  }
  return run();
}

/**
 * Whether Next.js is prerendering a route that asks to be cached: by `revalidate`, `dynamic` or `generateStaticParams`.
 * With `cacheComponents` a route asks by `"use cache"`, in which any request is allowed.
 */
export async function asksForCaching(): Promise<boolean> {
  const render = renderStorage()?.getStore();
  if (render === undefined || render.cacheComponentsEnabled) return false;
  const unit = namedStorages(WORK_UNIT_STORAGE_NAME)
    .map((storage) => storage?.getStore() as WorkUnit | undefined).find(Boolean);
  if (!(unit ? unit.type === "prerender-legacy" : render.isStaticGeneration)) return false;
  if (render.forceStatic || render.dynamicShouldError) return true;
  // After the build, only a route that was found to be static is prerendered.
  if (!(render.isBuildTimePrerendering ?? render.isPrerendering)) return true;
  // The build renders a route with parameters only for the values of `generateStaticParams`.
  if (ROUTE_PARAMETER.test(render.page ?? render.pagePath ?? "")) return true;
  const seconds = unit?.revalidate ??
    ("pagePath" in render ? render.revalidate : await observeRevalidate());
  return typeof seconds === "number" && seconds > 0 && seconds < NO_TIME;
}

/**
 * From 15.0 to 16.4 the route's `revalidate` is in a storage that only Next.js can reach. Its `fetch` passes the value to
 * the render's cache, so a request that needs no network is made in a render whose cache only notes it.
 */
async function observeRevalidate(): Promise<unknown> {
  let seconds: unknown;
  const ignore = (): void => {};
  const incrementalCache = {
    generateCacheKey: () => "holdfast",
    lock: () => ignore,
    get: (_key: string, { revalidate }: { revalidate: unknown }) => void (seconds = revalidate),
    set: ignore,
  };
  const render = { isBuildTimePrerendering: true, isPrerendering: true, incrementalCache };
  await renderStorage()?.run(render, () => fetch("data:,")).catch(ignore);
  return seconds;
}
