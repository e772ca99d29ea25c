import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT, run } from "../../scripts/step.ts";

/** A file that breaks one rule (or, without a rule, none). */
interface Planted {
  readonly rule?: string;
  readonly file: string;
  readonly source: string;
}

const GLOBALS = "eslint(no-restricted-globals)";
const PROPERTIES = "eslint(no-restricted-properties)";

function withPaths(paths: number): string {
  const branches = Array.from({ length: paths - 1 }, (_, at) => `if (n === ${at}) return 1;`);
  return `export function decide(n: number): number { ${branches.join(" ")} return 0; }\n`;
}
function reads(file: string, name: string): Planted {
  return { rule: GLOBALS, file, source: `export const it: unknown = ${name};\n` };
}

const AMBIENT: readonly string[] = [
  "Date",
  "performance",
  "setTimeout",
  "setInterval",
  "setImmediate",
  "crypto",
  "queueMicrotask",
  "process",
  "Buffer",
  "Deno",
  "Bun",
  "globalThis",
  "self",
  "fetch",
];

const FAULTS: readonly Planted[] = [
  ...["routing", "call/selection", "failover/waiting"].flatMap((folder) =>
    ["(one: { health: 1 }): 1 => one.health", "({ circuit }: { circuit: 1 }): 1 => circuit"].map((
      read,
      n,
    ) => ({
      rule: PROPERTIES,
      file: `src/${folder}/state-${n}.ts`,
      source: `export const read = ${read};\n`,
    }))
  ),
  {
    rule: "typescript(consistent-type-imports)",
    file: "src/topology/rules/hidden.ts",
    source: `export type Hidden = import("../../health/rules/score.ts").Score;\n`,
  },
  // Law 3 and law 2.
  ...AMBIENT.flatMap((name) => [
    reads(`src/call/reads-${name.toLowerCase()}.ts`, name),
    reads(`src/health/rules/reads-${name.toLowerCase()}.ts`, name),
  ]),
  reads("src/holdfast.ts", "performance"),
  reads("src/routing/rules/promise.ts", "Promise"),
  {
    rule: PROPERTIES,
    file: "src/routing/balance/chance.ts",
    source: "export const draw = (): number => Math.random();\n",
  },
  {
    rule: PROPERTIES,
    file: "src/call/limit.ts",
    source: "export const limit = (ms: number): AbortSignal => AbortSignal.timeout(ms);\n",
  },
  {
    rule: "oxc(no-async-await)",
    file: "src/outcomes/later.ts",
    source: "export async function later(): Promise<void> {}\n",
  },
  {
    rule: "eslint(no-console)",
    file: "src/call/log.ts",
    source: `console.log("here");\nexport {};\n`,
  },
  {
    rule: "eslint(no-console)",
    file: "adapters/telemetry/alerts/webhook.ts",
    source: `console.log("here");\nexport {};\n`,
  },
  // House rules.
  { rule: "eslint(complexity)", file: "src/routing/paths.ts", source: withPaths(26) },
  {
    rule: "typescript(no-floating-promises)",
    file: "src/call/floating.ts",
    source:
      "const work = async (): Promise<void> => {};\nexport const go = (): void => {\n  work();\n};\n",
  },
  {
    rule: "typescript(no-misused-promises)",
    file: "adapters/shared/runtimes/misused.ts",
    source: "export const go = (all: number[]): void => all.forEach(async () => {});\n",
  },
  {
    rule: "typescript(switch-exhaustiveness-check)",
    file: "src/routing/half.ts",
    source:
      `export function half(word: "a" | "b"): void {\n  switch (word) {\n    case "a":\n      return;\n  }\n}\n`,
  },
  {
    rule: "typescript(no-explicit-any)",
    file: "src/routing/any.ts",
    source: "export type Loose = any;\n",
  },
  {
    rule: "typescript(no-unsafe-return)",
    file: "src/routing/leak.ts",
    source: "export const leak = (text: string): { a: 1 } => JSON.parse(text);\n",
  },
  {
    rule: "typescript(no-non-null-assertion)",
    file: "src/routing/sure.ts",
    source: "export const sure = (all: number[]): number => all[0]!;\n",
  },
  {
    rule: "import(no-default-export)",
    file: "src/routing/nameless.ts",
    source: "export default 1;\n",
  },
  {
    rule: "eslint(max-params)",
    file: "src/routing/many.ts",
    source: "export const f = (a: 1, b: 1, c: 1, d: 1, e: 1): number => a + b + c + d + e;\n",
  },
  {
    rule: "eslint(max-lines)",
    file: "src/routing/long.ts",
    source: Array.from({ length: 501 }, (_, line) => `export const a${line} = ${line};\n`).join(""),
  },
  {
    rule: "unicorn(filename-case)",
    file: "src/routing/camelCase.ts",
    source: "export {};\n",
  },
  {
    rule: "vitest(no-focused-tests)",
    file: "test/src/routing/focus.test.ts",
    source: `import { test } from "vitest";\ntest.only("f() is alone", () => {});\n`,
  },
];

const FINE: readonly Planted[] = [
  { file: "src/routing/fewer-paths.ts", source: withPaths(25) },
  { file: "adapters/telemetry/alerts/console.ts", source: `console.log("here");\nexport {};\n` },
  {
    file: "src/routing/options.ts",
    source: "export const read = (settings: { circuit: 1 }): 1 => settings.circuit;\n",
  },
  {
    file: "adapters/shared/runtimes/clock.ts",
    source: "export const t: number = performance.now();\n",
  },
  {
    file: "src/call/awaits.ts",
    source: "export async function done(work: Promise<void>): Promise<void> {\n  await work;\n}\n",
  },
];

interface Diagnostic {
  readonly code: string;
  readonly filename: string;
}

describe("oxlint.config.ts", () => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-lint-"));
  let diagnostics: readonly Diagnostic[] = [];
  const codesOf = (file: string): string[] =>
    diagnostics.filter(({ filename }) => filename.endsWith(file)).map(({ code }) => code);

  beforeAll(async () => {
    for (const file of ["oxlint.config.ts", "scripts/layers.ts", "scripts/restricted-names.ts"]) {
      cpSync(join(ROOT, file), join(folder, file));
    }
    writeFileSync(
      join(folder, "tsconfig.json"),
      JSON.stringify({
        compilerOptions: { module: "NodeNext", target: "ES2023", strict: true, noEmit: true },
      }),
    );
    for (const { file, source } of [...FAULTS, ...FINE]) {
      mkdirSync(dirname(join(folder, file)), { recursive: true });
      writeFileSync(join(folder, file), source);
    }
    const ended = await run("oxlint", ["--format=json", "--config", "oxlint.config.ts"], folder);
    diagnostics = (JSON.parse(ended.stdout) as { diagnostics: Diagnostic[] }).diagnostics;
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  const rules = [...new Set(FAULTS.map(({ rule }) => rule))];
  test.each(rules)("oxlint.config.ts reports every planted breach of %s", (rule) => {
    const planted = FAULTS.filter((fault) => fault.rule === rule).map(({ file }) => file);
    expect(planted.filter((file) => !codesOf(file).includes(rule ?? ""))).toEqual([]);
  });
  test("oxlint.config.ts allows what the rules do not mean", () => {
    const reported = FINE.map(({ file }) => ({ file, codes: codesOf(file) }));
    expect(reported.filter(({ codes }) => codes.length > 0)).toEqual([]);
  });
});
