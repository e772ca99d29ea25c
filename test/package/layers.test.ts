import { globSync, readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { expect, test } from "vitest";
import { DRIVER_LAYERS, LAYERS } from "../../scripts/layers.ts";
import { ROOT } from "../../scripts/step.ts";

type Import = readonly [from: string, to: string];

/** Every relative import and re-export of the shipped files, also of types and by `import()`. */
const IMPORTS: readonly Import[] = globSync(["mod.ts", "{src,adapters}/**/*.ts"], { cwd: ROOT })
  .map((file) => file.replaceAll("\\", "/"))
  .flatMap((file) =>
    [...readFileSync(join(ROOT, file), "utf8").matchAll(/(?:from|import\(?)\s*"(\.[^"]+)"/g)]
      .map(([, specifier = ""]): Import => [file, posix.join(posix.dirname(file), specifier)])
  );

/** The imports that are left when those that cannot be part of a circle are removed. */
function inCircles(imports: readonly Import[]): readonly Import[] {
  const importers = new Set(imports.map(([from]) => from));
  const imported = new Set(imports.map(([, to]) => to));
  const left = imports.filter(([from, to]) => imported.has(from) && importers.has(to));
  return left.length === imports.length ? left : inCircles(left);
}

/** The height of a file of `src/` in the stack. `errors.ts` is as low as `model/`. */
function layerOf(file: string): number {
  const [, folder = "", inside] = file.split("/");
  if (folder === "errors.ts") return 0;
  return [...LAYERS, "", "entries"].indexOf(inside === undefined ? "" : folder);
}

function foldersIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true })
    .filter((entry) => entry.isDirectory()).map(({ name }) => name).sort();
}

test("no file of src/ or adapters/ is in an import circle, types included", () => {
  expect(IMPORTS.length).toBeGreaterThan(3_000);
  expect(inCircles(IMPORTS)).toEqual([]);
});

test("a planted import circle is found", () => {
  const planted: Import = ["src/session.ts", "src/holdfast.ts"];
  expect(inCircles([...IMPORTS, planted])).toContainEqual(planted);
});

test("the lint knows every folder of src/ and of the driver", () => {
  expect(foldersIn("src")).toEqual([...LAYERS, "entries"].sort());
  expect(foldersIn("adapters/connectors/postgres")).toEqual([...DRIVER_LAYERS].sort());
});

test("a folder of src/ imports only the folders below it, types included", () => {
  const within = IMPORTS.filter((files) => files.every((file) => file.startsWith("src/")));
  expect(within.filter(([from, to]) => layerOf(to) > layerOf(from))).toEqual([]);
});

test("only the public classes lie directly in src/", () => {
  expect(globSync("*.ts", { cwd: join(ROOT, "src") }).sort())
    .toEqual([
      "errors.ts",
      "holdfast.ts",
      "lazy-sql.ts",
      "reserved.ts",
      "session.ts",
      "transaction.ts",
    ]);
});
