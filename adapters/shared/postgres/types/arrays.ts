/**
 * Arrays as PostgreSQL writes and reads them.
 *
 * @module
 */

/** PostgreSQL allows six dimensions (`MAXDIM`). */
export const MAX_DIMENSIONS = 6;

/** Reads an array literal (PostgreSQL manual, "Array Input and Output Syntax"). */
export function readArray(
  text: string,
  parse: ((text: string) => unknown) | undefined,
  delimiter = ",",
): unknown[] {
  // Skip the bounds, which PostgreSQL writes first if a lower bound is not 1: `[0:1]={a,b}`.
  let at = text.indexOf("{");
  if (at < 0) throw new TypeError("The array's text begins without a brace");
  return level(1);

  function level(dimension: number): unknown[] {
    if (dimension > MAX_DIMENSIONS) throw new TypeError("The array's text has too many dimensions");
    const items: unknown[] = [];
    at++;
    while (at < text.length) {
      const char = text[at];
      if (char === "}") {
        at++;
        return items;
      }
      if (char === delimiter) at++;
      else if (char === "{") items.push(level(dimension + 1));
      else if (char === '"') items.push(valueOf(quoted()));
      else items.push(bare());
    }
    throw new TypeError("The array's text ends without a brace");
  }

  function quoted(): string {
    let value = "";
    let from = ++at;
    while (at < text.length && text[at] !== '"') {
      if (text[at] === "\\") {
        value += text.slice(from, at);
        from = ++at;
      }
      at++;
    }
    value += text.slice(from, at);
    at++;
    return value;
  }

  function bare(): unknown {
    const from = at;
    while (at < text.length && text[at] !== delimiter && text[at] !== "}") at++;
    const value = text.slice(from, at);
    return value === "NULL" ? null : valueOf(value);
  }

  function valueOf(value: string): unknown {
    return parse === undefined ? value : parse(value);
  }
}

/** Writes an array literal; every element is quoted, so that no text can be mistaken for syntax. */
export function writeArray(
  items: readonly unknown[],
  serialize: (value: unknown) => string | null,
  delimiter = ",",
): string {
  let text = "{";
  for (let i = 0; i < items.length; i++) {
    const item = items[i];
    if (i > 0) text += delimiter;
    if (item === undefined && !(i in items)) {
      throw new TypeError("The array has a hole: fill it with null");
    }
    if (Array.isArray(item)) text += writeArray(item, serialize, delimiter);
    else {
      const written = item === null || item === undefined ? null : serialize(item);
      text += written === null ? "NULL" : `"${escaped(written)}"`;
    }
  }
  return `${text}}`;
}

/**
 * Escapes quotes and backslashes. Tests with `includes` first: even without a match, `replace` is several times slower.
 */
function escaped(text: string): string {
  return text.includes('"') || text.includes("\\") ? text.replace(/["\\]/g, "\\$&") : text;
}
