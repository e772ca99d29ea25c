/**
 * Waiting for an application's promise marks it as handled for good. Where holdfast stops waiting, its later error would
 * reach nobody.
 *
 * @module
 */

/**
 * Makes the promise's error an unhandled rejection, unless the application awaits or handles the promise from now on.
 * `await` and `then` both read its `constructor` (ECMAScript: PromiseResolve, SpeciesConstructor), and nothing else shows
 * them. The getter is on a prototype, because one on a promise turns off V8's fast path for all promises.
 */
export function reportIfUnhandled(promise: Promise<unknown>): void {
  const { constructor } = promise;
  let isHandled = false;
  void promise.catch((error: unknown) => {
    if (!isHandled) throw error;
  });
  const get = (): unknown => {
    isHandled = true;
    return constructor;
  };
  const prototype = Object.create(Reflect.getPrototypeOf(promise), {
    constructor: { get },
  }) as object;
  Reflect.setPrototypeOf(promise, prototype);
}
