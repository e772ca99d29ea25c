/**
 * A minimal SQL tokenizer (PostgreSQL manual, "Lexical Structure"). Adapters may not import the core's lexer.
 *
 * @module
 */

/** One token. Comments and white space produce no tokens. */
export interface Token {
  /** `escaped`: a string written as `E'…'` or `U&'…'`, whose escapes are not decoded. `quoted`: a name in quotes. */
  readonly kind: "plain" | "quoted" | "string" | "escaped";
  /** A lowercased word, a parameter, a punctuation character, or the content between quotes. */
  readonly text: string;
  /** The offset after a plain token. */
  readonly end?: number;
}

const NEXT =
  /\s+|--[^\n\r]*|\/\*|(?:e|u&)?'|"|\$(?:[a-z_\x80-\uffff][\w\x80-\uffff]*)?\$|\$\d+|[\w\x80-\uffff][\w$\x80-\uffff]*|[^]/iy;

/** The tokens of a text. A string that goes on after a line break, or after a doubled quote, is one token. */
export function tokenize(text: string): readonly Token[] {
  const tokens: Token[] = [];
  let hasBackslashes = false;
  for (let at = 0; at < text.length;) {
    NEXT.lastIndex = at;
    const found = NEXT.exec(text)?.[0] ?? " ";
    at += found.length;
    if (found === "/*") at = endOfComment(text, at);
    else if (/['"]$|^\$.*\$$/.test(found) && !found.startsWith("--")) {
      const quote = found.endsWith("'") ? "'" : found;
      const last = tokens.at(-1);
      const goesOn = found === "'" && (last?.kind === "string" || last?.kind === "escaped");
      if (!goesOn) hasBackslashes = /^e'/i.test(found);
      const end = endOfQuoted(text, at, quote, hasBackslashes);
      const inside = text.slice(at, end);
      at = end + quote.length;
      if (goesOn) tokens[tokens.length - 1] = { kind: last.kind, text: last.text + inside };
      else if (quote === '"') tokens.push({ kind: "quoted", text: inside });
      else tokens.push({ kind: found === quote ? "string" : "escaped", text: inside });
      // A doubled quote is an escaped quote.
      if (quote === "'" && text[at] === "'") tokens.push(withQuote(tokens.pop()));
    } else if (!/^(?:\s|--)/.test(found)) {
      tokens.push({ kind: "plain", text: found.toLowerCase(), end: at });
    }
  }
  return tokens;
}

function withQuote({ kind, text }: Token = { kind: "string", text: "" }): Token {
  return { kind, text: `${text}'` };
}

/** The index of the closing quote, or the end of the text. */
function endOfQuoted(text: string, from: number, quote: string, hasBackslashes: boolean): number {
  let at = from;
  if (!hasBackslashes) at = text.indexOf(quote, from);
  else while (at < text.length && text[at] !== quote) at += text[at] === "\\" ? 2 : 1;
  return at < 0 ? text.length : at;
}

/** The index after the end of a block comment, which may be nested. */
function endOfComment(text: string, from: number): number {
  let at = from;
  for (let depth = 1; depth > 0 && at < text.length;) {
    const step = text.startsWith("/*", at) ? 1 : text.startsWith("*/", at) ? -1 : 0;
    depth += step;
    at += step === 0 ? 1 : 2;
  }
  return at;
}
