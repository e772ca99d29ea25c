/**
 * The comment that a session adds to its statements, in sqlcommenter's form
 * (https://google.github.io/sqlcommenter/spec/). A connector appends it as it sends a text. So it is in no plan, no key
 * of a cache and no fingerprint.
 *
 * @module
 */

/** The comment of these keys and values, sorted by key. */
export function commentOf(values: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(values).map(([key, value]) => `${escaped(key)}='${escaped(value)}'`);
  return `/*${pairs.sort().join()}*/`;
}

/** Leaves only letters, digits, `%` and `-_.~`, so that nothing can end the comment or look like a placeholder. */
function escaped(text: string): string {
  return encodeURIComponent(text.toWellFormed())
    .replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** The text to send. */
export function withComment(text: string, comment: string | undefined): string {
  if (comment === undefined) return text;
  // The text may end in a line comment.
  return text + (text.includes("--") ? "\n" : " ") + comment;
}
