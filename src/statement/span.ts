/**
 * Spans of tokens: helpers to read tokens by their position.
 *
 * @module
 */

/** A part of the tokens, from `from` up to but without `to`. */
export interface Span {
  readonly tokens: readonly Token[];
  readonly from: number;
  readonly to: number;
}

/** Whether the token is this keyword. A quoted name never is. */
export function isWord(token: Token | undefined, text: string): boolean {
  return token?.kind === "word" && token.text === text;
}

/** Whether the token is this punctuation mark. */
export function isMark(token: Token | undefined, text: string): boolean {
  return token?.kind === "punctuation" && token.text === text;
}

/** Whether the token may be a name. Unreserved keywords are names too. */
export function isName(token: Token | undefined): boolean {
  return token !== undefined &&
    (token.kind === "word" || token.kind === "quoted" || token.kind === "encoded");
}

/** The keyword at a position of the span; empty: there is none. */
export function wordAt(span: Span, at: number): string {
  const token = at < span.to ? span.tokens[at] : undefined;
  return token?.kind === "word" ? token.text : "";
}

/** A token's text; `'` for any string and `"` for any quoted name, so that neither passes for a keyword. */
export function wordOf({ kind, text }: Token): string {
  return kind === "string" ? "'" : kind === "quoted" || kind === "encoded" ? '"' : text;
}

/** `wordOf` for each token. */
export function wordsOf(tokens: readonly Token[]): string[] {
  return tokens.map(wordOf);
}

/** The position after the parenthesis that closes the one at `open`, or the span's end. */
export function afterParenthesis(span: Span, open: number): number {
  let depth = 0;
  for (let at = open; at < span.to; at++) {
    if (isMark(span.tokens[at], "(")) depth++;
    else if (isMark(span.tokens[at], ")") && --depth === 0) return at + 1;
  }
  return span.to;
}

/** The kind of a token. */
export type TokenKind =
  /** An unquoted name or keyword. Its text is in lower case. */
  | "word"
  /** A quoted name. Its text is the part between the quotes. */
  | "quoted"
  /** `U&"…"`: a name with escapes. They are not decoded, and its text is empty. */
  | "encoded"
  /** Any string literal. Its text is empty. */
  | "string"
  | "number"
  /** `$1` */
  | "param"
  /** MySQL's `@user` and `@@system` variables. */
  | "variable"
  | "operator"
  | "punctuation"
  /** The opening of MySQL's `/*! … *\/`, a comment that the server runs. */
  | "executable";

/** One token. */
export interface Token {
  readonly kind: TokenKind;
  readonly text: string;
  /** The token's position in the text, in UTF-16 units. */
  readonly start: number;
  readonly end: number;
}
