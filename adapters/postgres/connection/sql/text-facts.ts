/**
 * What the driver reads from a statement's text, once for each text.
 *
 * @module
 */

import { columnValues } from "./column-values.ts";
import { type Change, changesOf } from "./session-changes.ts";
import { hasTimeLiteral } from "./time-literals.ts";
import { tokenize } from "./tokens.ts";

/** Longer texts are mostly made for one call, and nothing of them is remembered. */
export const LONGEST_TEXT = 32_768;
/** Most characters in the texts that are remembered; then all are forgotten. */
const MAX_LENGTH = 1_048_576;

const SETS_OUTPUT =
  /(?:(?:^|;)\s{0,64}(?:re)?set\s+(?:local\s+|session\s+)?|set_config\s*\(\s*')(?:(datestyle|all)|time\s*zone)\b/i;

/** What a text says. Most texts with literals run once, so the last two are read when they are needed. */
export class TextFacts {
  readonly changes: readonly Change[];
  /** It may set `DateStyle`, or `TimeZone`. */
  readonly changesOutput: "style" | "zone" | undefined;
  /** The server would run such a COPY to its end and commit, without the driver being able to hand out its rows. */
  readonly copiesToClient: boolean;
  readonly #text: string;
  #hasTimeLiteral: boolean | undefined;
  #columnValues: ReadonlySet<number> | undefined;

  constructor(text: string) {
    this.#text = text;
    this.changes = changesOf(text);
    const sets = SETS_OUTPUT.exec(text);
    this.changesOutput = sets === null ? undefined : sets[1] === undefined ? "zone" : "style";
    this.copiesToClient = /stdout/i.test(text) && /(?:^|; )copy [^;]* to stdout\b/.test(
      tokenize(text).map((token) => token.kind === "plain" ? token.text : "?").join(" "),
    );
  }

  /** Its meaning is fixed when it is parsed: it must not be prepared. */
  get hasTimeLiteral(): boolean {
    return this.#hasTimeLiteral ??= hasTimeLiteral(this.#text);
  }

  get columnValues(): ReadonlySet<number> {
    return this.#columnValues ??= columnValues(this.#text);
  }
}

/** Results of pure functions, which all connections share. */
const known = new Map<string, TextFacts>();
let length = 0;

/** The facts of a text. */
export function factsOf(text: string): TextFacts {
  const facts = known.get(text) ?? new TextFacts(text);
  if (text.length > LONGEST_TEXT || known.has(text)) return facts;
  if ((length += text.length) > MAX_LENGTH) {
    known.clear();
    length = text.length;
  }
  known.set(text, facts);
  return facts;
}
