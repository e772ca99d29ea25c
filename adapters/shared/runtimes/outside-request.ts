/**
 * Leaves the asynchronous context of a request: the render of Next.js, React's cache, the active span, and the
 * application's own values of `AsyncLocalStorage`.
 *
 * No runtime has a function for that. The usual substitute is the context in which a module was loaded, but Next.js
 * loads modules while it renders. So that context is emptied first, as far as the runtime allows.
 *
 * @module
 */

import type { AsyncLocal, InContext } from "../../../src/ports/runtime.ts";
import { asyncLocalClass, builtinModule } from "./async-local.ts";
import { outsideRender, renderStorage } from "./next-render.ts";
import { vercelContext } from "./serverless.ts";

interface AsyncHooks {
  readonly AsyncResource: new (type: string) => {
    readonly runInAsyncScope: InContext;
    [copied: symbol]: unknown;
  };
}

const inSameContext: InContext = (work) => work();

/**
 * On Node, a context with no value but `kept`. A new `AsyncResource` holds a copy of the context as a map under a
 * symbol. Without that the context stays as it is.
 */
function contextWithOnly(kept: object | undefined): InContext {
  const Resource = builtinModule<AsyncHooks>("node:async_hooks")?.AsyncResource;
  if (Resource === undefined) return inSameContext;
  const resource = new Resource("holdfast");
  let storageOfKept: AsyncLocal<unknown> | undefined;
  for (const key of Object.getOwnPropertySymbols(resource)) {
    if (key.description !== "context_frame") continue;
    const frame = resource[key] as Partial<Map<AsyncLocal<unknown>, unknown>> | undefined;
    frame?.forEach?.((value, storage) => {
      if (kept !== undefined && value === kept) storageOfKept = storage;
    });
    resource[key] = undefined;
  }
  return (work) =>
    resource.runInAsyncScope(() => storageOfKept ? storageOfKept.run(kept, work) : work());
}

/** Whether a value of the context is a render of React's server, whose cache answers a repeated GET under Next.js. */
function isReactRender(value: unknown): boolean {
  return typeof value === "object" && value !== null && "abortableTasks" in value;
}

/**
 * `Runtime.outsideRender` where work outlives requests: on Node it also leaves React's render. React does not export its
 * storage, so that is found by its value, in an `AsyncResource` as above.
 */
export function outsideAnyRender<T>(work: () => T): T {
  const Resource = builtinModule<AsyncHooks>("node:async_hooks")?.AsyncResource;
  if (Resource === undefined || renderStorage() === undefined) return outsideRender(work);
  const resource = new Resource("holdfast");
  let run = (): T => outsideRender(work);
  for (const key of Object.getOwnPropertySymbols(resource)) {
    if (key.description !== "context_frame") continue;
    const frame = resource[key] as Partial<Map<AsyncLocal<unknown>, unknown>> | undefined;
    frame?.forEach?.((value, storage) => {
      const inner = run;
      if (isReactRender(value)) run = () => storage.run(undefined, inner);
    });
  }
  return resource.runInAsyncScope(run);
}

/** `Runtime.captureContext`. */
export function captureContext(): InContext {
  return asyncLocalClass()?.snapshot?.() ?? inSameContext;
}

function emptiedSnapshot(): InContext {
  return contextWithOnly(undefined)(() => outsideRender(captureContext));
}

/** Runs a function in the context that loaded this module, without the values that could be removed from it. */
export const inEmptyContext: InContext = /* @__PURE__ */ emptiedSnapshot();

/**
 * `Runtime.outsideRequest` where work outlives requests. Vercel's request context is never left: its `waitUntil` keeps
 * the instance running for the work, and the application's functions get their OIDC token from it.
 */
export function outsideRequest<T>(work: () => T): T {
  const request = vercelContext();
  const inContext = request === undefined ? inEmptyContext : contextWithOnly(request);
  const keepsRequest = request === undefined || inContext(vercelContext) !== undefined;
  return keepsRequest ? inContext(() => outsideRender(work)) : outsideRender(work);
}
