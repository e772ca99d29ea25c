/**
 * A text without what has no influence on the types of its parameters: the content of comments, that of strings, whose type
 * is `unknown`, and the digits of an `integer` (PostgreSQL manual, "Type Conversion"). So the types that the server has told
 * of one text also hold for those with another offset, or another trace identifier in a comment.
 *
 * @module
 */

/** A quoted name, a string, a comment of either kind, or up to nine digits on their own. An open one runs to the end. */
const PART =
  /"[^"]*"?|'[^']*'?|--[^\n\r]*|\/\*[^]*?(?:\*\/|$)|(?<![\w$.\x80-\uffff])\d{1,9}(?![\w$.\x80-\uffff])/g;
/** Escapes and dollar quotes are not read here. The number in `float(24)` chooses a type. */
const NOT_READ = /\\|\$\D|\b(?:float|uescape)\b/i;
/** `order by 1` makes a text of a parameter in the select list, whose type an insert or a union would decide otherwise. */
const MAY_HAVE_ORDINAL = /\b(?:by|distinct)\b/i;
const TYPES_SELECT_LIST = /\b(?:insert|union|intersect|except)\b/i;

/** Each such part is replaced by a NUL, which no text contains, and its kind. In doubt the text stays as it is. */
export function normalise(text: string): string {
  if (NOT_READ.test(text) || (TYPES_SELECT_LIST.test(text) && MAY_HAVE_ORDINAL.test(text))) {
    return text;
  }
  let normal = "";
  let from = 0;
  PART.lastIndex = 0;
  for (let found = PART.exec(text); found !== null; found = PART.exec(text)) {
    const [part] = found;
    const kind = part.charAt(0);
    if (kind === '"') continue;
    // Comments nest.
    if (kind === "/" && part.includes("/*", 2)) return text;
    normal += `${text.slice(from, found.index)}\0${kind >= "0" ? "0" : kind}`;
    from = PART.lastIndex;
  }
  return normal + text.slice(from);
}
