/**
 * Keeps a session for a result that is produced while it is read. A server reads a stream outside the asynchronous
 * context of the code that has returned it, where a query would lack the role and the settings, and miss the
 * session's writes.
 *
 * @module
 */

/** Runs `work` in the session. */
export type InSession = <T>(work: () => T) => T;

type Methods = Record<PropertyKey, ((...args: unknown[]) => unknown) | undefined>;

/**
 * Makes a stream, the body of a `Response`, an asynchronous iterator or an observable run in a session. What can be read
 * only once is changed in place. What can be read again may be shared by tenants, so the result is a copy.
 */
export function readIn<T>(run: InSession, value: T): T {
  if (typeof value !== "object" || value === null) return value;
  const has = (...names: PropertyKey[]): boolean =>
    names.every((name) => name in value && typeof (value as Methods)[name] === "function");
  const iterate = Symbol.asyncIterator;
  if (has("_read", "pipe")) return bind(run, value, ["_read", "_destroy"]);
  if (has("getReader")) {
    bind(run, value, ["pipeTo", "pipeThrough", "cancel"]);
    return bind(run, value, ["getReader", "values", iterate], READING);
  }
  if (has(iterate, "next")) return bind(run, value, READING);
  if (has(iterate) && value.constructor === Object) {
    return bind(run, { ...value }, [iterate], READING);
  }
  // RxJS's `Observable`. A `Subject` produces nothing by itself.
  if (has("subscribe", "lift") && !has("next")) {
    return bind(run, Object.create(value) as T, ["subscribe"]);
  }
  // NestJS's `StreamableFile`.
  if (has("getStream", "getHeaders")) readIn(run, (value as Methods)["getStream"]?.());
  if ("bodyUsed" in value && "body" in value) readIn(run, value.body);
  return value;
}

/** The methods of an iterator and of a stream's reader. */
const READING = ["next", "return", "throw", "read", "cancel"];

/** Makes the methods `names` run in the session, and also the methods `ofResult` of what they return. */
function bind<T>(run: InSession, target: T, names: PropertyKey[], ofResult?: string[]): T {
  for (const name of names) {
    const method = (target as Methods)[name];
    if (typeof method !== "function") continue;
    const value = (...args: unknown[]): unknown => {
      const result = run(() => method.apply(target, args));
      return ofResult ? bind(run, result, ofResult) : result;
    };
    Reflect.defineProperty(target as object, name, { value, configurable: true, writable: true });
  }
  return target;
}
