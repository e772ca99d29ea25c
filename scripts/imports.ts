/**
 * Checks every import, types included, against the table in `layers.ts`, and finds import circles.
 *
 * @module
 */

import { existsSync, globSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { parseSync, Visitor } from "rolldown/utils";
import { IMPORT_RULES } from "./layers.ts";
import { ROOT } from "./step.ts";

/** `to` is a path from the repository's root, or the name of a package. */
export type Import = readonly [from: string, to: string];

/** The files that the table covers. */
const IN_TABLE = ["mod.ts", "{src,adapters,dashboard,examples}/**/*.{ts,tsx}"];
/** No file of these is in an import circle, types included. */
const WITHOUT_CIRCLES = /^(?:mod|src|adapters|dashboard|bench)\b/;

/** For `npm run check`: the problems, or an empty string. */
export function checkLayers(): string {
  const imports = importsIn(IN_TABLE);
  const acyclic = [...imports, ...importsIn(["bench/**/*.ts"])].filter(([from]) =>
    WITHOUT_CIRCLES.test(from)
  );
  return [
    ...imports.filter((one) => !isAllowed(one)).map(([from, to]) =>
      `${from} imports ${to}, against the layers (scripts/layers.ts). Move the code down, or call it through a hook.`
    ),
    ...inCircles(acyclic).map(([from, to]) =>
      `${from} imports ${to}, in a circle. Move what both need into one of them, or into a third file.`
    ),
  ].join("\n");
}

export function filesIn(patterns: readonly string[] = IN_TABLE): string[] {
  return globSync([...patterns], { cwd: ROOT, exclude: ["**/node_modules"] }).map((file) =>
    file.replaceAll("\\", "/")
  );
}

export function importsIn(patterns?: readonly string[]): Import[] {
  return filesIn(patterns).flatMap(importsOf);
}

function importsOf(file: string): Import[] {
  const specifiers: string[] = [];
  const add = ({ source }: { source?: object | null }) => {
    if (source && "value" in source) specifiers.push(String(source.value));
  };
  new Visitor({
    ImportDeclaration: add,
    ImportExpression: add,
    ExportAllDeclaration: add,
    ExportNamedDeclaration: add,
  }).visit(parseSync(file, readFileSync(join(ROOT, file), "utf8")).program);
  return specifiers.map((to) => [file, to.startsWith(".") ? posix.join(file, "..", to) : to]);
}

/** `["src/", "pool/", "send.ts"]` */
export const partsOf = (path: string): string[] => path.split(/(?<=\/)/);

/** The package of a specifier, as the table names it. */
const packageOf = (specifier: string) => /^(?:node:|(?:@[^/]+\/)?[^/]+)/.exec(specifier)?.[0] ?? "";

export function isAllowed([from, to]: Import): boolean {
  const rules = Object.entries(IMPORT_RULES).filter(([path]) => from.startsWith(path))
    .map(([, rule]) => rule);
  const [importer, imported] = [partsOf(from), partsOf(to)];
  if (!existsSync(join(ROOT, imported[0]!))) {
    return rules.some(({ packages }) => packages === "any" || packages?.includes(packageOf(to)));
  }
  if (rules.some(({ imports }) => imports?.some((path) => to.startsWith(path)))) return true;
  const depth = importer.findIndex((part, at) => part !== imported[at]);
  const { layers, independent } = IMPORT_RULES[importer.slice(0, depth).join("")] ?? {};
  if (depth === 0 || independent) return false;
  return !layers || layers.indexOf(imported[depth]!) < layers.indexOf(importer[depth]!);
}

/** The imports that are left when those that cannot be part of a circle are removed. */
export function inCircles(imports: readonly Import[]): readonly Import[] {
  const importers = new Set(imports.map(([from]) => from));
  const imported = new Set(imports.map(([, to]) => to));
  const left = imports.filter(([from, to]) => imported.has(from) && importers.has(to));
  return left.length === imports.length ? left : inCircles(left);
}
