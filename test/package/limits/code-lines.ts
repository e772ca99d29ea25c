/** Counts the lines of code of a TypeScript file: those with anything but comments, types and imports. */

import { stripTypeScriptTypes } from "node:module";
import { parseSync } from "rolldown/utils";

export function codeLines(source: string): number {
  // Types become blanks, so every line stays where it was.
  const text = stripTypeScriptTypes(source);
  const { program, comments } = parseSync("file.js", text);
  const imports = program.body.filter((node) => "source" in node && node.source !== null);
  let code = text;
  for (const { start, end } of [...comments, ...imports]) {
    code = code.slice(0, start) + code.slice(start, end).replaceAll(/./g, " ") + code.slice(end);
  }
  return code.split("\n").filter((line) => /[^\s;]/.test(line)).length;
}
