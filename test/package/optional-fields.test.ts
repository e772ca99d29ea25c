/**
 * The compiler accepts an object without an optional field. So if such a field is renamed where it is set and not where it
 * is read, the reader gets `undefined` for ever. This follows the core's objects to the types that they are used as.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Node, SyntaxKind } from "typescript/unstable/ast";
import * as is from "typescript/unstable/ast/is";
import { API, type Checker, type Symbol as Field, type Type } from "typescript/unstable/sync";
import { expect, test } from "vitest";
import { ROOT } from "../../scripts/step.ts";

const SOURCE = join(ROOT, "src/");

/** Set in a way that types do not show: by a computed name, in a subclass, by a conditional spread, behind a cast or by a callback. */
const SET_OTHERWISE: readonly string[] = [
  "Observed.replicationStopped",
  "ObservedServer.name",
  "PoolLimits.allowExitOnIdle",
  "PoolLimits.isMaxConnectingDefault",
  "PoolLimits.maxPipeline",
  "PoolLimits.pipelineWrites",
  "PoolParts.earlyReads",
  "PoolParts.room",
  "PoolParts.waitUntil",
  "Standing.loginError",
  "Waiter.sendEarly",
  "Standing.disputed",
];

/** Where the values of fields come from. A field is known by the place of its declaration. */
class Sources {
  readonly assigned = new Set<string>();
  readonly #from = new Map<string, string[]>();
  readonly #seen = new Set<string>();
  readonly #fields = new Map<number, readonly Field[]>();
  readonly #checker: Checker;

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  fieldsOf(type: Type): readonly Field[] {
    let fields = this.#fields.get(type.id);
    fields ??= type.isUnionType()
      ? type.getTypes().flatMap((one) => this.fieldsOf(one))
      : this.#checker.getPropertiesOfType(type).filter((field) => placeOf(field) !== "");
    this.#fields.set(type.id, fields);
    return fields;
  }

  /** A value of the type `given` is used as a `wanted`. */
  add(given: Type | undefined, wanted: Type | undefined, depth = 2): void {
    if (!given || !wanted || given === wanted || this.#seen.has(`${given.id} ${wanted.id}`)) return;
    this.#seen.add(`${given.id} ${wanted.id}`);
    for (const to of this.fieldsOf(wanted)) {
      for (const from of this.fieldsOf(given)) {
        if (from.name !== to.name || placeOf(from) === placeOf(to)) continue;
        this.#from.set(placeOf(to), [...this.#from.get(placeOf(to)) ?? [], placeOf(from)]);
        const [inner, outer] = this.#checker.getTypeOfSymbol([from, to]);
        if (depth > 0) this.add(inner, outer, depth - 1);
      }
    }
  }

  isSet(field: string, optional: ReadonlyMap<string, unknown>): boolean {
    const sources = new Set([field]);
    for (const one of sources) {
      if (!optional.has(one) || this.assigned.has(one)) return true;
      for (const from of this.#from.get(one) ?? []) sources.add(from);
    }
    return false;
  }
}

/** Empty for a field of a library. */
function placeOf(field: Field | undefined): string {
  const first = field?.declarations[0];
  return !first || first.path.includes("/node_modules/") ? "" : `${first.path} ${first.index}`;
}

function nodesOf(node: Node, all: Node[] = []): Node[] {
  all.push(node);
  node.forEachChild((child) => void nodesOf(child, all));
  return all;
}

function isValue(node: Node): boolean {
  return is.isObjectLiteralExpression(node) || is.isNewExpression(node) ||
    is.isCallExpression(node) || is.isPropertyAccessExpression(node) ||
    node.kind === SyntaxKind.ThisKeyword ||
    (is.isIdentifier(node) && !is.isPropertyAccessExpression(node.parent));
}

test("every optional field of the core's internal interfaces is set somewhere", () => {
  const api = new API({ cwd: ROOT });
  using _ = { [Symbol.dispose]: () => api.close() };
  const [project] = api.updateSnapshot({ openProjects: [join(ROOT, "tsconfig.build.json")] })
    .getProjects();
  const { program, checker } = project!;
  const published = readFileSync(join(ROOT, "api.txt"), "utf8");
  const nodes = program.getSourceFileNames()
    .filter((file) => file.startsWith(ROOT) && !file.includes("/node_modules/"))
    .flatMap((file) => nodesOf(program.getSourceFile(file)!));
  const sources = new Sources(checker);
  const optional = new Map<string, string>();
  for (const node of nodes) {
    if (is.isBinaryExpression(node) && is.isPropertyAccessExpression(node.left)) {
      const { kind } = node.operatorToken;
      if (kind < SyntaxKind.FirstAssignment || kind > SyntaxKind.LastAssignment) continue;
      sources.assigned.add(placeOf(checker.getSymbolAtLocation(node.left.name)));
    }
    if (!is.isInterfaceDeclaration(node) || !node.getSourceFile().fileName.startsWith(SOURCE)) {
      continue;
    }
    if (new RegExp(`^interface ${node.name.text}\\b`, "m").test(published)) continue;
    for (const member of node.members) {
      if (!("postfixToken" in member && "name" in member) || !member.postfixToken) continue;
      const field = checker.getSymbolAtLocation(member.name as Node);
      optional.set(placeOf(field), `${node.name.text}.${field?.name}`);
    }
  }
  const values = nodes.filter(isValue);
  for (const [at, type] of checker.getTypeAtLocation(values).entries()) {
    if (type === undefined || sources.fieldsOf(type).length === 0) continue;
    sources.add(type, checker.getContextualType(values[at] as never));
  }
  const unset = [...optional].filter(([field]) => !sources.isSet(field, optional));
  expect(optional.size).toBeGreaterThan(50);
  expect(unset.map(([, name]) => name).filter((name) => !SET_OTHERWISE.includes(name))).toEqual([]);
}, 300_000);
