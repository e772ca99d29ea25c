/**
 * Validation of options, for the core and all adapters: collects every problem, so that one error reports them all.
 *
 * @module
 */

import { capture } from "../model/error.ts";
import { OptionError, type OptionProblem } from "../errors.ts";

export { describeProblem } from "../model/describe-problem.ts";

/** What an option may be. An empty rule allows everything. */
export interface Rule {
  /** Its `typeof`, or several with spaces between them. `null` has none. */
  readonly type?: string;
  readonly words?: readonly string[];
  /** The lowest and the highest number. Counts are whole numbers. */
  readonly range?: readonly [number, number];
  readonly unit?: keyof typeof UNITS;
  /** For a text, which must not be empty. */
  readonly maxLength?: number;
  readonly test?: (value: unknown) => boolean;
  /** What an error asks for. Only a `test` needs it. */
  readonly allowed?: string;
  readonly isRequired?: boolean;
  readonly default?: unknown;
}

/** A rule for each option of a group. A string is its `type`. */
export type Rules<T = Record<string, unknown>> = Readonly<Record<keyof T, Rule | string>>;

const UNITS = { ms: "milliseconds", ratio: "a ratio", factor: "a number", count: "a whole number" };

/** The `value` of the problem of an unknown key. */
export const UNKNOWN_OPTION = "an unknown option";

/** Reads options and collects their problems. */
export class Inspector {
  readonly problems: OptionProblem[] = [];
  /** How many of them are about a value that may come from a request. */
  #inputs = 0;
  readonly #describe: (value: unknown) => string;

  /** @param describe `hideTexts` or `kindOf` where one of the options is a secret, which may be given in the place of another */
  constructor(describe: (value: unknown) => string = show) {
    this.#describe = describe;
  }

  /** Adds a problem. `value` is shown without anything that may be secret. */
  refuse(path: string, value: unknown, allowed: string): void {
    this.add(path, this.#describe(value), allowed);
  }

  /** Adds a problem whose value is described already. */
  add(path: string, value: string, allowed: string): void {
    this.problems.push({ path, value, allowed });
  }

  /** As `add`, for a value that may come from a request. If all problems are such, the error has `invalidInput`. */
  addInput(path: string, value: string, allowed: string): void {
    this.#inputs++;
    this.add(path, value, allowed);
  }

  /** The value as a plain object. If it is none, adds a problem and returns an empty object. */
  record(path: string, value: unknown): Readonly<Record<string, unknown>> {
    if (value === undefined) return {};
    if (typeof value !== "object" || value === null || Array.isArray(value)) {
      this.refuse(path, value, "an object");
    } else if ("then" in value && typeof value.then === "function") {
      // These have no keys of their own, and would pass for no options.
      this.add(path, "a promise", "an object. Is an await missing?");
    } else if (Symbol.iterator in value || "searchParams" in value) {
      this.add(path, "a collection or a URL", "a plain object");
    } else return value as Record<string, unknown>;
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
      this.add(at(path, key), UNKNOWN_OPTION, `one of ${known.join(", ")}`);
    }
  }

  /** Whether the value fits the rule. Adds a problem if not. */
  check(path: string, value: unknown, rule: Rule): boolean {
    if (fits(value, rule)) return true;
    let shown = this.#describe(value);
    if (this.#describe === kindOf) {
      // The type alone would not say what is wrong.
      if (typeof value === "number" && rule.range) shown = String(value);
      if (typeof value === "string" && rule.maxLength) shown = `${value.length} characters`;
    }
    this.add(path, shown, allowedBy(rule));
    return false;
  }

  /** Reads a group of options. One that is absent or invalid has its default, or is left out. */
  group<T = Record<string, unknown>>(path: string, value: unknown, rules: Rules): T {
    const given = this.record(path, value);
    const keys = Object.keys(rules);
    this.onlyKnown(path, given, keys);
    const read: Record<string, unknown> = {};
    for (const key of keys) {
      const one = given[key];
      const entry = rules[key] ?? {};
      const rule: Rule = typeof entry === "string" ? { type: entry } : entry;
      const isChecked = one !== undefined || rule.isRequired === true;
      if (isChecked && this.check(path === "" ? key : `${path}.${key}`, one, rule)) read[key] = one;
      else if ("default" in rule) read[key] = rule.default;
    }
    return read as T; // the rules describe `T`
  }

  /** One of the allowed words; `undefined`, with a problem added, for any other value. */
  word<T extends string>(path: string, value: unknown, words: readonly T[]): T | undefined {
    return this.check(path, value, { words }) ? value as T : undefined;
  }

  /** Throws an `OptionError` with all problems, if there is any. */
  finish(): void {
    const { problems } = this;
    if (problems.length === 0) return;
    throw capture(new OptionError(problems, { invalidInput: this.#inputs === problems.length }));
  }
}

/** Throws if a function that takes no options was given some. `allowed` says where they belong. */
export function refuseOptions(given: unknown, allowed: string): void {
  // `map` and `forEach` pass an index.
  if (Object(given) !== given) return;
  throw capture(new OptionError([{ path: "options", value: kindOf(given), allowed }]));
}

/** The options in a form that can be spread without losing those of their class, such as a getter for the role. */
export function withInherited<T extends object>(options: T, keys: readonly string[]): T {
  if (Object.getPrototypeOf(options) === Object.prototype) return options;
  const copy = { ...options };
  for (const key of keys) if (key in options) Reflect.set(copy, key, Reflect.get(options, key));
  return copy;
}

/** Whether the rule allows the value. */
export function fits(value: unknown, { type, words, range, unit, maxLength, test }: Rule): boolean {
  if (test?.(value) === false) return false;
  if (type !== undefined) return value !== null && type.includes(typeof value);
  if (words !== undefined) return words.includes(value as string);
  if (maxLength !== undefined) {
    return typeof value === "string" && value !== "" && value.length <= maxLength;
  }
  return range === undefined ||
    typeof value === "number" && value >= range[0] && value <= range[1] &&
      (unit !== "count" || Number.isInteger(value));
}

/** The values that a rule allows, for error messages. */
export function allowedBy(
  { allowed, type, words, range, unit = "factor", maxLength }: Rule,
): string {
  if (allowed !== undefined) return allowed;
  if (words !== undefined) return `one of ${words.join(", ")}`;
  if (range !== undefined) return `${UNITS[unit]} from ${range.join(" to ")}`;
  if (type === undefined) return `a string of 1 to ${maxLength} characters`;
  return type === "boolean" ? "true or false" : type.split(" ").map(withArticle).join(" or ");
}

/** The rule for a required object that has the member, such as a binding. */
export function objectWith(member: string, allowed: string): Rule {
  return { type: "object", test: (value) => member in Object(value), allowed, isRequired: true };
}

/** Describes a value by its type only. */
export function kindOf(value: unknown): string {
  return value === null || value === undefined ? String(value) : withArticle(typeof value);
}

function withArticle(type: string): string {
  return type === "object" ? "an object" : `a ${type}`;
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
  if (typeof value === "string") {
    if (value === "") return "an empty string";
    return value.length <= 40 && !/[:@/\\]/.test(value) ? `"${value}"` : "a string (not shown)";
  }
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  if (typeof value === "bigint") return `${value}n`;
  return Array.isArray(value) ? `a list of ${value.length}` : kindOf(value);
}

/** As `show`, but no text is quoted. */
export function hideTexts(value: unknown): string {
  return typeof value === "string" && value !== "" ? "a string (not shown)" : show(value);
}
