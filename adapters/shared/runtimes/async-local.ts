/**
 * `AsyncLocalStorage`, if the runtime has it. There is no static import, which would fail without Node's modules.
 *
 * @module
 */

import type { AsyncLocal } from "../../../src/ports/runtime.ts";

/** The part of `AsyncLocalStorage` that holdfast uses. */
export interface AsyncLocalClass {
  new <T>(): AsyncLocal<T>;
  snapshot?(): <R>(work: () => R) => R;
}

interface AsyncLocalGlobals {
  readonly process?: { getBuiltinModule?(name: string): unknown };
  readonly AsyncLocalStorage?: AsyncLocalClass;
  readonly Bun?: { readonly version: string };
}

/** Loads a built-in module, or returns `undefined` if the runtime lacks it. */
export function builtinModule<Module>(name: string): Partial<Module> | undefined {
  try {
    return (globalThis as AsyncLocalGlobals).process?.getBuiltinModule?.(name) as Partial<Module>;
  } catch {
    // In the edge runtime of Next.js, every function of `process` throws.
    return undefined;
  }
}

/** Returns `AsyncLocalStorage` from `node:async_hooks`, or from the global scope as in Vercel's edge runtime. */
export function asyncLocalClass(): AsyncLocalClass | undefined {
  return builtinModule<AsyncLocalGlobals>("node:async_hooks")?.AsyncLocalStorage ??
    (globalThis as AsyncLocalGlobals).AsyncLocalStorage;
}

export function asyncLocal<T>(): AsyncLocal<T> | undefined {
  const Storage = asyncLocalClass();
  return Storage && new Storage<T>();
}

/**
 * Bun 1.3.6 and the later releases of 1.3 call `then` without the context, if an async function returns a thenable after
 * an `await` (Bun's issue 34266). 1.3.5 and 1.4.0 do not. The version decides, because a probe has to be awaited.
 */
export function asyncLocalFault(): string | undefined {
  const version = (globalThis as AsyncLocalGlobals).Bun?.version;
  if (version === undefined || !/^1\.3\.(?:[6-9]|\d\d)/.test(version)) return undefined;
  return `Bun ${version} loses the session of an ORM's query that an async function returns. Install Bun 1.4 or later`;
}
