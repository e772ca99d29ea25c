/**
 * Keeps each top-level statement and each `throw` of a minified file on a line of its own. For an uncaught error Node
 * prints the line that threw it, which would otherwise be most of the file.
 *
 * Function declarations, which are hoisted anyway, go to the end. An application's minifier then joins all constants
 * into one statement.
 *
 * @module
 */

import { type Plugin, RolldownMagicString } from "rolldown";
import { parseSync, Visitor } from "rolldown/utils";

/** The minifier has no limit for lines, but keeps a legal comment with its line break. */
const MARK = "//! line break\n";

export const LINE_BREAKS: Plugin = {
  name: "line breaks",
  renderChunk(code, { fileName }) {
    const text = new RolldownMagicString(code);
    const { program } = parseSync(fileName, code);
    const breakAt = (at: number): void => void text.appendLeft(at, `\n${MARK}`);
    for (const { end } of program.body) breakAt(end);
    for (const { type, start, end } of program.body) {
      if (type === "FunctionDeclaration" && end < code.length) text.move(start, end, code.length);
    }
    new Visitor({ ThrowStatement: ({ start, end }) => [start, end].forEach(breakAt) }).visit(
      program,
    );
    return { code: text.toString(), map: text.generateMap({ hires: "boundary" }).toString() };
  },
  generateBundle(_options, files) {
    for (const file of Object.values(files)) {
      // No code follows a mark on its line, so the source map stays right.
      if (file.type === "chunk") file.code = file.code.replaceAll(MARK, "\n");
    }
  },
};
