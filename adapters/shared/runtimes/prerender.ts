/**
 * The time and random values for holdfast's own use, which do not stop Next.js from prerendering a page.
 *
 * Next.js wraps `Date`, `Math.random` and the random functions of `crypto` (its `node-environment-extensions/`). With
 * `cacheComponents`, a call before the page's first I/O fails the build, because the value could become part of a static
 * page. holdfast's values never do, so code on a call's path takes them from here.
 *
 * @module
 */

/** The runtime's `Date.now`, unless that was wrapped before this module was loaded. */
const OWN_NOW: unknown = /* @__PURE__ */ ownNow();

function ownNow(): unknown {
  return Date.now.name === "now" ? Date.now : undefined;
}

/** Whether both the clock and `crypto` are wrapped. A test that only replaces the clock wants its time to be used. */
export function mayPrerender(): boolean {
  // Reading a function's name is slow, and this runs for every statement.
  return Date.now !== OWN_NOW && Date.now.name !== "now" &&
    Object.hasOwn(crypto, "getRandomValues") &&
    "randomUUID" in cryptoPrototype();
}

/** Next.js puts its wrappers on the object `crypto`, and the prototype keeps the runtime's functions. */
function cryptoPrototype(): typeof crypto {
  return Object.getPrototypeOf(crypto) as typeof crypto;
}

/**
 * `Date.now()`. That is also the default of a file's `lastModified` (File API, "Constructor"). `performance` cannot serve
 * instead: its clock may stand still while an instance is suspended.
 */
export function epochMs(): number {
  return mayPrerender() ? new File([], "").lastModified : Date.now();
}

/** `crypto.randomUUID()`. */
export function randomUuid(): string {
  return (mayPrerender() ? cryptoPrototype() : crypto).randomUUID.call(crypto);
}

/** `crypto.getRandomValues()`. */
export function fillRandom(bytes: Uint8Array<ArrayBuffer>): void {
  (mayPrerender() ? cryptoPrototype() : crypto).getRandomValues.call(crypto, bytes);
}

/** `Math.random()`. The last 48 bits of a UUID are all random. */
export function randomRatio(): number {
  return mayPrerender() ? parseInt(randomUuid().slice(-12), 16) / 2 ** 48 : Math.random();
}
