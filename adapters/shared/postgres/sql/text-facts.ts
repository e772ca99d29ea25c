/**
 * The properties that the driver derives from a statement's text, cached per text.
 *
 * @module
 */

import { MAX_USUAL_TEXT, TextCache } from "../../../../src/model/text-cache.ts";
import { copyDirections } from "../../../../src/statement/intent/copy.ts";
import { changesOf } from "../../../../src/statement/session/analyse.ts";
import type { Argument, SessionChange } from "../../../../src/statement/session/session-use.ts";
import { listItems } from "../../../../src/statement/list-items.ts";
import { columnValues } from "./column-values.ts";
import { type ParameterPlace, parameterPlaces } from "./parameter-places.ts";
import { bySetting, changesToParsing } from "./tracked-settings.ts";
import { planBytes } from "./plan-size.ts";
import { isPreparable } from "./preparable.ts";

/** How a statement changes date output. `style`: sets `DateStyle`. `perhaps`: may set it. `zone`: sets `TimeZone`. */
export type OutputChange = "style" | "perhaps" | "zone" | undefined;

const NONE: readonly Argument[] = [];

/** The properties of one SQL text. The getters are lazy, because most texts with literals run only once. */
export class TextFacts {
  /** The changes that affect how later statements are parsed or planned. */
  readonly changes: readonly SessionChange[];
  /**
   * Whether the text has a `COPY … TO STDOUT`. Outside `copyTo()` it would run and commit, and its output would be
   * lost.
   */
  readonly copiesToClient: boolean;
  readonly #text: string;
  /**
   * The settings that the text changes. Each entry is a name, the index of a parameter that holds the name, or
   * `undefined` if any setting may change, as in a rollback to a savepoint.
   */
  readonly #settings: readonly Argument[];
  #isPreparable: boolean | undefined;
  #planBytes: number | undefined;
  #listItems: ReadonlyMap<number, number> | undefined;
  #columnValues: ReadonlySet<number> | undefined;
  #places: readonly ParameterPlace[] | undefined;

  constructor(text: string) {
    this.#text = text;
    const found = changesOf(text);
    const all = found.every((one) => bySetting(one) === one) ? found : found.flatMap(bySetting);
    this.changes = changesToParsing(all, text);
    this.#settings = all.length === 0
      ? NONE
      : all.filter(({ kind }) => kind === "set" || kind === "rollback to").map((change) =>
        change.kind === "set" ? change.name : undefined
      );
    this.copiesToClient = /stdout/i.test(text) && copyDirections(text).includes("to stdout");
  }

  outputChange(params: readonly unknown[]): OutputChange {
    if (this.#settings.length === 0) return undefined;
    const names = this.#settings.map((argument) => {
      const name = typeof argument === "number" ? params[argument] : argument;
      return typeof name === "string" ? name.toLowerCase() : undefined;
    });
    if (names.includes("datestyle")) return "style";
    return names.includes("timezone") ? "zone" : names.includes(undefined) ? "perhaps" : undefined;
  }

  get isPreparable(): boolean {
    return this.#isPreparable ??= isPreparable(this.#text);
  }

  get planBytes(): number {
    return this.#planBytes ??= planBytes(this.#text);
  }

  get listItems(): ReadonlyMap<number, number> {
    return this.#listItems ??= listItems(this.#text);
  }

  get columnValues(): ReadonlySet<number> {
    return this.#columnValues ??= columnValues(this.#text);
  }

  get places(): readonly ParameterPlace[] {
    return this.#places ??= parameterPlaces(this.#text);
  }
}

/** Shared by all connections. This cache can be small, because cached statements keep their own `TextFacts`. */
const known = /* @__PURE__ */ new TextCache<TextFacts>(MAX_USUAL_TEXT);

export function factsOf(text: string): TextFacts {
  let facts = known.get(text);
  if (!facts) {
    facts = new TextFacts(text);
    known.set(text, facts);
  }
  return facts;
}
