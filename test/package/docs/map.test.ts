import { existsSync, globSync, readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { describe, expect, test } from "vitest";
import { ROOT } from "../../../scripts/step.ts";

const SRC = join(ROOT, "src");
const map = readFileSync(join(SRC, "README.md"), "utf8");
/** Everything in backticks. */
const quoted: readonly string[] = [...map.matchAll(/`([^`\n]+)`/g)].map(([, text]) => text ?? "");

describe("src/README.md", () => {
  test("names every folder of src/ that holds something", () => {
    const folders = readdirSync(SRC, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && readdirSync(join(SRC, entry.name)).length > 0)
      .map((entry) => `${entry.name}/`);
    expect(folders.length).toBeGreaterThan(5);
    expect(folders.filter((folder) => !quoted.includes(folder))).toEqual([]);
  });

  test("mentions only files and folders that exist", () => {
    const mentioned = quoted.filter((text) => /^[\w./-]+(?:\.ts|\/)$/.test(text));
    expect(mentioned.length).toBeGreaterThan(40);
    expect(mentioned.filter((path) => path !== "rules/" && !isThere(path))).toEqual([]);
  });

  test("mentions each step of a query's path that call/query.ts announces", () => {
    const query = readFileSync(join(SRC, "call", "query.ts"), "utf8");
    const [, path] = /(prepare → [a-z →]+[a-z])/.exec(query) ?? [];
    const steps = path?.split(" → ") ?? [];
    expect(steps.length).toBe(6);
    for (const step of steps) expect(map).toMatch(new RegExp(`^\\| ${step} `, "m"));
  });
});

describe("adapters/README.md", () => {
  const page = readFileSync(join(ROOT, "adapters/README.md"), "utf8");
  const cwd = join(ROOT, "adapters");

  test("names every adapter", () => {
    const folders = globSync("*/*/", { cwd }).map((path) => basename(path));
    expect(folders).toContain("redis");
    expect(folders.filter((name) => !page.includes(`${name}/\``))).toEqual([]);
  });

  test("mentions only files and folders that exist", () => {
    const mentioned = page.match(/(?<=`)[\w./-]+(?:\.ts|\.md|\/)(?=`)/g) ?? [];
    expect(mentioned.length).toBeGreaterThan(40);
    expect(mentioned.filter((path) => globSync(`{.,..,*}/${path}`, { cwd }).length === 0))
      .toEqual([]);
  });
});

/** Whether a path is one from the project's folder or from src/; a bare file may lie deeper in src/. */
function isThere(path: string): boolean {
  return existsSync(join(ROOT, path)) || existsSync(join(SRC, path)) ||
    (!path.includes("/") && globSync(`{src,adapters}/**/${path}`, { cwd: ROOT }).length > 0);
}
