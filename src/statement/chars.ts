/**
 * Character classes of the lexer, by the rules that both dialects share. They are a lookup table, because every
 * character of every new text is checked.
 *
 * @module
 */

const SPACE = 1;
const WORD_START = 2;
const DIGIT = 4;
const OPERATOR = 8;
const ODD_OPERATOR = 16;

const CLASSES: Uint8Array = tableOf([
  [" \t\n\r\f\v", SPACE],
  ["abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_", WORD_START],
  ["0123456789", DIGIT],
  // PostgreSQL's own list: src/backend/parser/scan.l, `op_chars`.
  ["~!@#^&|`?+-*/%<>=", OPERATOR],
  ["~!@#^&|`?%", ODD_OPERATOR],
]);

function tableOf(classes: readonly (readonly [characters: string, bit: number])[]): Uint8Array {
  const table = new Uint8Array(128);
  for (const [characters, bit] of classes) {
    for (let at = 0; at < characters.length; at++) {
      const code = characters.charCodeAt(at);
      table[code] = (table[code] ?? 0) | bit;
    }
  }
  return table;
}

function has(code: number, bits: number): boolean {
  // Beyond the end of a text the code is NaN, and one such index makes every lookup here slow.
  return code < 128 && ((CLASSES[code] ?? 0) & bits) !== 0;
}

/** Whether the character separates tokens. Only ASCII whitespace does: a no-break space is part of a name. */
export function isSpace(code: number): boolean {
  return has(code, SPACE);
}

/** Whether a name may begin with the character. Both databases treat everything beyond ASCII as a letter. */
export function isWordStart(code: number): boolean {
  return code >= 128 || has(code, WORD_START);
}

/** Whether a name may contain the character after its first one. */
export function isWordPart(code: number): boolean {
  return code >= 128 || code === 36 /* $ */ || has(code, WORD_START | DIGIT);
}

/** Whether the character is one of 0–9. */
export function isDigit(code: number): boolean {
  return has(code, DIGIT);
}

/** Whether the character may be part of a PostgreSQL operator. */
export function isOperator(code: number): boolean {
  return has(code, OPERATOR);
}

/** Whether the character appears in no operator of standard SQL (manual, 4.1.3). */
export function isOddOperator(code: number): boolean {
  return has(code, ODD_OPERATOR);
}
