/**
 * Makes a text safe for a terminal or a log.
 *
 * @module
 */

/**
 * Escapes control characters, line separators and bidirectional marks, so that untrusted text (a server's message, an
 * endpoint's id) can neither manipulate a terminal nor forge a line. JSON without indentation keeps its value.
 */
export function escapeControls(text: string): string {
  return text.replace(
    // The first class has what is not printable below U+00A0. A Unicode property would be slow to parse.
    /[^ -~\u00a0-\uffff]|[\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
