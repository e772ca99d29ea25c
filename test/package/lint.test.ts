import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { LAYERS } from "../../scripts/layers.ts";
import { ROOT, run } from "../../scripts/step.ts";

/** A file that breaks one rule (or, without a rule, none). */
interface Planted {
  readonly rule?: string;
  readonly file: string;
  readonly source: string;
}

const IMPORTS = "eslint(no-restricted-imports)";
const GLOBALS = "eslint(no-restricted-globals)";
const PROPERTIES = "eslint(no-restricted-properties)";

function imports(file: string, specifier: string): Planted {
  return { rule: IMPORTS, file, source: `export * from "${specifier}";\n` };
}
function allows(file: string, specifier: string): Planted {
  return { file, source: `export * from "${specifier}";\n` };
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
  // The order of folders.
  ...LAYERS.flatMap((layer, index) => [
    ...LAYERS.slice(index + 1, index + 2).flatMap((above) => [
      imports(`src/${layer}/a.ts`, `../${above}/b.ts`),
      imports(`src/${layer}/rules/a.ts`, `../../${above}/rules/b.ts`),
    ]),
    imports(`src/${layer}/b.ts`, "../holdfast.ts"),
    imports(`src/${layer}/c.ts`, "../../adapters/shared/runtimes/here.ts"),
    imports(`src/${layer}/d.ts`, "postgres"),
    imports(`src/${layer}/e.ts`, "node:fs"),
    imports(`src/${layer}/rules/c.ts`, "../../holdfast.ts"),
  ]),
  imports("src/call/probing.ts", "../health/probes/probe.ts"),
  imports("src/health/probing.ts", "./probes/probe.ts"),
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
  imports("src/model/f.ts", "../client/settings.ts"),
  imports("src/health/rules/d.ts", "../recovery.ts"),
  imports("src/health/rules/sub.ts", "../probes/probe.ts"),
  imports("src/sharing/rules/other.ts", "../../health/recovery.ts"),
  imports("src/sharing/rules/d.ts", "../../health/probes/probe.ts"),
  imports("src/errors.ts", "./options.ts"),
  imports("src/options.ts", "../adapters/connectors/postgres/mod.ts"),
  imports("src/reserved.ts", "../mod.ts"),
  imports("src/transaction.ts", "./entries/core.ts"),
  imports("src/entries/a.ts", "../../adapters/connectors/postgres/mod.ts"),
  imports("src/session.ts", "postgres"),
  imports("mod.ts", "./adapters/shared/runtimes/here.ts"),
  imports("adapters/connectors/remote/a.ts", "../../../src/call/query.ts"),
  imports("adapters/connectors/remote/b.ts", "../../../src/holdfast.ts"),
  imports("adapters/connectors/remote/c.ts", "../../../mod.ts"),
  imports("adapters/connectors/remote/d.ts", "../scripted/mod.ts"),
  imports("adapters/connectors/neon/a.ts", "../../postgres/mod.ts"),
  imports("adapters/shared/postgres/protocol/a.ts", "../types/codecs.ts"),
  imports("adapters/shared/postgres/config/a.ts", "../connection/socket.ts"),
  imports("adapters/connectors/postgres/connection/statements/a.ts", "../../connector/open.ts"),
  imports("adapters/connectors/postgres/connection/a.ts", "postgres"),
  imports("adapters/connectors/postgres/connector/a.ts", "../../../src/call/query.ts"),
  imports("adapters/integrations/kysely/b.ts", "../postgres/connection/socket.ts"),
  imports("adapters/integrations/cloudflare/a.ts", "../../src/call/query.ts"),
  imports("adapters/integrations/cloudflare/b.ts", "../../src/outcomes/classify-failure.ts"),
  imports("adapters/integrations/cloudflare/c.ts", "../stores/deno-kv/mod.ts"),
  imports("adapters/integrations/cloudflare/d.ts", "../stores/redis/mod.ts"),
  imports("adapters/integrations/cloudflare/e.ts", "../postgres/mod.ts"),
  imports("adapters/integrations/kysely/a.ts", "../postgres/mod.ts"),
  imports("adapters/integrations/drizzle/a.ts", "../../src/session.ts"),
  imports("adapters/integrations/cloudflare/f.ts", "cloudflare:workers"),
  imports("adapters/telemetry/alerts/a.ts", "../../src/observability/rules/alerts.ts"),
  imports("adapters/telemetry/alerts/b.ts", "../runtimes/web.ts"),
  imports("adapters/shared/runtimes/bun.ts", "../../src/outcomes/classify-failure.ts"),
  imports("examples/a.ts", "../src/holdfast.ts"),
  {
    rule: "typescript(consistent-type-imports)",
    file: "src/topology/rules/hidden.ts",
    source: `export type Hidden = import("../../health/rules/score.ts").Score;\n`,
  },
  {
    rule: IMPORTS,
    file: "src/topology/rules/lazy.ts",
    source: `export const lazy = (): unknown => import("../../health/rules/score.ts");\n`,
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
  allows("src/model/fine.ts", "./endpoint.ts"),
  allows("src/time/fine.ts", "../model/endpoint.ts"),
  allows("src/outcomes/fine.ts", "../errors.ts"),
  allows("src/health/fine.ts", "../pool/pool.ts"),
  allows("src/health/rules/fine.ts", "../../errors.ts"),
  allows("src/health/rules/fine-too.ts", "../../model/endpoint.ts"),
  allows("src/sharing/rules/fine.ts", "../../health/rules/circuit-breaker.ts"),
  allows("src/sharing/rules/fine-too.ts", "./step.ts"),
  allows("src/client/fine.ts", "../exactly-once/state.ts"),
  allows("test/support/cluster/mod.ts", "./fine.ts"),
  allows("adapters/connectors/postgres/mod.ts", "./fine.ts"),
  allows("src/entries/fine.ts", "../../adapters/shared/runtimes/here.ts"),
  allows("src/fine-too.ts", "./drive/query.ts"),
  allows("adapters/connectors/remote/fine.ts", "../../../src/ports/connector.ts"),
  allows("adapters/connectors/remote/fine-too.ts", "../../../src/model/failure.ts"),
  { file: "adapters/telemetry/alerts/console.ts", source: `console.log("here");\nexport {};\n` },
  allows("adapters/integrations/cloudflare/fine.ts", "../../src/holdfast.ts"),
  allows("adapters/integrations/cloudflare/fine-too.ts", "../stores/durable-object/mod.ts"),
  allows("adapters/integrations/cloudflare/fine-as-well.ts", "../runtimes/workers.ts"),
  allows("adapters/telemetry/alerts/fine.ts", "../../src/ports/connector.ts"),
  allows("adapters/connectors/postgres/connection/fine.ts", "../types/codecs.ts"),
  allows("adapters/connectors/neon/fine.ts", "../../postgres/admin/lag.ts"),
  allows("adapters/connectors/remote/node.ts", "node:net"),
  allows("adapters/shared/query-builders/fine.ts", "../postgres/types/put.ts"),
  allows("src/call/asking.ts", "../health/probes/requests.ts"),
  allows("src/health/probes/probing.ts", "./probe.ts"),
  {
    file: "src/routing/options.ts",
    source: "export const read = (settings: { circuit: 1 }): 1 => settings.circuit;\n",
  },
  allows("examples/fine.ts", "../mod.ts"),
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
  test("oxlint.config.ts allows imports of lower folders, and await outside rules/", () => {
    const reported = FINE.map(({ file }) => ({ file, codes: codesOf(file) }));
    expect(reported.filter(({ codes }) => codes.length > 0)).toEqual([]);
  });
});
