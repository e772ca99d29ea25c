import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, join, relative } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { globalsOf } from "./globals.ts";
import { installPacked, type PackedProject } from "./packed.ts";

/** Statements at the start of a line, and dynamic imports: "from" and "import" stand in messages as well. */
const SPECIFIERS: RegExp =
  /(?:^import\s*(?:[\w$*{},\s]+\sfrom\s*)?|^export\s[\w$*{},\s]+\sfrom\s*|\bimport\s*\(\s*)["']([^"']+)["']/gm;
/** A Worker has to be known for what it is, so the places and the one that tells them apart come along. */
const RUNTIMES = [
  "web",
  "web-clock",
  "fake-timers",
  "timer-delay",
  "connect-limit",
  "connect-slots",
  "workers",
  "here",
  "signer",
  "temporal",
  "buffer-of",
  "body-context",
  "bun-request",
  "bun-response",
  "unique-id",
  "print",
  "instances",
  "async-local",
  "serverless",
  "prerender",
  "next-render",
  "outside-request",
].map((
  name,
) => join("adapters", "shared", "runtimes", `${name}.js`));
/** `sessionPerRequest`. */
const OF_REQUESTS = /^adapters[\\/]integrations[\\/]requests[\\/]/;

function specifiersOf(source: string): string[] {
  const code = source.replaceAll(/\/\*[\s\S]*?\*\//g, "");
  return [...code.matchAll(SPECIFIERS)].map(([, specifier = ""]) => specifier);
}

/** Every file `entry` leads to (relative to `root`), and every specifier that is not a file. */
function walk(root: string, entry: string): { files: Map<string, string>; outside: string[] } {
  const files = new Map<string, string>();
  const outside: string[] = [];
  const queue = [join(root, entry)];
  for (let file = queue.pop(); file !== undefined; file = queue.pop()) {
    const name = relative(root, file);
    if (files.has(name)) continue;
    const source = readFileSync(file, "utf8");
    files.set(name, source);
    for (const specifier of specifiersOf(source)) {
      if (specifier.startsWith(".")) queue.push(join(dirname(file), specifier));
      else outside.push(`${name}: ${specifier}`);
    }
  }
  return { files, outside };
}

describe("dist/mod.js", () => {
  let project: PackedProject;
  let files = new Map<string, string>();
  let outside: string[] = [];
  beforeAll(async () => {
    project = await installPacked([]);
    ({ files, outside } = walk(project.built, "mod.js"));
  });
  afterAll(() => project?.[Symbol.dispose]());

  /** Who uses one of these globals, but for the runtimes, which are there for it. */
  const usersOf = async (...globals: string[]): Promise<string[]> => {
    const others = [...files].filter(([name]) => !RUNTIMES.includes(name));
    const used = await Promise.all(
      others.map(async ([name, source]) =>
        (await globalsOf(source, globals)).map((global) => `${name}: ${global}`)
      ),
    );
    return used.flat();
  };

  test("imports the query path", () => {
    expect([...files.keys()]).toContain(join("src", "call", "query.js"));
  });
  test("imports no package and no runtime module", () => {
    expect(outside).toEqual([]);
  });
  test("uses runtime-specific globals only in the runtime adapters", async () => {
    expect(await usersOf("Deno", "Bun", "process", "Buffer", "globalThis", "WebSocketPair"))
      .toEqual([]);
  });
  test("imports only the runtime and request adapters", () => {
    const adapters = [...files.keys()].filter((name) => name.startsWith("adapters"));
    expect(adapters.filter((name) => !RUNTIMES.includes(name) && !OF_REQUESTS.test(name))).toEqual(
      [],
    );
  });
  test("uses the clock, timers and randomness only in the runtime adapters", async () => {
    const timers = ["setTimeout", "setInterval", "setImmediate", "queueMicrotask"];
    expect(await usersOf(...timers, "performance", "Math.random", "Date", "crypto", "fetch"))
      .toEqual([]);
  });
  test("imports files with their .js extension", () => {
    const loose = [...files.values()].flatMap(specifiersOf).filter((name) => !name.endsWith(".js"));
    expect(loose.filter((name) => !isBuiltin(name))).toEqual([]);
  });
});
