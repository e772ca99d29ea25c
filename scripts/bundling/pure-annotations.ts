/**
 * Lets a bundler drop the unused constants of a large file. `"sideEffects": false` only drops whole files. Within a
 * file, a bundler keeps every initializer that might have a side effect (a call, a spread, a property read), and
 * everything that the initializer refers to.
 *
 * @module
 */

import type { RolldownMagicString } from "rolldown";
import type { ESTree } from "rolldown/utils";

/** Marks every top-level initializer as free of side effects. */
export function addPureAnnotations(text: RolldownMagicString, program: ESTree.Program): void {
  for (const value of initializersOf(program)) {
    if (isPlain(value)) continue;
    // The annotation applies to calls only, and not to their arguments.
    const isCall = (value.type === "CallExpression" || value.type === "NewExpression") &&
      value.arguments.every(isPlain);
    text.prependRight(value.start, `/* @__PURE__ */ ${isCall ? "" : "(() => ("}`);
    if (!isCall) text.appendLeft(value.end, "))()");
  }
}

function initializersOf(program: ESTree.Program): ESTree.Expression[] {
  return program.body.flatMap((statement) => {
    const node = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
    if (node?.type !== "VariableDeclaration") return [];
    return node.declarations.flatMap(({ id, init }) =>
      // Destructuring the result of a call is a side effect, whatever the call is.
      init === null || id.type !== "Identifier" ? [] : [init]
    );
  });
}

/** Whether a bundler recognises the expression as free of side effects without an annotation. */
function isPlain(node: ESTree.Node | null): boolean {
  if (node === null) return true;
  if (node.type === "TemplateLiteral") return node.expressions.length === 0;
  if (node.type === "UnaryExpression") return node.argument.type === "Literal";
  if (node.type === "ArrayExpression") return node.elements.every(isPlain);
  if (node.type === "ObjectExpression") return node.properties.every(isPlain);
  if (node.type === "Property") return !node.computed && isPlain(node.value);
  return ["Literal", "Identifier", "ArrowFunctionExpression", "FunctionExpression"]
    .includes(node.type);
}
