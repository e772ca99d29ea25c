/**
 * The lint rules. Many of them are the laws in `src/README.md`; `test/package/lint.test.ts` breaks each one on purpose
 * and expects to be told. Who may import whom is in `scripts/layers.ts`.
 */

import type { OxlintConfig } from "oxlint";
import { PURE } from "./scripts/layers.ts";
import { AMBIENT, AMBIENT_PROPERTIES, AWAITS, SERVER_STATES } from "./scripts/restricted-names.ts";

/** Globals forbidden in a place, each with its reason. */
function forbidGlobals(
  ...names: readonly (readonly [string, string])[]
): ["error", ...{ name: string; message: string }[]] {
  return ["error", ...names.map(([name, message]) => ({ name, message }))];
}

const config: OxlintConfig = {
  plugins: ["typescript", "import", "oxc", "unicorn", "vitest"],
  options: { typeAware: true, denyWarnings: true, reportUnusedDisableDirectives: "error" },
  categories: { correctness: "error" },
  ignorePatterns: ["dist/**", ".tmp/**"],
  rules: {
    "eqeqeq": "error",
    "no-var": "error",
    "prefer-const": "error",
    // Comments do not count: the limit must not be a reason to cut one.
    "max-lines": ["error", { max: 500, skipComments: true, skipBlankLines: true }],
    "import/no-default-export": "error",
    "unicorn/filename-case": ["error", { case: "kebabCase" }],
    "typescript/no-explicit-any": "error",
    "typescript/no-namespace": "error",
    "typescript/no-floating-promises": "error",
    "typescript/no-misused-promises": "error",
    "typescript/only-throw-error": "error",
    "typescript/switch-exhaustiveness-check": "error",
    // Also refuses `import("…").Type`, which the check of the layers does not see.
    "typescript/consistent-type-imports": "error",
    "vitest/no-focused-tests": "error",
    "vitest/expect-expect": ["error", {
      assertFunctionNames: ["expect", "expectTypeOf", "fc.assert"],
    }],
    // A property over many inputs expects different things of different ones.
    "vitest/no-conditional-expect": "off",
    // A callback that has to return nothing discards its expression, as in `() => void await query()`.
    "typescript/no-meaningless-void-operator": "off",
    // An array made at its final length is what a ring buffer wants.
    "unicorn/no-new-array": "off",
  },
  overrides: [
    // Tools, Workers and routes take their module's default export.
    {
      files: [
        "*.config.ts",
        "test/**/{compat,fleet,http,memory,promises,requests,workerd}/**/*-worker.ts",
        "test/system/matrix/runtimes/workers-entry.ts",
        "bench/edge/edge-worker.ts",
        "bench/workloads/request-worker.ts",
        "bench/worker/programs/*-worker.ts",
        "examples/**/worker.ts",
        "examples/payments/src/service.ts",
        "test/package/examples/payments-on-postgres-js/service.ts",
        "examples/next/app/*.tsx",
        "examples/vercel-edge/api/*.ts",
      ],
      rules: { "import/no-default-export": "off" },
    },
    // All that is shipped.
    {
      files: ["./mod.ts", "src/**/*.ts", "adapters/**/*.ts"],
      rules: {
        "no-console": "error",
        // A `switch` counts as one decision, and so does each `?.` and each default value.
        "complexity": ["error", { max: 25, variant: "modified" }],
        "max-params": ["error", { max: 4 }],
        "import/no-cycle": ["error", { ignoreTypes: true }],
        "typescript/no-non-null-assertion": "error",
        "typescript/no-unsafe-argument": "error",
        "typescript/no-unsafe-assignment": "error",
        "typescript/no-unsafe-call": "error",
        "typescript/no-unsafe-member-access": "error",
        "typescript/no-unsafe-return": "error",
      },
    },
    // The places whose work is to write there.
    {
      files: ["adapters/telemetry/alerts/console.ts", "adapters/telemetry/log/to-log.ts"],
      rules: { "no-console": "off" },
    },
    // The core.
    {
      files: ["./mod.ts", "src/**/*.ts"],
      rules: {
        "no-restricted-globals": forbidGlobals(...AMBIENT),
        "no-restricted-properties": ["error", ...AMBIENT_PROPERTIES],
      },
    },
    // Selection, waiting and the statistics know a server by its description.
    {
      files: [
        "src/{routing,call/selection,call/unanswered,failover/waiting}/**/*.ts",
        "src/{call/to-error,client/statistics}.ts",
      ],
      rules: { "no-restricted-properties": ["error", ...AMBIENT_PROPERTIES, ...SERVER_STATES] },
    },
    // Decisions are pure: no async function, no promise made (a port may name one as a type).
    {
      files: [
        "src/**/rules/**/*.ts",
        `src/{${PURE.join(",")}}/**/*.ts`,
        "src/routing/balance/**/*.ts",
        "src/health/server-description.ts",
        "src/errors.ts",
      ],
      rules: {
        "oxc/no-async-await": "error",
        "no-restricted-globals": forbidGlobals(
          ...AMBIENT,
          ["Promise", AWAITS],
          ["AbortController", AWAITS],
        ),
      },
    },
  ],
};

export default config;
