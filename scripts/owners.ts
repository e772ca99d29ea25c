/**
 * Checks that each field of a client and of its endpoints is changed only by the folder that declares it.
 * `src/README.md` says who owns which state.
 *
 * It goes by the declaration that the compiler finds. So it misses a change through a computed key, through a type of the
 * same shape, or in a function of a lower folder that is given the field, such as `record` of `time/window.ts`.
 *
 * @module
 */

import { globSync } from "node:fs";
import { join, relative } from "node:path";
import { type Node, SyntaxKind } from "typescript/ast";
import * as is from "typescript/ast/is";
import { API, type NodeHandle, type Project, type Type } from "typescript/sync";
import { ROOT } from "./step.ts";

/** The folders of `src/` whose fields are checked. */
const OWNERS: readonly string[] = [
  "observability",
  "pool",
  "topology",
  "health",
  "routing",
  "call",
  "sharing",
  "failover",
  "sessions",
  "exactly-once",
  "listening",
  "client",
];

/** The record of one call, which all steps of its path share. */
const OF_ONE_CALL = /^(?:\w*Operation|Call)$/;

/** `Load` is public, and so declared in `model/`. Its other fields belong to `health/`. */
const OWNERS_OF_LOAD: Readonly<Record<string, string>> = {
  credit: "routing",
  isInRotation: "routing",
  wroteAt: "call",
  acknowledgedAt: "call",
  committedAt: "call",
  reached: "topology",
};

/** The fields that one file outside their folder may change, with the reason. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  "src/topology/replication-positions.ts Lease.server":
    "a note for this folder alone, which has to end with the connection",
  "src/transactions/begin.ts Lease.onlyReads":
    "a note for this file alone, which has to end with the connection",
  "src/topology/update-topology.ts Load.lagMs":
    "the lag has to be gone before the event of the new role, and health/ is above",
  "src/holdfast.ts SessionClient.currentSession":
    "the public class creates it, after the client's state",
  "adapters/integrations/cloudflare/pool/checkout.ts PoolProxyClient.onLost":
    "a callback for the object's only user",
  "adapters/integrations/pg/waiting/checkouts.ts Suspension.onPause": "a set of listeners",
  "adapters/integrations/compat/postgres/pool-stats.ts Suspension.onPause": "the same",
  "adapters/integrations/pg/config/owned-client.ts OwnWrites.shared":
    "carried over from the last client for the same database, before the first call",
};

/** The methods of arrays, maps and sets that change them. */
const MUTATORS = new Set(["add", "clear", "delete", "pop", "push", "set", "shift", "splice"]);
const COLLECTIONS = new Set(["Array", "Map", "Set", "WeakMap", "WeakSet"]);

/** A change of another folder's field. */
export interface ForeignWrite {
  readonly file: string;
  readonly line: number;
  /** `Lease.heardAt` */
  readonly field: string;
  readonly owner: string;
}

/** For `npm run check`: the problems, or an empty string. */
export function checkOwners(): string {
  const writes = foreignWrites(ROOT);
  const keyOf = ({ file, field }: ForeignWrite): string => `${file} ${field}`;
  const refused = writes.filter((one) => !(keyOf(one) in EXCEPTIONS));
  const unused = Object.keys(EXCEPTIONS).filter((key) => !writes.some((one) => keyOf(one) === key));
  return [
    ...refused.map(({ file, line, field, owner }) =>
      `${file}:${line} changes ${field}, which belongs to src/${owner}/. Call a function there, or move the field (src/README.md#who-owns-which-state).`
    ),
    ...unused.map((key) => `scripts/owners.ts: remove the unused exception "${key}".`),
  ].join("\n");
}

/** The foreign writes in `src/` and `adapters/` of the project at `root`. */
export function foreignWrites(root: string): ForeignWrite[] {
  const api = new API({ cwd: root });
  try {
    const config = join(root, "tsconfig.json");
    const project = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config);
    if (!project) throw new Error(`${config} cannot be opened`);
    const files = globSync("{src,adapters}/**/*.ts", { cwd: root }).toSorted();
    return files.flatMap((file) => writesIn(project, root, file.replaceAll("\\", "/")));
  } finally {
    api.close();
  }
}

function writesIn(project: Project, root: string, file: string): ForeignWrite[] {
  const source = project.program.getSourceFile(join(root, file));
  if (!source) throw new Error(`${file} is not part of tsconfig.json`);
  const writes: ForeignWrite[] = [];
  const visit = (node: Node): void => {
    for (const declaration of changedFields(project, node)) {
      const { field, owner } = describe(declaration, root);
      if (owner === undefined || owner === folderOf(file)) continue;
      const line = source.getLineAndCharacterOfPosition(node.getStart()).line + 1;
      writes.push({ file, line, field, owner });
    }
    node.forEachChild(visit);
  };
  visit(source);
  return writes;
}

/** The declarations of the fields that the node changes. A class may change those that it inherits. */
function changedFields(project: Project, node: Node): Node[] {
  const { checker } = project;
  const writable = (object: Node, name: string): Node[] =>
    object.kind === SyntaxKind.ThisKeyword
      ? []
      : writableDeclarations(project, typeOf(project, object), name);
  if (is.isPropertyAccessExpression(node) && isAssigned(node)) {
    return writable(node.expression, node.name.text);
  }
  if (
    is.isElementAccessExpression(node) && is.isStringLiteral(node.argumentExpression) &&
    isAssigned(node)
  ) {
    return writable(node.expression, node.argumentExpression.text);
  }
  if (!is.isCallExpression(node) || !is.isPropertyAccessExpression(node.expression)) return [];
  const { expression: receiver, name: method } = node.expression;
  const [object, fields] = node.arguments;
  if (method.text === "assign" && object && fields) {
    const type = typeOf(project, fields);
    const names = type ? checker.getPropertiesOfType(type).map(({ name }) => name) : [];
    return names.flatMap((name) => writable(object, name));
  }
  if (!MUTATORS.has(method.text)) return [];
  const type = typeOf(project, receiver);
  // Every wait adds itself to a `CancelSet`, which is made for that.
  const isCollection = COLLECTIONS.has(type?.getSymbol()?.name ?? "") &&
    type?.getAliasSymbol()?.name !== "CancelSet";
  return isCollection ? fieldsReadBy(project, receiver) : [];
}

/** Without `undefined`, which `?.` adds. */
function typeOf({ checker }: Project, expression: Node): Type | undefined {
  const type = checker.getTypeAtLocation(expression);
  return type && checker.getNonNullableType(type);
}

/** The declarations of the field in `object.field`, or of the one with which a variable was initialised. */
function fieldsReadBy(project: Project, expression: Node): Node[] {
  const { checker } = project;
  if (is.isNonNullExpression(expression)) return fieldsReadBy(project, expression.expression);
  const declarations = resolved(checker.getSymbolAtLocation(expression)?.declarations);
  if (is.isPropertyAccessExpression(expression)) return declarations;
  return declarations.flatMap((variable) => {
    if (is.isVariableDeclaration(variable) && variable.initializer) {
      return fieldsReadBy(project, variable.initializer);
    }
    const type = is.isBindingElement(variable) ? typeOf(project, variable.parent) : undefined;
    return resolved(type && checker.getPropertyOfType(type, nameOf(variable))?.declarations);
  });
}

/** Whether the expression is the target of an assignment, also in a pattern, or of `++`, `--` or `delete`. */
function isAssigned(node: Node): boolean {
  const { parent } = node;
  if (is.isBinaryExpression(parent)) {
    const { kind } = parent.operatorToken;
    return parent.left === node && kind >= SyntaxKind.FirstAssignment &&
      kind <= SyntaxKind.LastAssignment;
  }
  if (is.isPrefixUnaryExpression(parent) || is.isPostfixUnaryExpression(parent)) {
    return [SyntaxKind.PlusPlusToken, SyntaxKind.MinusMinusToken].includes(parent.operator);
  }
  const isPart = is.isParenthesizedExpression(parent) || is.isAsExpression(parent) ||
    is.isArrayLiteralExpression(parent) || is.isObjectLiteralExpression(parent) ||
    is.isPropertyAssignment(parent);
  return isPart ? isAssigned(parent) : is.isDeleteExpression(parent);
}

/** Base types count too: a folder does not become an owner by declaring a field again. */
function writableDeclarations(project: Project, type: Type | undefined, name: string): Node[] {
  if (!type) return [];
  const own = resolved(project.checker.getPropertyOfType(type, name)?.declarations);
  const bases = type.isClassOrInterface() ? type.getBaseTypes() ?? [] : [];
  const inherited = bases.flatMap((base) => writableDeclarations(project, base, name));
  return [...new Set([...own, ...inherited])].filter((one) => !isReadonly(one));
}

function isReadonly(declaration: Node): boolean {
  return declaration.forEachChild(({ kind }) => kind === SyntaxKind.ReadonlyKeyword) === true;
}

function resolved(handles: readonly NodeHandle[] = []): Node[] {
  return handles.flatMap((handle) => handle.resolve() ?? []);
}

/** `owner` is `undefined` for a field that is not checked. */
function describe(declaration: Node, root: string): { field: string; owner: string | undefined } {
  const [record, name] = [nameOf(declaration.parent), nameOf(declaration)];
  const field = `${record}.${name}`;
  const folder = folderOf(relative(root, declaration.getSourceFile().fileName));
  if (folder === "model" && record === "Load") {
    return { field, owner: OWNERS_OF_LOAD[name] ?? "health" };
  }
  // Each folder declares the hooks that it calls, but does not set them.
  if (folder !== undefined && OWNERS.includes(folder) && record.endsWith("Hooks")) {
    return { field, owner: "client" };
  }
  const isChecked = folder !== undefined && OWNERS.includes(folder) && !OF_ONE_CALL.test(record);
  return { field, owner: isChecked ? folder : undefined };
}

function nameOf(node: Node): string {
  const name = node.forEachChild((child) => is.isIdentifier(child) ? child.text : undefined);
  return name ?? "{}";
}

function folderOf(file: string): string | undefined {
  return /^src[/\\]([^/\\]+)[/\\]/.exec(file)?.[1];
}
