/**
 * A text that would change a terminal or forge a log line, for the tests of everything that prints.
 *
 * @module
 */

/** Line breaks, ESC, DEL, the one-character CSI and NEL, a line separator, and bidirectional controls. */
export const CONTROLS = "a\nb\r\x1b[2J\x7f\x9b31m\x85\u2028\u202e\u2066\u200fc";

/** Matches a line without any of them. */
export const PRINTABLE: RegExp = /^[ -~]+$/;
