/**
 * Puts a chunk's constants with a literal value first, and its function declarations last, which are hoisted anyway.
 * That makes an application's bundle smaller: esbuild inlines only the constants at the top of a file, and joins only
 * adjacent variable declarations.
 *
 * @module
 */

import { type Plugin, RolldownMagicString } from "rolldown";
import { type ESTree, parseSync } from "rolldown/utils";

export const DECLARATION_ORDER: Plugin = {
  name: "declaration order",
  renderChunk(code, { fileName }) {
    const text = new RolldownMagicString(code);
    const { body } = parseSync(fileName, code).program;
    const top = body.find((node) => !isLiteralConstant(node))?.start ?? 0;
    const bottom = body.at(-1)?.end ?? 0;
    for (const node of body) {
      const { start, end } = node;
      if (start <= top || end === bottom) continue;
      if (isLiteralConstant(node)) text.move(start, end, top);
      else if (node.type === "FunctionDeclaration") text.move(start, end, bottom);
    }
    return { code: text.toString(), map: text.generateMap({ hires: "boundary" }).toString() };
  },
};

function isLiteralConstant(node: ESTree.Node): boolean {
  return node.type === "VariableDeclaration" && node.kind === "const" &&
    node.declarations.every(({ init }) => init?.type === "Literal" && !("regex" in init));
}
