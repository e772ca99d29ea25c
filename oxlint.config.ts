/**
 * The lint rules. Many of them are the laws and the order of folders in `src/README.md`; `test/package/lint.test.ts` breaks
 * each one on purpose and expects to be told.
 */

import type { OxlintConfig, OxlintOverride } from "oxlint";
import { DRIVER_LAYERS, LAYERS, PURE } from "./scripts/layers.ts";
import { AMBIENT, AMBIENT_PROPERTIES, AWAITS, SERVER_STATES } from "./scripts/restricted-names.ts";

type ImportPattern = {
  group?: string[];
  allowImportNames?: string[];
  regex?: string;
  message: string;
};

/** The imports one folder may not make. The last override that matches a file wins. */
function forbidImports(files: string[], ...patterns: ImportPattern[]): OxlintOverride {
  return { files, rules: { "no-restricted-imports": ["error", { patterns }] } };
}

/** Globals forbidden in a place, each with its reason. */
function forbidGlobals(
  ...names: readonly (readonly [string, string])[]
): ["error", ...{ name: string; message: string }[]] {
  return ["error", ...names.map(([name, message]) => ({ name, message }))];
}

const NO_PACKAGE: ImportPattern = {
  regex: "^[^.]",
  message: "The core imports no package and no runtime (src/README.md, law 3).",
};
const NOTHING_OUTSIDE_SRC: ImportPattern = {
  group: ["**/adapters/**", "**/mod.ts", "!**/balance/mod.ts"],
  message: "The core imports nothing outside src/ (src/README.md, law 3).",
};
const NO_PROBE: ImportPattern = {
  group: ["**/probes/{probe,comparisons}.ts"],
  message: "Only the monitor starts probes: ask it by health/probes/requests.ts (src/README.md).",
};
/** One folder of `src/`: it imports what lies below it, and its rules import no more than rules. */
function layer(name: string, index: number): OxlintOverride[] {
  const above = [...LAYERS.slice(index + 1), "entries"].map((other) => `**/../${other}/**`);
  const order: ImportPattern = {
    group: above,
    message:
      `src/${name}/ lies below that folder; declare a hook there, and let client/ fill it (src/README.md).`,
  };
  const patterns = [NO_PACKAGE, NOTHING_OUTSIDE_SRC, NO_PROBE, order];
  const own = {
    message: "Of the files of src/ itself a folder imports errors.ts only.",
  };
  return [
    forbidImports([`src/${name}/*.ts`], ...patterns, {
      group: ["../*.ts", "!../errors.ts"],
      ...own,
    }),
    forbidImports([`src/${name}/*/**/*.ts`], ...patterns, {
      group: ["../../*.ts", "!../../errors.ts"],
      ...own,
    }),
    ...[["*.ts", "../"], ["*/*.ts", "../../"]].map(([files, up]) =>
      forbidImports([`src/${name}/rules/${files}`], ...patterns, {
        group: [
          `${up}*.ts`,
          `${up}../*.ts`,
          `!${up}../errors.ts`,
          `${up}../*/*.ts`,
          "**/{probes,waiting,unanswered,retry,pipelining}/*.ts",
          ...PURE.map((pure) => `!${up}../${pure}/*.ts`),
        ],
        message:
          "What lies under rules/ imports only rules and what is pure (src/README.md, law 3).",
      })
    ),
  ];
}

const CORE_TYPES_ONLY: ImportPattern = {
  group: [
    "**/src/*",
    "**/src/*/**",
    "!**/src/{model,time,ports,statement}",
    "!**/src/{model,time,ports,statement}/**",
    "!**/src/errors.ts",
  ],
  message:
    "An adapter imports only model/, time/, ports/, statement/ and errors.ts of the core (src/README.md, law 8).",
};

/** An adapter's imports; `up` leads from the file to the folder of all adapters of its kind. */
function ownAdapterOnly(up: string): ImportPattern[] {
  return [
    CORE_TYPES_ONLY,
    { group: ["**/../mod.ts"], message: "An adapter imports the core's own files." },
    {
      // Everything but http-shared/ and wire/; and of the driver, its entry and its connector.
      regex: `^${up}(?:[a-gi-vx-z]|h[^t]|w[^i]|\\.\\./postgres/(?:mod|connector/))`,
      message:
        "An adapter imports no other adapter (src/README.md, law 8), but for http-shared/ and the lower layers of adapters/connectors/postgres/.",
    },
  ];
}

/** One folder of the driver: it imports those before it, modules of the runtime, and no package. */
function driverLayer(name: string, index: number): OxlintOverride {
  const above = DRIVER_LAYERS.slice(index + 1).map((other) => `**/../${other}/**`);
  return forbidImports([`adapters/connectors/postgres/${name}/**/*.ts`], CORE_TYPES_ONLY, {
    group: [...above, "**/mod.ts", "**/connectors/*/*.ts", "!**/connectors/http-shared/*.ts"],
    message: `${name}/ imports only the layers below it (adapters/connectors/postgres/README.md).`,
  }, {
    regex: "^(?:[^.n]|n[^o]|no[^d])",
    message: "The driver imports no package.",
  });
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
    "max-lines": ["error", { max: 500 }],
    "import/no-default-export": "error",
    "unicorn/filename-case": ["error", { case: "kebabCase" }],
    "typescript/no-explicit-any": "error",
    "typescript/no-namespace": "error",
    "typescript/no-floating-promises": "error",
    "typescript/no-misused-promises": "error",
    "typescript/only-throw-error": "error",
    "typescript/switch-exhaustiveness-check": "error",
    // Also closes the one hole in the floors: `import("…").Type` is not seen by no-restricted-imports.
    "typescript/consistent-type-imports": "error",
    "vitest/no-focused-tests": "error",
    "vitest/expect-expect": ["error", {
      assertFunctionNames: ["expect", "expectTypeOf", "fc.assert"],
    }],
    // A property over many inputs expects different things of different ones.
    "vitest/no-conditional-expect": "off",
    // An array made at its final length is what a ring buffer wants.
    "unicorn/no-new-array": "off",
  },
  overrides: [
    // Tools, Workers and routes take their module's default export.
    {
      files: [
        "*.config.ts",
        "test/*/{fleet,http,redis-commands,requests,workerd}/**/*-worker.ts",
        "test/system/matrix/runtimes/workers-entry.ts",
        "bench/edge/edge-worker.ts",
        "bench/workloads/pages-worker.ts",
        "bench/requests/requests-worker.ts",
        "bench/worker/programs/*-worker.ts",
        "examples/**/worker.ts",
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
    ...LAYERS.flatMap(layer),
    forbidImports(["src/*.ts"], NO_PACKAGE, NOTHING_OUTSIDE_SRC, NO_PROBE, {
      group: ["./entries/**"],
      message: "entries/ lies above the public classes (src/README.md).",
    }),
    // The entries choose the default runtime.
    forbidImports(["src/entries/*.ts"], NO_PACKAGE, {
      regex: "^\\.\\./\\.\\./(?:[^a]|adapters/(?:[^r]|runtimes/(?:[^h]|h[^e])))",
      message:
        "Outside src/, these files may import adapters/shared/runtimes/here.ts only (src/README.md, law 8).",
    }),
    forbidImports(["src/errors.ts"], NO_PACKAGE, {
      group: [
        "../**",
        "./*",
        "./*/**",
        "!./model",
        "!./model/**",
        "!./time",
        "!./time/**",
      ],
      message: "errors.ts imports only model/ and time/.",
    }),
    forbidImports(["./mod.ts"], NO_PACKAGE, {
      group: [
        "./*",
        "./*/**",
        "!./src",
        "!./src/**",
        "!./adapters",
        "!./adapters/integrations/requests",
        "!./adapters/integrations/requests/*",
      ],
      message:
        "mod.ts lists the names of src/ and adapters/integrations/requests/; another adapter is an entry of its own.",
    }),
    // A part of the main entry, which every runtime loads.
    forbidImports(["adapters/integrations/requests/*.ts"], NO_PACKAGE, {
      regex: "^\\.\\./(?:[^.rw]|\\.\\./[^s])",
      message:
        "adapters/integrations/requests/ imports the core's own files, adapters/shared/runtimes/ and adapters/shared/web/.",
    }),
    // Law 8: an adapter needs the core's nouns, and nothing of another adapter.
    forbidImports(
      ["adapters/{alerts,runtimes}/**/*.ts", "adapters/connectors/*/*.ts"],
      ...ownAdapterOnly("\\.\\./"),
    ),
    forbidImports(["adapters/connectors/*/*/**/*.ts"], ...ownAdapterOnly("\\.\\./\\.\\./")),
    forbidImports(["adapters/connectors/{neon,planetscale}/mod.ts"], {
      group: ["**/postgres/*.ts", "**/postgres/connector/**", "**/mod.ts"],
      message: "connect() of an HTTP entry uses src/entries/, and leaves the TCP driver out.",
    }),
    // What an error of Vitess does to a transaction follows from its outcome, whose tables exist once.
    forbidImports(["adapters/connectors/planetscale/{connection,failure}.ts"], {
      ...CORE_TYPES_ONLY,
      group: [
        ...CORE_TYPES_ONLY.group ?? [],
        "!**/src/outcomes",
        "!**/src/outcomes/{classify-failure,vitess}.ts",
      ],
    }, ...ownAdapterOnly("\\.\\./").filter((pattern) => pattern !== CORE_TYPES_ONLY)),
    // Neon refuses logins over TCP too, so their table is the core's.
    forbidImports(["adapters/connectors/neon/http-errors.ts"], {
      ...CORE_TYPES_ONLY,
      group: [
        ...CORE_TYPES_ONLY.group ?? [],
        "!**/src/outcomes",
        "!**/src/outcomes/{neon,outcome}.ts",
      ],
    }, ...ownAdapterOnly("\\.\\./").filter((pattern) => pattern !== CORE_TYPES_ONLY)),
    ...DRIVER_LAYERS.map(driverLayer),
    // Hyperdrive passes on the refused logins of Neon and of poolers, whose tables exist once.
    forbidImports(["adapters/shared/postgres/protocol/hyperdrive-errors.ts"], NO_PACKAGE, {
      ...CORE_TYPES_ONLY,
      group: [
        ...CORE_TYPES_ONLY.group ?? [],
        "!**/src/outcomes",
        "!**/src/outcomes/{neon,pooler}.ts",
      ],
    }),
    // A store carries out what sharing/rules/ decides: it is where that state machine runs.
    forbidImports(
      ["adapters/stores/**/*.ts"],
      {
        group: [
          "**/src/*",
          "**/src/*/**",
          "!**/src/model",
          "!**/src/model/**",
          "!**/src/time",
          "!**/src/time/**",
          "!**/src/sharing",
          "!**/src/sharing/rules",
          "!**/src/sharing/rules/**",
          "!**/src/ports",
          "!**/src/ports/**",
          "!**/src/errors.ts",
        ],
        message:
          "A store imports model/, time/, ports/, errors.ts and sharing/rules/ (src/README.md, law 8).",
      },
      {
        group: ["../mod.ts", "**/../mod.ts"],
        message: "A store imports the core's own files.",
      },
      {
        regex: "^\\.\\./(?:[abd-z]|c[a-df-z])",
        message: "A store imports no other store; what compare-and-set stores share is in cell/.",
      },
    ),
    // A Worker and its coordinator are put together here: the machine, its stores, its runtime, and a holdfast.
    forbidImports(
      ["adapters/integrations/cloudflare/**/*.ts"],
      NO_PACKAGE,
      {
        group: [
          "**/src/*",
          "**/src/*/**",
          "!**/src/model",
          "!**/src/model/**",
          "!**/src/sharing",
          "!**/src/sharing/rules",
          "!**/src/sharing/rules/**",
          "!**/src/ports",
          "!**/src/ports/**",
          "!**/src/errors.ts",
          "!**/src/holdfast.ts",
          "!**/src/entries",
          "!**/src/entries/create-holdfast.ts",
          "!**/src/entries/create-pool-proxy.ts",
          "!**/src/options",
          "!**/src/options/types.ts",
          "!**/src/options/resolve.ts",
          "!**/src/options/every-option.ts",
        ],
        message: "The Cloudflare entry imports what a store may, createHoldfastOn and the options.",
      },
      {
        regex: "^\\.\\./(?:[a-qt-z]|r[^u]|s[^t]|stores/(?:[abe-vx-z]|c[^e]|d[^u]|w[^o]))",
        message:
          "The Cloudflare entry imports adapters/shared/runtimes, its two stores and stores/cell.",
      },
    ),
    // It stands in for a driver, and sends what tools wrote for that one.
    forbidImports(["adapters/integrations/pg/**/*.ts"], {
      group: [
        "**/src/*",
        "**/src/*/**",
        "!**/src/model",
        "!**/src/model/**",
        "!**/src/statement",
        "!**/src/statement/**",
        "!**/src/ports",
        "!**/src/ports/**",
        "!**/src/errors.ts",
        "!**/src/holdfast.ts",
        "!**/src/session.ts",
        "!**/src/entries",
        "!**/src/entries/native-session.ts",
        "!**/src/options",
        "!**/src/options/call.ts",
        "!**/src/streaming",
        "!**/src/streaming/sql-cursor.ts",
      ],
      message: "The pool imports sessions, reserved connections, and what is known of texts.",
    }, {
      regex:
        "^(?:\\.\\./)+(?:alerts|cloudflare|command|connectors|copy|drizzle|http|kysely|postgres|requests|runtimes|session-reset|stores|telemetry|value-formats|wire)/",
      allowImportNames: ["isFake", "epochMs"],
      message: "The pool imports no other adapter but the session that it shares with them.",
    }),
    forbidImports(["adapters/integrations/pg/config/*.ts"], {
      group: ["**/{connectors,stores,cloudflare}/**", "**/mod.ts"],
      message: "A configuration of pg becomes a client of holdfast's own driver.",
    }),
    // pg-copy-streams speaks the protocol itself.
    forbidImports(["adapters/integrations/pg/streams.ts"], {
      group: ["**/{connectors,stores,cloudflare,connector}/**", "**/mod.ts"],
      message:
        "The COPY of a client uses src/streaming/, adapters/integrations/copy/ and the driver's protocol/.",
    }),
    // What is built on a holdfast, and not under one, has what users have.
    forbidImports(["adapters/{http,telemetry,command,wire}/**/*.ts"], {
      group: [
        "**/src/**",
        "!**/src/{statement,ports,time}",
        "!**/src/statement/lexer.ts",
        "!**/src/ports/inspector.ts",
        "!**/src/time/backoff.ts",
        "**/{connectors,postgres,stores,cloudflare}/**",
      ],
      message:
        "What is built on a holdfast uses mod.ts, the lexer, the option checker, the backoff, and adapters/shared/web/.",
    }),
    // It asks databases themselves, by the connectors' own questions.
    forbidImports(["adapters/{command/doctor/collect/**/*,wire/wait}.ts"], {
      group: [
        "**/src/*",
        "**/src/*/**",
        "!**/src/async",
        "!**/src/async/wait.ts",
        "**/stores/**",
        "**/cloudflare/**",
      ],
      message:
        "The doctor asks by connectors/, waits as the core does, and uses mod.ts for the rest.",
    }),
    forbidImports(["adapters/apps/command/doctor/checks/reachability.ts"], {
      group: ["**/src/*", "**/src/*/**", "!**/src/outcomes", "!**/src/outcomes/pooler.ts"],
      message: "The doctor knows poolers by the core's table, and uses mod.ts for the rest.",
    }),
    forbidImports(["adapters/apps/command/doctor/checks/precedence.ts"], {
      group: ["**/src/*", "!**/src/{model,topology}"],
      message: "The doctor chooses between primaries by the core's rule.",
    }),
    // As drivers do, these read values out of the texts of the database.
    forbidImports(["adapters/{kysely,drizzle,query-builders}/**/*.ts"], {
      group: [
        "**/src/**",
        "**/connectors/*/**",
        "**/postgres/*.ts",
        "**/postgres/*/**",
        "!**/postgres/types/**",
        "**/stores/**",
        "**/cloudflare/**",
      ],
      message: "A query builder's adapter uses mod.ts, and how connectors read values.",
    }),
    forbidImports([
      "adapters/apps/http/{results/*,sql/reply,read-only/read,events/hub}.ts",
      "adapters/integrations/kysely/connection.ts",
    ], {
      group: [
        "**/src/*",
        "**/src/*/**",
        "!**/src/model",
        "!**/src/model/**",
        "!**/src/streaming",
        "!**/src/streaming/stream.ts",
        "**/{connectors,stores,cloudflare}/**",
        "**/postgres/*.ts",
        "**/postgres/*/**",
        "!**/postgres/types/**",
      ],
      message:
        "What reads rows or events as they arrive uses model/ and stream(), and mod.ts for the rest.",
    }),
    // The page knows holdfast by its types, and brings nothing but Preact.
    forbidImports(["dashboard/**/*.{ts,tsx}"], {
      group: ["**/src/**", "**/{connectors,postgres,stores,cloudflare}/**", "node:*"],
      message: "The dashboard takes types of mod.ts and adapters/shared/web/, and nothing else.",
    }),
    forbidImports(["examples/**/*.ts"], {
      group: ["**/src/**"],
      message: "An example uses what a user can: mod.ts and the adapters' mods.",
    }),
  ],
};

export default config;
