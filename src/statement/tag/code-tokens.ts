/**
 * The tokens of a text in which a dollar-quoted string may be code, as the body of a function or of a DO block is.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import { tokenize } from "../lexer.ts";
import type { Token } from "../span.ts";

/** A dollar-quoted string that contains one of the positions is replaced by its two tags and the tokens between them. */
export function codeTokens(
  text: string,
  dialect: Dialect,
  positions: readonly number[],
): readonly Token[] {
  const standard = tokenize(text, dialect);
  // With `standard_conforming_strings` off, `\'` ends no string.
  const { tokens } = standard.complete ? standard : tokenize(text, dialect, undefined, "escaped");
  if (tokens.every((token) => tagLength(text, token) === 0)) return tokens;
  return tokens.flatMap((token) => {
    const length = tagLength(text, token);
    if (length === 0) return token;
    const from = token.start + length, to = token.end - length;
    const inside = positions.filter((at) => at >= from && at <= to).map((at) => at - from);
    if (inside.length === 0) return token;
    const body = codeTokens(text.slice(from, to), dialect, inside)
      .map((one) => ({ ...one, start: from + one.start, end: from + one.end }));
    return [{ ...token, end: from }, ...body, { ...token, start: to }];
  });
}

/** The length of the `$tag$` with which a token begins and ends; 0: it is no dollar-quoted string. */
export function tagLength(text: string, { kind, start }: Token): number {
  return kind === "string" && text[start] === "$" ? text.indexOf("$", start + 1) + 1 - start : 0;
}
