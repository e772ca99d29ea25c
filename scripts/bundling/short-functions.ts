/**
 * Writes a chunk's short functions of one `return` as arrow functions, which makes an application's bundle
 * smaller. Their names stay. Longer ones remain declarations, because V8 parses such an arrow's body in full when it
 * loads the file: with all functions as arrows, a start on Node took 25 ms more.
 *
 * @module
 */

import { type Plugin, RolldownMagicString } from "rolldown";
import { type ESTree, parseSync } from "rolldown/utils";

/** The longest returned expression, in characters before minifying (our choice). */
const MAX_LENGTH = 100;

export const SHORT_FUNCTIONS: Plugin = {
  name: "short functions",
  renderChunk(code, { fileName, exports }) {
    const text = new RolldownMagicString(code);
    const { body } = parseSync(fileName, code).program;
    // The arrows go before the chunk's first other statement, which is as early as hoisting.
    let top: number | undefined;
    for (const node of body) {
      if (node.type === "ImportDeclaration") continue;
      const short = shortFunction(node, code);
      // An exported function may be public, and a program could call it with `new`.
      if (!short || exports.includes(short.id.name)) {
        top ??= node.start;
        continue;
      }
      const { id, block, result } = short;
      text.overwrite(node.start, id.end, `const ${id.name} = `);
      text.overwrite(block.start, result.start, "=> (");
      text.overwrite(result.end, node.end, ");\n");
      if (top !== undefined) text.move(node.start, node.end, top);
    }
    return { code: text.toString(), map: text.generateMap({ hires: "boundary" }).toString() };
  },
};

interface ShortFunction {
  readonly id: ESTree.BindingIdentifier;
  readonly block: ESTree.FunctionBody;
  readonly result: ESTree.Expression;
}

/** The parts of a declaration, if it is short and means the same as an arrow. */
function shortFunction(node: ESTree.Node, code: string): ShortFunction | undefined {
  if (node.type !== "FunctionDeclaration" || node.async || node.generator) return undefined;
  const { id, body: block } = node;
  const [only, second] = block?.body ?? [];
  const result = only?.type === "ReturnStatement" && !second ? only.argument : null;
  if (!id || !block || !result || result.end - result.start > MAX_LENGTH) return undefined;
  const hasOwnBinding = /\b(?:this|arguments|new\.target)\b/.test(code.slice(node.start, node.end));
  return hasOwnBinding ? undefined : { id, block, result };
}
