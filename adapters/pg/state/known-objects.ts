/**
 * Searches SQL text for the names of database objects that may leave session state.
 *
 * @module
 */

import { effectOf } from "../../../src/statement/functions/effects.ts";
import { isKnown } from "../../../src/statement/functions/known-functions.ts";
import type { CatalogRow } from "./catalog-query.ts";
import type { StateEffects } from "../../../src/statement/session/code.ts";

/**
 * Patterns that match the names of objects that leave session state. Read-only statements are tested against `read`,
 * and all other statements against `write`.
 */
interface NamePatterns {
  readonly read: RegExp | undefined;
  readonly write: RegExp | undefined;
}

/** The objects from one result of the catalog query. Names match in any schema, because the search path is unknown. */
export class KnownObjects {
  readonly isLoaded: boolean;
  readonly version: string;
  readonly #functions: ReadonlySet<string>;
  readonly #sets: NamePatterns;
  readonly #holds: NamePatterns;

  /** `result` is `undefined` until the catalog query has succeeded. */
  constructor(result: readonly CatalogRow[] | undefined) {
    const rows = result ?? [];
    this.isLoaded = result !== undefined;
    this.version = rows.find(([kind]) => kind === "version")?.[1] ?? "";
    this.#functions = new Set(
      rows.filter(([kind]) => kind === "function").map(([, name]) => name.toLowerCase()),
    );
    this.#sets = namesOf(rows.filter(maySet));
    this.#holds = namesOf(rows.filter(([, , state]) => state === "holds"));
  }

  effectsOf(text: string, isRead: boolean): StateEffects {
    const use = isRead ? "read" : "write";
    return {
      sets: this.#sets[use]?.test(text) === true,
      holds: this.#holds[use]?.test(text) === true,
    };
  }

  /** Whether one of a statement's `calls` is neither built in nor in the catalog. */
  lacks(name: string): boolean {
    return !this.#functions.has(name.toLowerCase()) && effectOf(name, "postgres") === undefined;
  }
}

/**
 * Whether an object may change a setting. True for an unknown volatile C function, whose source cannot be inspected.
 */
function maySet([, name, state]: CatalogRow): boolean {
  return state === "sets" || state === "compiled" && !isKnown(name, undefined, "postgres");
}

function namesOf(rows: readonly CatalogRow[]): NamePatterns {
  return { read: patternOf(rows.filter(([kind]) => kind !== "write")), write: patternOf(rows) };
}

function patternOf(rows: readonly CatalogRow[]): RegExp | undefined {
  if (rows.length === 0) return undefined;
  return new RegExp(rows.map(mentionOf).join("|"), "i");
}

function mentionOf([kind, name]: CatalogRow): string {
  if (kind === "operator") return name.replace(/./g, "\\$&");
  // Each special character of the name becomes a wildcard for one or two characters, because SQL doubles a quote inside
  // a quoted identifier.
  const word = String.raw`(?<!\w)${name.replace(/[^\w\u0080-\uffff]/g, ".{1,2}")}`;
  return word + (kind === "function" ? String.raw`"?\s*\(` : String.raw`(?!\w)`);
}
