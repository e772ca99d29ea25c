import { existsSync } from "node:fs";
import { join, posix } from "node:path";
import { expect, test } from "vitest";
import { IMPORT_RULES, PURE } from "../../scripts/layers.ts";
import { ROOT } from "../../scripts/step.ts";
import {
  filesIn,
  type Import,
  importsIn,
  inCircles,
  isAllowed,
  partsOf,
} from "../../scripts/imports.ts";

const FILES = filesIn();
const IMPORTS = importsIn();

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

test("a planted import circle is found", () => {
  expect(IMPORTS.length).toBeGreaterThan(3_000);
  const planted: Import = ["src/session.ts", "src/holdfast.ts"];
  expect(inCircles([...IMPORTS, planted])).toContainEqual(planted);
});
