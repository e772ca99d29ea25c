import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type ForeignWrite, foreignWrites } from "../../scripts/owners.ts";

const DECLARATIONS = {
  "src/model/topology.ts": "export interface Load { lagMs: number; credit: number }",
  "src/health/state.ts": `
    export type CancelSet = Set<() => void>;
    export interface HealthEndpoint {
      failed: number;
      reason?: string;
      readonly running: number;
      readonly probes: { endedAt: number };
      readonly seen: Map<string, number>;
      readonly cancels: CancelSet;
    }
    export interface HealthHooks { onSlow?(): void }
    export interface HealthOperation { attempts: number }
    export class Holder { isTainted = false; add(): void {} }`,
};

const PRELUDE = `
  import type { Load } from "../model/topology.ts";
  import { type HealthEndpoint, type HealthOperation, Holder } from "../health/state.ts";
  declare const endpoint: HealthEndpoint, operation: HealthOperation, load: Load, own: { holder: Holder };
`;

/** Code in `src/routing/`, and the field of `src/health/` that it changes. */
const REFUSED = [
  ["endpoint.failed = 0;", "HealthEndpoint.failed"],
  ["endpoint.failed++;", "HealthEndpoint.failed"],
  ["endpoint.reason ??= '';", "HealthEndpoint.reason"],
  ["delete endpoint.reason;", "HealthEndpoint.reason"],
  ["endpoint['failed'] = 0;", "HealthEndpoint.failed"],
  ["[endpoint.failed] = [0];", "HealthEndpoint.failed"],
  ["const { probes } = endpoint; probes.endedAt = 0;", "{}.endedAt"],
  ["Object.assign(endpoint, { failed: 0 });", "HealthEndpoint.failed"],
  ["endpoint.seen.set('a', 1);", "HealthEndpoint.seen"],
  ["const { seen: renamed } = endpoint; renamed.clear();", "HealthEndpoint.seen"],
  [
    "interface Again extends HealthEndpoint { failed: number } (endpoint as Again).failed = 0;",
    "HealthEndpoint.failed",
  ],
  ["const alias = endpoint.seen; alias.clear();", "HealthEndpoint.seen"],
  ["[endpoint].at(0)?.seen.clear();", "HealthEndpoint.seen"],
  ["const patch = { failed: 0 }; Object.assign(endpoint, patch);", "HealthEndpoint.failed"],
  ["(endpoint.failed as number) = 0;", "HealthEndpoint.failed"],
  ["load.lagMs = 0;", "Load.lagMs"],
] as const;

const ALLOWED = [
  "operation.attempts++;",
  "interface Owned extends HealthEndpoint { running: number } (endpoint as Owned).running++;",
  "load.credit = 0;",
  "endpoint.cancels.add(() => {});",
  "own.holder.add();",
  "class Heir extends Holder { taint(): void { this.isTainted = true; } }",
  "endpoint.seen.get(String(-endpoint.failed));",
];

const root = mkdtempSync(join(tmpdir(), "holdfast-owners-"));
const cases = [...REFUSED.map(([code]) => code), ...ALLOWED];
let writes: readonly ForeignWrite[] = [];

function fieldsChangedBy(code: string): string[] {
  const file = `src/routing/case-${cases.indexOf(code)}.ts`;
  return writes.filter((one) => one.file === file).map(({ field, owner }) => `${owner} ${field}`);
}

beforeAll(() => {
  const files = {
    "tsconfig.json": JSON.stringify({
      compilerOptions: { module: "Preserve", target: "ES2023", strict: true, types: [] },
    }),
    ...DECLARATIONS,
    ...Object.fromEntries(cases.map((code, i) => [`src/routing/case-${i}.ts`, PRELUDE + code])),
    "src/health/hook.ts":
      `import type { HealthHooks } from "./state.ts"; ({} as HealthHooks).onSlow = () => {};`,
    "src/health/own.ts": `${PRELUDE} endpoint.failed++; load.lagMs = 0;`,
  };
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), text);
  }
  writes = foreignWrites(root);
});

afterAll(() => rmSync(root, { recursive: true }));

test.each(REFUSED)("another folder may not run %s", (code, field) => {
  expect(fieldsChangedBy(code)).toEqual([`health ${field}`]);
});

test.each(ALLOWED)("another folder may run %s", (code) => {
  expect(fieldsChangedBy(code)).toEqual([]);
});

test("a folder may change its own fields", () => {
  expect(writes.filter(({ file }) => file === "src/health/own.ts")).toEqual([]);
});

test("a folder may not set a hook that it declares", () => {
  expect(writes.filter(({ file }) => file === "src/health/hook.ts")).toMatchObject([{
    field: "HealthHooks.onSlow",
    owner: "client",
  }]);
});
