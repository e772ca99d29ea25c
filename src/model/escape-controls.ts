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
    /[\p{Cc}\p{Bidi_C}\u2028\u2029]/gu,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
