/**
 * A connector's options that shape the values of results and parameters. A row has to be the same from every server,
 * so the client compares them.
 *
 * @module
 */

/** @internal One option, in a normal form. */
export interface ValueOption {
  /** The way in which it is written. Options of one form are compared by `value`, and others by `effect`. */
  readonly form: string;
  readonly value?: unknown;
  readonly effect?: unknown;
}

/** @internal The options by name. One that is absent is unknown, and is not compared. */
export type ValueOptionsByName = Readonly<Record<string, ValueOption>>;

/** An option that has a single form. `undefined` is the default. */
export function valueOption(value: unknown): ValueOption {
  return { form: value === undefined ? "default" : "value", value, effect: value };
}

/** Whether two connectors give the same values, as far as their options show it. */
export function haveSameEffect(a: ValueOption, b: ValueOption): boolean {
  return a.form === b.form ? isSameValue(a.value, b.value) : isSameValue(a.effect, b.effect);
}

/** Deeper than any option is written. It ends the comparison of objects that refer to themselves. */
const MAX_DEPTH = 6;

/** Compares objects by their members and functions by their source, because each server may have its own literal. */
export function isSameValue(a: unknown, b: unknown, depth: number = MAX_DEPTH): boolean {
  if (Object.is(a, b) || depth === 0) return true;
  if (typeof a === "function" && typeof b === "function") return String(a) === String(b);
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  return Object.keys({ ...a, ...b }).every((key) =>
    isSameValue(Reflect.get(a, key), Reflect.get(b, key), depth - 1)
  );
}
