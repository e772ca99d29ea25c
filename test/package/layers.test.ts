import { existsSync, globSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { parseSync, Visitor } from "rolldown/utils";
import { expect, test } from "vitest";
import { IMPORT_RULES, PURE } from "../../scripts/layers.ts";
import { ROOT } from "../../scripts/step.ts";

/** `to` is a path from the repository's root, or the name of a package. */
type Import = readonly [from: string, to: string];

const FILES = globSync(["mod.ts", "{src,adapters,dashboard,examples}/**/*.{ts,tsx}"], {
  cwd: ROOT,
  exclude: ["**/node_modules"],
}).map((file) => file.replaceAll("\\", "/"));
const IMPORTS = FILES.flatMap(importsOf);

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
const partsOf = (path: string) => path.split(/(?<=\/)/);

/** The package of a specifier, as the table names it. */
const packageOf = (specifier: string) => /^(?:node:|(?:@[^/]+\/)?[^/]+)/.exec(specifier)?.[0] ?? "";

function isAllowed([from, to]: Import): boolean {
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
function inCircles(imports: readonly Import[]): readonly Import[] {
  const importers = new Set(imports.map(([from]) => from));
  const imported = new Set(imports.map(([, to]) => to));
  const left = imports.filter(([from, to]) => imported.has(from) && importers.has(to));
  return left.length === imports.length ? left : inCircles(left);
}

test("the table in scripts/layers.ts allows every import", () => {
  expect(IMPORTS.length).toBeGreaterThan(3_000);
  expect(IMPORTS.filter((one) => !isAllowed(one)).map((one) => one.join(" imports "))).toEqual([]);
});

test("the table in scripts/layers.ts lists every layer, and no path that is gone", () => {
  for (const [folder, { layers, imports = [] }] of Object.entries(IMPORT_RULES)) {
    expect([folder, ...imports].filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
    if (!layers) continue;
    const parts = FILES.filter((file) => file.startsWith(folder))
      .map((file) => partsOf(file.slice(folder.length))[0]);
    expect({ [folder]: new Set(parts) }).toEqual({ [folder]: new Set(layers) });
  }
});

test.each<Import>([
  ["src/pool/pool.ts", "src/health/state.ts"],
  ["src/dispatch/sending.ts", "src/session.ts"],
  ["src/call/query.ts", "adapters/shared/runtimes/here.ts"],
  ["src/entries/core.ts", "mod.ts"],
  ["src/session.ts", "node:fs"],
  ["mod.ts", "adapters/connectors/postgres/mod.ts"],
  ["adapters/telemetry/alerts/mod.ts", "adapters/apps/http/app.ts"],
  ["adapters/shared/postgres/protocol/codes.ts", "adapters/shared/postgres/types/codecs.ts"],
  ["adapters/connectors/neon/mod.ts", "adapters/connectors/postgres/mod.ts"],
  ["adapters/connectors/postgres/mod.ts", "postgres"],
  ["adapters/connectors/new/mod.ts", "src/call/query.ts"],
  ["adapters/stores/new/mod.ts", "adapters/stores/redis/mod.ts"],
  ["adapters/integrations/copy/mod.ts", "adapters/integrations/pg/mod.ts"],
  ["adapters/integrations/cloudflare/mod.ts", "cloudflare:workers"],
  ["adapters/new/mod.ts", "adapters/shared/web/wait.ts"],
  ["examples/new.ts", "src/holdfast.ts"],
])("%s may not import %s", (...planted) => {
  expect(isAllowed(planted)).toBe(false);
});

test("a new store needs no row in the table", () => {
  const needed = ["adapters/stores/cell/mod.ts", "adapters/shared/web/wait.ts", "src/errors.ts"];
  expect(needed.filter((to) => !isAllowed(["adapters/stores/new/mod.ts", to]))).toEqual([]);
});

test("what lies under rules/ imports only rules and what is pure", () => {
  const isRule = (file: string) => /^src\/.*\/rules\//.test(file);
  const isPure = (file: string) => [...PURE, "errors.ts"].includes(file.split("/")[1]!);
  expect(IMPORTS.filter(([from, to]) => isRule(from) && !isRule(to) && !isPure(to))).toEqual([]);
});

test("only the monitor starts probes: others ask it through health/probes/requests.ts", () => {
  const probing = IMPORTS.filter(([, to]) => /\/probes\/(?:probe|comparisons)\.ts$/.test(to));
  expect(new Set(probing.map(([from]) => posix.dirname(from))))
    .toEqual(new Set(["src/health/probes"]));
});

test("no file of src/ or adapters/ is in an import circle, types included", () => {
  expect(inCircles(IMPORTS.filter(([from]) => /^(?:mod|src|adapters)\b/.test(from)))).toEqual([]);
});

test("a planted import circle is found", () => {
  const planted: Import = ["src/session.ts", "src/holdfast.ts"];
  expect(inCircles([...IMPORTS, planted])).toContainEqual(planted);
});
