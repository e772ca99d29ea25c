import { globSync, readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { describe, expect, test } from "vitest";
import { DRIVER_LAYERS, LAYERS } from "../../oxlint.config.ts";
import { ROOT } from "../../scripts/step.ts";

const SRC = join(ROOT, "src");

/** The folder of `src/` that a file belongs to; `ports.ts` and `errors.ts` are as low as `model/`. */
function layerOf(file: string): number {
  if (file === "ports.ts" || file === "errors.ts") return 0;
  const [folder = "", inside] = file.split("/");
  return inside === undefined ? LAYERS.length : LAYERS.indexOf(folder);
}

/** Every import within a folder, types included. */
function* importsWithin(root: string): Generator<readonly [from: string, to: string]> {
  for (const file of globSync("**/*.ts", { cwd: root }).map((one) => one.replaceAll("\\", "/"))) {
    const source = readFileSync(join(root, file), "utf8");
    for (const [, specifier = ""] of source.matchAll(/(?:from|import\()\s*"(\.[^"]+)"/g)) {
      const to = posix.join(posix.dirname(file), specifier);
      if (!to.startsWith("..")) yield [file, to];
    }
  }
}

describe("the folders of src/", () => {
  test("are all in the order of oxlint.config.ts", () => {
    const folders = readdirSync(SRC, { withFileTypes: true }).filter((entry) =>
      entry.isDirectory() && readdirSync(join(SRC, entry.name)).length > 0
    );
    expect(folders.map(({ name }) => name).sort()).toEqual([...LAYERS].sort());
  });

  test("import only what lies below them, types included: so there is no circle", () => {
    const all = [...importsWithin(SRC)];
    expect(all.length).toBeGreaterThan(1_000);
    expect(all.filter(([from, to]) => layerOf(to) > layerOf(from))).toEqual([]);
  });
});

describe("the PostgreSQL driver", () => {
  const root = join(ROOT, "adapters/postgres");

  test("has the folders that the lint knows", () => {
    const folders = readdirSync(root, { withFileTypes: true }).filter((one) => one.isDirectory());
    expect(folders.map(({ name }) => name).sort()).toEqual([...DRIVER_LAYERS].sort());
  });

  test("has no import circle among its files, types included", () => {
    let left = [...importsWithin(root)];
    expect(left.length).toBeGreaterThan(100);
    // An import of a file that imports nothing more is part of no circle.
    for (let before = Infinity; left.length < before;) {
      before = left.length;
      const importers = new Set(left.map(([from]) => from));
      left = left.filter(([, to]) => importers.has(to));
    }
    expect(left).toEqual([]);
  });
});
