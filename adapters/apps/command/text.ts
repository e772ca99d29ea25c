/**
 * Formats terminal output: escaping, tables and colours.
 *
 * @module
 */

import { escapeControls } from "../../../src/model/escape-controls.ts";

/** An ANSI text colour or intensity. */
export type Colour = "bold" | "dim" | "red" | "green" | "yellow";

const CODES: Readonly<Record<Colour, number>> = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33 };

/** The size and colour support of the output stream. */
export interface Terminal {
  /** The number of columns; `Infinity` if the output is not a terminal, so that nothing is truncated. */
  readonly width: number;
  /** The number of rows; `Infinity` if the output is not a terminal. */
  readonly height: number;
  readonly hasColours: boolean;
}

/** A table cell with its style. */
export interface TableCell {
  readonly text: string;
  readonly colour?: Colour | undefined;
  /** Right-aligns the text, as for numbers. */
  readonly alignRight?: boolean;
}

/** Formats a table. Each column is as wide as its widest cell, and lines are truncated at the terminal's width. */
export function table(rows: readonly (readonly TableCell[])[], terminal: Terminal): string {
  const safe = rows.map((row) => row.map((cell) => ({ ...cell, text: cellText(cell.text) })));
  const columns = Math.max(0, ...rows.map(({ length }) => length));
  const widths = Array.from(
    { length: columns },
    (_, at) => safe.reduce((most, row) => Math.max(most, row[at]?.text.length ?? 0), 0),
  );
  return safe.map((row) => lineOf(row, widths, terminal)).join("\n");
}

/** Line breaks and tabs are common in a column's values, so they get their short escapes. */
function cellText(text: string): string {
  return escapeControls(text.replaceAll("\n", "\\n").replaceAll("\t", "\\t"));
}

const GAP = "  ";

function lineOf(row: readonly TableCell[], widths: readonly number[], terminal: Terminal): string {
  let left = terminal.width;
  let line = "";
  for (const [at, cell] of row.entries()) {
    if (at > 0) {
      left -= GAP.length;
      if (left <= 0) break;
      line += GAP;
    }
    const shown = truncate(padded(cell, widths[at] ?? 0, at === row.length - 1), left);
    line += colourise(shown, cell.colour, terminal);
    left -= shown.length;
  }
  return line;
}

/** Pads a cell to its column's width. A row's last cell gets no trailing spaces. */
function padded(
  { text, alignRight }: TableCell,
  width: number,
  isLast: boolean,
): string {
  if (alignRight === true) return text.padStart(width);
  return isLast ? text : text.padEnd(width);
}

/** Shortens a text to at most `width` UTF-16 code units, with an ellipsis. */
export function truncate(text: string, width: number): string {
  if (text.length <= width) return text;
  return width < 1 ? "" : `${text.slice(0, width - 1)}…`;
}

export function colourise(
  text: string,
  colour: Colour | undefined,
  { hasColours }: Terminal,
): string {
  return colour === undefined || !hasColours ? text : `\x1b[${CODES[colour]}m${text}\x1b[0m`;
}
