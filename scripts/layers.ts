/**
 * The order of the source folders, which the linter enforces (`oxlint.config.ts`).
 *
 * @module
 */

/** The folders of `src/`, lowest first: each imports only those before it. The public classes and `entries/` lie above all. */
export const LAYERS: readonly string[] = [
  "model",
  "ports",
  "time",
  "async",
  "statement",
  "outcomes",
  "observability",
  "pool",
  "topology",
  "health",
  "routing",
  "call",
  "sharing",
  "failover",
  "sessions",
  "transactions",
  "exactly-once",
  "listening",
  "client",
  "options",
  "streaming",
  "dispatch",
];
/** The folders of `adapters/connectors/postgres/`, in the same order. */
export const DRIVER_LAYERS: readonly string[] = [
  "protocol",
  "types",
  "config",
  "admin",
  "connection",
  "connector",
];
/** Decisions and nothing else: no folder `rules/` is needed there. */
export const PURE: readonly string[] = ["model", "ports", "time", "statement", "outcomes"];
