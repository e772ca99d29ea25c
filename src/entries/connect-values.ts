/**
 * The options that shape values, which `connect()` takes once and gives to the connector of each target.
 *
 * @module
 */

import { OptionError, type OptionProblem } from "../errors.ts";
import { isSameValue } from "../ports/value-options.ts";

/** The value options that the caller has set, by name. */
export type Values = Readonly<Record<string, unknown>>;

/** An entry's value options. */
export interface ValueReader {
  readonly names: readonly string[];
  /** The problems of a connector that has only these options. */
  problemsOf(values: Values): readonly OptionProblem[];
}

/** Picks the valid value options from the second argument, and lists why others cannot be applied. */
export function readValues(
  reader: ValueReader | undefined,
  options: object,
  hasConnector: boolean,
): { readonly values: Values; readonly problems: readonly OptionProblem[] } {
  const names = reader?.names.filter((name) => Reflect.get(options, name) !== undefined) ?? [];
  if (reader === undefined || names.length === 0) return { values: {}, problems: [] };
  const values = Object.fromEntries(names.map((name) => [name, Reflect.get(options, name)]));
  const problems = hasConnector
    ? names.map((path) => ({
      path,
      value: "one",
      allowed: "no value with a connector. Pass URLs, or give the option to each connector",
    }))
    // The others are about the address, which is missing here.
    : reader.problemsOf(values).filter(({ path }) => names.includes(path.replace(/\..*/, "")));
  return { values: problems.length === 0 ? values : {}, problems };
}

/** A target's options with the value options. Throws if the target has another value for one of them. */
export function withValues<T>(own: T, values: Values, path: string): T {
  // The connector refuses a target of the wrong type.
  if (typeof own !== "object" || own === null || own instanceof Promise) return own;
  const problems = Object.keys(values).flatMap((name) => {
    const value: unknown = Reflect.get(own, name);
    if (value === undefined || isSameValue(value, values[name])) return [];
    const allowed = `no value, because connect(url, { ${name} }) sets it for all servers`;
    return [{ path: `${path}.${name}`, value: "a second value", allowed }];
  });
  if (problems.length > 0) throw new OptionError(problems);
  return { ...own, ...values };
}
