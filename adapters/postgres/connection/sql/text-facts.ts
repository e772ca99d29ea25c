/**
 * What the driver reads from a statement's text, once for each text.
 *
 * @module
 */

import { MAX_CACHED_TEXT, TextCache } from "../../../../src/model/text-cache.ts";
import { columnValues } from "./column-values.ts";
import { type Argument, type Change, changesOf, changesToParsing } from "./session-changes.ts";
import { hasTimeLiteral } from "./time-literals.ts";
import { tokenize } from "./tokens.ts";

/** What a statement sets of the way in which dates are written: `DateStyle`, perhaps that, or `TimeZone`. */
export type OutputChange = "style" | "perhaps" | "zone" | undefined;

const NONE: readonly Argument[] = [];

/** What a text says. Most texts with literals run once, so the last two are read when they are needed. */
export class TextFacts {
  /** What it does to the way in which later statements are parsed. */
  readonly changes: readonly Change[];
  /** The server would run such a COPY to its end and commit, without the driver being able to hand out its rows. */
  readonly copiesToClient: boolean;
  readonly #text: string;
  /** The names of the settings that it changes. A rollback to a savepoint may change any. */
  readonly #settings: readonly Argument[];
  #hasTimeLiteral: boolean | undefined;
  #columnValues: ReadonlySet<number> | undefined;

  constructor(text: string) {
    this.#text = text;
    const all = changesOf(text);
    this.changes = changesToParsing(all, text);
    this.#settings = all.length === 0
      ? NONE
      : all.flatMap((change) =>
        change.kind === "set" ? [change.name] : change.kind === "rollback to" ? [undefined] : []
      );
    this.copiesToClient = /stdout/i.test(text) && /(?:^|; )copy [^;]* to stdout\b/.test(
      tokenize(text).map((token) => token.kind === "plain" ? token.text : "?").join(" "),
    );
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

  /** Its meaning is fixed when it is parsed: it must not be prepared. */
  get hasTimeLiteral(): boolean {
    return this.#hasTimeLiteral ??= hasTimeLiteral(this.#text);
  }

  get columnValues(): ReadonlySet<number> {
    return this.#columnValues ??= columnValues(this.#text);
  }
}

/** Results of pure functions, which all connections share. Few are needed: a description keeps its own. */
const known = /* @__PURE__ */ new TextCache<TextFacts>(MAX_CACHED_TEXT);

/** The facts of a text. */
export function factsOf(text: string): TextFacts {
  let facts = known.get(text);
  if (facts === undefined) known.set(text, facts = new TextFacts(text));
  return facts;
}
