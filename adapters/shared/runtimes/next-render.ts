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
}

type Storage = Pick<AsyncLocal<unknown>, "run" | "getStore">;

interface NextFetch {
  __nextGetStaticStore?(): AsyncLocal<Render>;
}

/** Next.js 16.5 also keeps its storages under global symbols with such names (its `async-local-storage.ts`). */
const STORAGE_NAME = /^@next\/[\w-]+-storage@/;

/** The storage of the current render, which Next.js puts on its `fetch`. */
export function renderStorage(): AsyncLocal<Render> | undefined {
  return (globalThis.fetch as NextFetch | undefined)?.__nextGetStaticStore?.();
}

function storagesOfNext(): readonly (Storage | undefined)[] {
  const named = Object.getOwnPropertySymbols(globalThis)
    .filter(({ description = "" }) => STORAGE_NAME.test(description));
  return [renderStorage(), ...named.map((name) => Reflect.get(globalThis, name) as Storage)];
}

/** Runs `work` where Next.js sees no render. Every other value of the asynchronous context stays. */
export function outsideRender<T>(work: () => T): T {
  let run = work;
  for (const storage of storagesOfNext()) {
    if (storage?.getStore?.() === undefined) continue;
    const inner = run;
    // Not `exit()`: on older releases of Node, a `run()` inside it brings the value back.
    run = () => storage.run(undefined, inner);
  }
  return run();
}
