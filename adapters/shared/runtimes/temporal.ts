/**
 * Makes Temporal's values, which not every runtime has.
 *
 * @module
 */

type Classes = Readonly<Record<string, { from(text: string): unknown }>>;

/** A value of a class such as `Instant`. `undefined` without Temporal, which a polyfill may still install. */
export function temporalOf(name: string, text: string): unknown {
  return (Reflect.get(globalThis, "Temporal") as unknown as Classes | undefined)?.[name]?.from(
    text,
  );
}
