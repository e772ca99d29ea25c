/**
 * Character classes of the lexer, by the rules that both dialects share.
 *
 * @module
 */

/** Whether the character separates tokens. Only ASCII whitespace does: a no-break space is part of a name. */
export function isSpace(code: number): boolean {
  return code === 32 || (code >= 9 && code <= 13) /* from tab to carriage return */;
}

/** Whether a name may begin with the character. Both databases treat everything beyond ASCII as a letter. */
export function isWordStart(code: number): boolean {
  return code >= 128 || (code >= 97 && code <= 122) || (code >= 65 && code <= 90) ||
    code === 95 /* _ */;
}

/** Whether a name may contain the character after its first one. */
export function isWordPart(code: number): boolean {
  return isWordStart(code) || code === 36 /* $ */ || (code >= 48 && code <= 57);
}

/** Whether the character is one of 0–9. */
export function isDigit(code: number): boolean {
  return code >= 48 && code <= 57;
}

/** Whether the character may be part of a PostgreSQL operator (`op_chars` in its scan.l). */
export function isOperator(code: number): boolean {
  return "~!@#^&|`?+-*/%<>=".includes(String.fromCharCode(code));
}
