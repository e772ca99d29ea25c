/**
 * Who may import whom. `npm run check -- layers` checks every import against this table, types included.
 *
 * @module
 */

export interface ImportRule {
  /** All parts of the folder, lowest first. Each imports only those before it. */
  readonly layers?: readonly string[];
  /** The parts of the folder do not import each other. */
  readonly independent?: true;
  /** The files and folders that it may import besides. */
  readonly imports?: readonly string[];
  /** The packages that it may import. `node:` stands for all of Node's modules. */
  readonly packages?: readonly string[] | "any";
}

/**
 * A row applies to everything in its folder. A file imports nothing outside its top folder, and no package, unless a
 * row allows it. The parts of a folder without `layers` or `independent` import each other freely.
 */
export const IMPORT_RULES: Readonly<Record<string, ImportRule>> = {
  "mod.ts": { imports: ["src/", "adapters/integrations/requests/"] },

  "src/": {
    layers: [
      "model/",
      "errors.ts",
      "ports/",
      "time/",
      "async/",
      "statement/",
      "outcomes/",
      "observability/",
      "pool/",
      "topology/",
      "health/",
      "routing/",
      "call/",
      "sharing/",
      "failover/",
      "sessions/",
      "transactions/",
      "exactly-once/",
      "listening/",
      "client/",
      "options/",
      "streaming/",
      "dispatch/",
      "pending-statement.ts",
      "statement-runner.ts",
      "transaction.ts",
      "reserved.ts",
      "session.ts",
      "holdfast.ts",
      "hand-over.ts",
      "lazy-sql.ts",
      "read-only-query.ts",
      "check-health.ts",
      "operator-abilities.ts",
      "entries/",
    ],
  },
  "src/model/": { imports: ["src/errors.ts"] },
  // The default runtime.
  "src/entries/": { imports: ["adapters/shared/runtimes/here.ts"] },

  "adapters/": {
    layers: ["shared/", "connectors/", "stores/", "telemetry/", "integrations/", "apps/"],
    imports: [
      "src/model/",
      "src/errors.ts",
      "src/ports/",
      "src/time/",
      "src/async/callback-errors.ts",
      "src/async/wait.ts",
      "src/statement/",
      "src/outcomes/",
    ],
  },

  "adapters/shared/": {
    layers: ["runtimes/", "web/", "postgres/", "fetch/", "api-format/", "query-builders/"],
  },
  "adapters/shared/postgres/": {
    layers: ["protocol/", "types/", "sql/", "config/", "admin/", "connecting/"],
    packages: ["node:"],
  },
  "adapters/shared/api-format/": { imports: ["mod.ts"] },
  "adapters/shared/query-builders/": { imports: ["mod.ts"] },

  // A connector's entry may offer `connect()`.
  "adapters/connectors/": {
    independent: true,
    imports: ["src/entries/connect.ts", "src/holdfast.ts"],
  },
  "adapters/connectors/neon/": { packages: ["@neondatabase/serverless"] },
  "adapters/connectors/postgres/": {
    layers: ["connection/", "connector/", "postgres.ts", "connect.ts", "mod.ts"],
    packages: ["node:"],
  },
  "adapters/connectors/postgres-js/": { packages: ["postgres"] },

  // A store runs the state machine of `sharing/rules/`.
  "adapters/stores/": {
    independent: true,
    imports: ["src/sharing/rules/", "adapters/stores/cell/"],
  },

  "adapters/telemetry/": { independent: true, imports: ["mod.ts"] },
  "adapters/telemetry/opentelemetry/": { packages: ["@opentelemetry/api"] },

  "adapters/integrations/": {
    independent: true,
    imports: [
      "mod.ts",
      "src/holdfast.ts",
      "src/session.ts",
      "src/transaction.ts",
      "src/reserved.ts",
      "src/entries/",
      "src/options/",
      "src/streaming/",
    ],
  },
  "adapters/integrations/cloudflare/": { imports: ["src/sharing/rules/"] },
  "adapters/integrations/compat/": { imports: ["src/lazy-sql.ts"] },
  "adapters/integrations/compat/neon/": { packages: ["@neondatabase/serverless"] },
  "adapters/integrations/compat/neon-serverless/": {
    imports: ["adapters/integrations/pg/"],
    packages: ["@neondatabase/serverless"],
  },
  "adapters/integrations/compat/planetscale/": { packages: ["@planetscale/database"] },
  "adapters/integrations/compat/postgres/": {
    imports: [
      "adapters/integrations/copy/",
      "src/async/promise-list.ts",
      "src/client/usage.ts",
      "src/client/client-state.ts",
      "src/client/suspension.ts",
      "src/hand-over.ts",
      "src/transactions/reserved-steps.ts",
    ],
    packages: ["node:"],
  },
  "adapters/integrations/copy/": { imports: ["src/async/caller-stack.ts"], packages: ["node:"] },
  "adapters/integrations/drizzle/": { packages: ["drizzle-orm"] },
  "adapters/integrations/kysely/": { packages: ["kysely"] },
  "adapters/integrations/pg/": {
    imports: [
      "adapters/integrations/copy/",
      "src/client/client-state.ts",
      "src/failover/waiting/first-login.ts",
      "src/health/probes/ask-over-any-connection.ts",
      "src/sessions/causal-session.ts",
    ],
    packages: ["pg", "node:"],
  },
  "adapters/integrations/requests/": { imports: ["src/dispatch/", "src/sessions/"] },

  "adapters/apps/": { independent: true, imports: ["mod.ts"] },
  "adapters/apps/command/": {
    imports: ["adapters/apps/http/", "src/topology/rules/choose-primary.ts"],
    packages: ["node:"],
  },
  "adapters/apps/http/": {
    imports: [
      "src/pool/session-reset/",
      "src/check-health.ts",
      "src/operator-abilities.ts",
      "src/read-only-query.ts",
      "src/streaming/stream.ts",
    ],
    packages: ["hono", "@hono/zod-openapi"],
  },
  "adapters/apps/http/session-reset/": {
    imports: ["src/call/state.ts", "src/health/detect-pooler.ts", "src/pool/send.ts"],
  },

  "dashboard/": {
    imports: [
      "mod.ts",
      "src/model/endpoint.ts",
      "src/model/replaced-primary.ts",
      "adapters/shared/api-format/",
    ],
    packages: ["preact"],
  },
  // An example uses what a user can. The demo starts the tests' servers.
  "examples/": { imports: ["mod.ts", "adapters/", "test/"], packages: "any" },
};

/** The folders of `src/` that hold decisions and nothing else, and so need no folder `rules/`. */
export const PURE: readonly string[] = ["model", "ports", "time", "statement", "outcomes"];
