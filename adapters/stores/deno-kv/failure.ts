/**
 * Converts Deno KV's errors to `StoreError`. They have no codes (Deno 2.9), so they are matched by name and message.
 * Neither is passed on, because they may contain an address, an access token or a password.
 *
 * @module
 */

import { StoreError } from "../../../src/errors.ts";
import { quotaError } from "../cell/quota-error.ts";

/** The retry delay after an overload or quota error, chosen to equal the time limit of a circuit's half-open trial. */
const OVERLOADED_RETRY_MS = 10_000;

const CLOSED = /bad resource|already closed|database is closed/i;
/** Deno Deploy says "KV reads quota is exhausted." */
const QUOTA = /quota/i;
const LOCKED = /database (?:file )?is (?:locked|busy)/i;

interface KvErrorRule {
  readonly pattern: RegExp;
  readonly advice: string;
  readonly overloaded?: boolean;
}

/** Patterns that are matched against `name: message`. The first match wins. */
const ERROR_RULES: readonly KvErrorRule[] = [
  {
    pattern: /openKv is not (?:a function|available|defined)/i,
    advice: "This Deno has no `Deno.openKv`: run it with `--unstable-kv`, or write " +
      '`"unstable": ["kv"]` into deno.json.',
  },
  {
    // An app can have only one database (docs.deno.com/deploy/reference/databases).
    pattern: /no KV database is attached/i,
    advice:
      "No KV database is attached to this app: assign one in Deno Deploy's dashboard, and deploy again. " +
      "If the app's one database is PostgreSQL, use `redisStore` instead.",
  },
  {
    pattern: /^(?:NotCapable|PermissionDenied)\b/,
    advice:
      "Deno may not access the database: a file needs `--allow-read` and `--allow-write` for its " +
      "path, a remote one `--allow-net` for its host and `--allow-env=DENO_KV_ACCESS_TOKEN`.",
  },
  {
    pattern: CLOSED,
    advice:
      "The database was closed. Close it after the client, or give `kv: () => Deno.openKv()`, " +
      "which is opened again.",
  },
  {
    pattern: /too large/i,
    advice:
      "The shared state exceeds Deno KV's limit (64 KiB a value, 2 KiB a key). Use fewer endpoints or " +
      "shorter ids.",
  },
  {
    pattern: LOCKED,
    advice: "The database's file is in use by too many processes at once.",
    overloaded: true,
  },
  {
    pattern: /exceeded|too many|rate limit|overload|\b(?:429|503)\b/i,
    advice: "The database is overloaded: it gets too many requests.",
    overloaded: true,
  },
  {
    pattern: /writes? (?:is |are )?disabled/i,
    advice: "The database is read-only: use a writable one.",
  },
  {
    pattern: /access token|unauthori[sz]ed|authenticat|forbidden|\b40[13]\b/i,
    advice: "The remote database refused the login: is `DENO_KV_ACCESS_TOKEN` set, and valid?",
  },
  {
    pattern: /not found|\b404\b/i,
    advice: "There is no such database: is the id in its address right?",
  },
  {
    pattern: /unable to open|disk i\/o|not a database|malformed|disk is full|read-?only/i,
    advice:
      "The database's file cannot be used: does its folder exist, may it be written, and is it a database?",
  },
  {
    pattern:
      /fetch|dns|connect|network|unreachable|no route|timed? ?out|reset|refused|\b50[024]\b/i,
    advice: "The remote database was not reached, or failed: is its address right?",
  },
];

/** The advice for an error that matches no pattern. */
const UNKNOWN =
  "Deno's error is hidden, as it may contain a password. To see it, call `Deno.openKv` with the " +
  "same path, then `get`, in a separate program.";

/**
 * Creates a `StoreError` without Deno's message. `action` names the failed step, such as `to read the shared state`.
 */
export function storeError(action: string, thrown: unknown): StoreError {
  if (thrown instanceof StoreError) return thrown;
  const text = thrown instanceof Error ? `${thrown.name}: ${thrown.message}` : "";
  if (QUOTA.test(text)) return quotaError("deno-kv", { retryAfterMs: OVERLOADED_RETRY_MS });
  const { advice, overloaded } = ERROR_RULES.find(({ pattern }) => pattern.test(text)) ??
    { advice: UNKNOWN };
  return new StoreError(
    `The deno-kv store failed ${action}. ${advice} Nothing is shared until it is back.`,
    overloaded === true ? { overloaded: true, retryAfterMs: OVERLOADED_RETRY_MS } : {},
  );
}

/** Whether the error means that the KV handle was closed. */
export function isClosed(thrown: unknown): boolean {
  return thrown instanceof Error && CLOSED.test(thrown.message);
}

/** Whether another process has locked the database file. The operation then had no effect. */
export function isLocked(thrown: unknown): boolean {
  return thrown instanceof Error && LOCKED.test(thrown.message);
}
