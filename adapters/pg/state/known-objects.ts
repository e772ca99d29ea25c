/**
 * What one answer of the catalog says about a statement: whether a name in it may leave session state.
 *
 * @module
 */

import { classify } from "../../../src/statement/classify.ts";
import { isKnown } from "../../../src/statement/functions/known-functions.ts";
import { statementTexts } from "../../../src/statement/statements.ts";
import type { CatalogRow } from "./catalog-query.ts";
import type { Leaves } from "./words.ts";

/** Finds the names that leave one kind of state: in a read, and in any other statement. */
interface Names {
  readonly read: RegExp | undefined;
  readonly write: RegExp | undefined;
}

/** Schemas are not compared: the search path is not known. */
export class KnownObjects {
  readonly isAnswer: boolean;
  readonly version: string;
  readonly #functions: readonly string[];
  readonly #sets: Names;
  readonly #holds: Names;

  /** `undefined`: the catalog has not answered yet. */
  constructor(answer: readonly CatalogRow[] | undefined) {
    const rows = answer ?? [];
    this.isAnswer = answer !== undefined;
    this.version = rows.find(([kind]) => kind === "version")?.[1] ?? "";
    this.#functions = rows.filter(([kind]) => kind === "function").map(([, name]) => name);
    this.#sets = namesOf(rows.filter(maySet));
    this.#holds = namesOf(rows.filter(([, , state]) => state === "holds"));
  }

  leavesOf(text: string, isRead: boolean): Leaves {
    const use = isRead ? "read" : "write";
    return {
      sets: this.#sets[use]?.test(text) === true,
      holds: this.#holds[use]?.test(text) === true,
    };
  }

  /** Whether the text calls a function that is neither built in nor in the catalog. */
  lacksFunctionOf(text: string): boolean {
    return statementTexts(text, "postgres").some((one) => {
      const query = one.replace(/^\s*call\b/i, "select").replace(/^\s*declare\b[^]*?\bfor\b/i, "");
      return classify(query, { readingFunctions: this.#functions }).callsUnknown === true;
    });
  }
}

/** The code of a compiled function cannot be read. */
function maySet([, name, state]: CatalogRow): boolean {
  return state === "sets" || state === "compiled" && !isKnown(name, undefined, "postgres");
}

function namesOf(rows: readonly CatalogRow[]): Names {
  return { read: patternOf(rows.filter(([kind]) => kind !== "write")), write: patternOf(rows) };
}

function patternOf(rows: readonly CatalogRow[]): RegExp | undefined {
  if (rows.length === 0) return undefined;
  return new RegExp(rows.map(mentionOf).join("|"), "i");
}

function mentionOf([kind, name]: CatalogRow): string {
  if (kind === "operator") return name.replace(/./g, "\\$&");
  // A quote in a quoted name is doubled.
  const word = String.raw`(?<!\w)${name.replace(/[^\w\u0080-\uffff]/g, ".{1,2}")}`;
  return word + (kind === "function" ? String.raw`"?\s*\(` : String.raw`(?!\w)`);
}
