/**
 * Validation of options: collects every problem, so that one error reports them all.
 *
 * @module
 */

import { capture } from "../async/caller-stack.ts";
import { OptionError, type OptionProblem } from "../errors.ts";
import { NUMBERS, type OptionPath } from "./generated/numbers.ts";
import { allowedBy } from "./row.ts";

/** Reads options and collects their problems. */
export class Inspector {
  readonly problems: OptionProblem[] = [];

  /** Adds a problem. `value` is shown without anything that may be secret. */
  refuse(path: string, value: unknown, allowed: string): void {
    this.problems.push({ path, value: show(value), allowed });
  }

  /** The value as a plain object. If it is none, adds a problem and returns an empty object. */
  record(path: string, value: unknown): Readonly<Record<string, unknown>> {
    if (value === undefined) return {};
    if (typeof value === "object" && value !== null && !Array.isArray(value)) {
      return value as Record<string, unknown>;
    }
    this.refuse(path, value, "an object");
    return {};
  }

  /** Adds a problem for every unknown key, which is most often a typing error. */
  onlyKnown(
    path: string,
    value: Readonly<Record<string, unknown>>,
    known: readonly string[],
  ): void {
    for (const key of Object.keys(value)) {
      if (known.includes(key)) continue;
      // The value of an unknown option may be anything, a password too.
      this.problems.push({
        path: at(path, key),
        value: "an unknown option",
        allowed: `one of ${known.join(", ")}`,
      });
    }
  }

  /** A numeric option of the table. Returns the default if the value is absent or invalid. */
  number(row: OptionPath, value: unknown, path: string = row): number | undefined {
    const { default: fallback, range, unit } = NUMBERS[row];
    if (value === undefined) return fallback;
    const whole = unit === "count";
    if (
      typeof value === "number" && value >= range[0] && value <= range[1] &&
      (!whole || Number.isInteger(value))
    ) return value;
    this.refuse(path, value, allowedBy(NUMBERS[row]));
    return fallback;
  }

  /** The numeric options of a group. `keys`: all its options, also those that are not numeric. */
  group(
    prefix: string,
    value: unknown,
    keys: readonly string[],
  ): Readonly<Record<string, number | undefined>> {
    const given = this.record(prefix, value);
    this.onlyKnown(prefix, given, keys);
    return Object.fromEntries(
      keys.filter((key) => `${prefix}.${key}` in NUMBERS).map((
        key,
      ) => [key, this.number(`${prefix}.${key}` as OptionPath, given[key])]),
    );
  }

  /** One of the allowed words; `undefined`, with a problem added, for any other value. */
  word<T extends string>(path: string, value: unknown, words: readonly T[]): T | undefined {
    const found = words.find((word) => word === value);
    if (found === undefined) this.refuse(path, value, `one of ${words.join(", ")}`);
    return found;
  }

  /** Throws an `OptionError` with all problems, if there is any. */
  finish(): void {
    if (this.problems.length > 0) throw capture(new OptionError(this.problems));
  }
}

/** The path of a key. A key that is no name is not shown, because it may be a URL. */
export function at(path: string, key: string): string {
  const name = /^[\w$-]{1,40}$/.test(key) ? key : "(a key that is not shown)";
  return path === "" ? name : `${path}.${name}`;
}

/**
 * A value as text for an error message. Long texts, and texts that look like a URL or an address, are not
 * shown: they may hold a password.
 */
export function show(value: unknown): string {
  switch (typeof value) {
    case "string":
      if (value === "") return "an empty text";
      return value.length <= 40 && !/[:@/\\]/.test(value) ? `"${value}"` : "a text (not shown)";
    case "number":
    case "boolean":
    case "undefined":
      return String(value);
    case "bigint":
      return `${value}n`;
    case "function":
      return "a function";
    case "symbol":
      return "a symbol";
    case "object":
      if (value === null) return "null";
      return Array.isArray(value) ? `a list of ${value.length}` : "an object";
  }
}

/** Refuses a limit that is lower than the first value. */
export function refuseReversed(
  inspector: Inspector,
  path: string,
  group: Readonly<Record<string, number | undefined>>,
  [first, longest]: readonly [string, string],
): void {
  const { [first]: firstMs = 0, [longest]: longestMs = 0 } = group;
  if (longestMs >= firstMs) return;
  inspector.refuse(`${path}.${longest}`, longestMs, `at least ${first} (${firstMs})`);
}
