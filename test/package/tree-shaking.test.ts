/** What a Worker's bundler makes of the published files, beside what it makes of the same code file for file. */

import { join } from "node:path";
import { build, type BuildOptions } from "esbuild";
import { type ESTree, parseSync, Visitor } from "rolldown/utils";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { entries } from "../../scripts/api.ts";
import { fileNameOf } from "../../scripts/bundle.ts";
import { installPacked, type PackedProject, PEERS } from "./packed.ts";

/** What an application imports, by entry. */
type Imports = Readonly<Record<string, string>>;

const CORE_AND_POSTGRES: Imports = { "./core": "createHoldfast", "./postgres": "postgres" };
const NEON: Imports = { ".": "createHoldfast", "./neon": "neon" };
const WORKER: Imports = { "./cloudflare": "onCloudflare", "./postgres": "postgres" };
const APPLICATIONS: readonly Imports[] = [
  { "./postgres": "connect" },
  WORKER,
  NEON,
  CORE_AND_POSTGRES,
  { ".": "sql" },
  { "./compat/postgres": "default" },
  { "./compat/neon": "neon" },
  { "./compat/planetscale": "Client" },
];

let project: PackedProject;
beforeAll(async () => {
  project = await installPacked([]);
});
afterAll(() => project?.[Symbol.dispose]());

const published = (entry: string): string => entry.replace(/^\./, "holdfast");
const fileForFile = (entry: string): string =>
  join(project.built, (entries()[entry] ?? "").replace(/\.ts$/, ".js"));

/** With wrangler's conditions. */
async function bundle(imports: Imports, from = published, options: BuildOptions = {}) {
  const contents = Object.entries(imports).map(([entry, name]) =>
    `export ${name === "*" ? "*" : `{ ${name} }`} from ${JSON.stringify(from(entry))};`
  ).join("\n");
  const { outputFiles, metafile, warnings } = await build({
    stdin: { contents, resolveDir: project.folder },
    format: "esm",
    target: "es2024",
    conditions: ["workerd", "worker", "browser"],
    external: ["node:*", "cloudflare:*", ...PEERS],
    tsconfigRaw: "{}",
    logLevel: "silent",
    ...options,
    bundle: true,
    write: false,
    metafile: true,
  });
  const outside = Object.values(metafile.outputs).flatMap((output) => output.imports);
  return {
    text: outputFiles[0]?.text ?? "",
    files: Object.keys(metafile.inputs).length - 1,
    outside: [...new Set(outside.map(({ path }) => path))].sort(),
    warnings: warnings.map(({ text }) => text),
  };
}

test.each(APPLICATIONS)(
  "a bundle of %j is no larger from the published chunks than from separate modules",
  async (imports) => {
    const few = await bundle(imports, published, { minify: true });
    const small = await bundle(imports, fileForFile, { minify: true });
    expect(few.files).toBeLessThanOrEqual(9);
    const hintBytes = "var=();".length * (few.text.match(/=\((?:async )?function/g)?.length ?? 0);
    expect(few.text.length - hintBytes).toBeLessThanOrEqual(small.text.length);
    expect(small.outside).toEqual(expect.arrayContaining(few.outside));
  },
);

describe("a bundle", () => {
  test("of holdfast/core and postgres() omits the capabilities that connect() includes", async () => {
    const capabilities =
      /(?:function|var) (?:runTransaction|writeOnce|watchFailover|startSharing)\b/g;
    expect((await bundle({ "./postgres": "connect" })).text.match(capabilities)).toHaveLength(4);
    expect((await bundle(CORE_AND_POSTGRES)).text.match(capabilities)).toBeNull();
  });

  test.each(["neon", "planetscale"])(
    "of holdfast/%s has no TCP driver, and transactions only with connect()",
    async (name) => {
      const parts = async (imports: Imports) =>
        (await bundle(imports)).text.match(/(?<=function |var )(?:runTransaction|postgres)\b/g)
          ?.sort();
      expect(await parts({ "./postgres": "connect" })).toEqual(["postgres", "runTransaction"]);
      expect(await parts({ [`./${name}`]: "connect" })).toEqual(["runTransaction"]);
      expect(await parts({ "./core": "createHoldfast", [`./${name}`]: name })).toBeUndefined();
    },
  );

  test.each([NEON, { "./compat/neon": "neon" }, { "./compat/planetscale": "Client" }])(
    "of %j imports no Node module",
    async (imports) => {
      expect((await bundle(imports)).outside.filter((name) => name.startsWith("node:"))).toEqual(
        [],
      );
    },
  );

  test("of the entries for edge runtimes builds where Node's modules cannot be resolved", async () => {
    const edge = Object.keys(entries()).filter((entry) => !/copy|pg|postgres/.test(entry));
    const all = Object.fromEntries(edge.map((entry) => [entry, "*"]));
    expect((await bundle(all, published, { external: [...PEERS] })).warnings).toEqual([]);
  });

  test("has a Durable Object only if the Worker uses it", async () => {
    const alarm = /\basync alarm\(/;
    expect(alarm.test((await bundle({ "./cloudflare": "*" })).text)).toBe(true);
    expect(alarm.test((await bundle({ "./cloudflare": "durableObject" })).text)).toBe(false);
    expect(alarm.test((await bundle({ "./postgres": "connect" })).text)).toBe(false);
  });

  test.each([WORKER, NEON])("of %j gets no duplicate keys from Next.js", async (imports) => {
    expect(duplicateKeysOnceInlined((await bundle(imports)).text)).toEqual([]);
  });

  test("of every entry gets no warning from esbuild", async () => {
    const all = Object.fromEntries(Object.keys(entries()).map((entry) => [entry, "*"]));
    // esbuild keeps quiet about what lies in node_modules.
    const outside = (entry: string): string =>
      join(project.built, "bundled", `${fileNameOf(entry)}.js`);
    expect((await bundle(all, outside)).warnings).toEqual([]);
  });
});

/**
 * SWC, the minifier of Next.js, moves an object that is used once into the place where it is spread. OpenNext bundles the
 * result with esbuild, which warns of each key that then stands twice.
 */
function duplicateKeysOnceInlined(text: string): string[] {
  const objects = new Map<string, ESTree.ObjectExpression>();
  const uses = new Map<string, number>();
  const spreads: [string, ESTree.ObjectExpression][] = [];
  new Visitor({
    Identifier: ({ name }) => void uses.set(name, (uses.get(name) ?? 0) + 1),
    VariableDeclarator({ id, init }) {
      if (id.type === "Identifier" && init?.type === "ObjectExpression") objects.set(id.name, init);
    },
    ObjectExpression(object) {
      for (const one of object.properties) {
        if (one.type !== "SpreadElement" || one.argument.type !== "Identifier") continue;
        spreads.push([one.argument.name, object]);
      }
    },
  }).visit(parseSync("bundle.js", text).program);
  // The declaration is one of the two.
  return spreads.filter(([name]) => uses.get(name) === 2).flatMap(([name, object]) =>
    keysOf(objects.get(name)).filter((key) => keysOf(object).includes(key))
      .map((key) => `${name}.${key}`)
  );
}

function keysOf(object: ESTree.ObjectExpression | undefined): string[] {
  return (object?.properties ?? []).flatMap((one) =>
    one.type === "Property" && one.key.type === "Identifier" ? [one.key.name] : []
  );
}
