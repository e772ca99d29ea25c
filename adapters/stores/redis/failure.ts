/**
 * Converts a Redis client's error to a `StoreError`. The original error is not passed on: `@upstash/redis` includes the
 * whole command in the message, and `ioredis` attaches the password to a failed login's error.
 *
 * @module
 */

import { StoreError } from "../../../src/errors.ts";
import { type Fields, fieldsOf } from "../../../src/sharing/rules/read-json.ts";
import { quotaError } from "../cell/quota-error.ts";

/** Matches the Redis error prefix at the start of a message, such as `OOM` in `OOM command not …`. */
const ERROR_PREFIX = /^(?:[A-Za-z]*Error: )?([A-Z]{2,20})(?: |$)/;
/**
 * The Redis error prefixes that may be shown in a `StoreError`, besides those in `ADVICE`. Any other leading word is
 * omitted, because it may be part of a secret.
 */
const OTHER_PREFIXES: ReadonlySet<string> = new Set([
  "ASK",
  "CLUSTERDOWN",
  "ERR",
  "EXECABORT",
  "MASTERDOWN",
  "MISCONF",
  "MOVED",
  "NOREPLICAS",
  "NOSCRIPT",
  "TRYAGAIN",
]);
/** Matches the error codes of Node and Bun. */
const CODE = /^(?:E[A-Z]{2,20}|(?:ERR|NR)_[A-Z_]{1,60})$/;
/**
 * Matches overload errors: out of memory, loading, busy with a script, too many connections, or Upstash's rate limits.
 */
const OVERLOADED =
  /^(?:OOM|LOADING|BUSY)\b|max(?:imum)? (?:number of clients|requests|concurrent|daily)|rate.?limit|too many requests|\b429\b/i;

/** Upstash's errors for a plan's requests and size (upstash.com/docs/redis/troubleshooting). */
const QUOTA =
  /max (?:daily |monthly )?(?:requests?|bandwidth) limit exceeded|capacity quota exceeded/i;

/**
 * Upstash answers a rate-limited pipeline with status 200 and one error in place of the list of results. Its client, which
 * sends every command in a pipeline, drops that error and throws a `TypeError`.
 */
const NO_RESULTS = /\.map is not a function/;

/** Matches the errors that a client library or the server raises when the wrong `via…` adapter is used. */
const WRONG_ADAPTER =
  /is not a function|iterable|must be of type|not an integer or out of range|arguments must be strings or integers/;
const ADAPTER_HINT = "is it made with the `via…` function of that client?";

const UNKNOWN_COMMAND = /^(?:[A-Za-z]*Error: )?ERR unknown command/;

const ADVICE: Readonly<Record<string, string>> = {
  OOM: "it is out of memory and rejects writes",
  LOADING: "it is still starting",
  BUSY: "a script keeps it busy",
  READONLY: "it is a read-only replica: connect to the primary",
  WRONGTYPE: "the key holds something else: give the store a `key` of its own",
  NOAUTH: "it needs a password",
  WRONGPASS: "it refused the login",
  NOPERM: "this user may not run EVAL, or not on these keys: allow it EVAL and the store's keys",
  CROSSSLOT: "the `key` must not hold several hash tags",
  ECONNREFUSED: "it refused the connection",
  ENOTFOUND: "there is no such host",
};

/** Creates a `StoreError` with the error's code and advice, if they are known. */
export function storeErrorOf(thrown: unknown): StoreError {
  const { message, codes } = readError(thrown);
  if (QUOTA.test(message)) return quotaError("redis");
  if (NO_RESULTS.test(message)) {
    return new StoreError(
      "The redis store answered without results, as Upstash does while a database is rate-limited: check its usage and " +
        "limits there. Nothing is shared until it is back.",
      { overloaded: true },
    );
  }
  if (WRONG_ADAPTER.test(message)) {
    return new StoreError(
      `The redis store's client rejected the EVAL arguments: ${ADAPTER_HINT}`,
    );
  }
  const prefix = prefixOf(message);
  const code = prefix !== undefined && prefix !== "ERR" ? prefix : codes[0] ?? prefix;
  const overloaded = OVERLOADED.test(message);
  const because = ADVICE[code ?? ""] ??
    (overloaded
      ? "it is overloaded"
      : UNKNOWN_COMMAND.test(message)
      ? "it does not support EVAL"
      : undefined);
  const reason = [code, because].filter(Boolean).join(": ");
  return new StoreError(
    `The redis store was not reached, or refused${reason === "" ? "" : ` (${reason})`}. ` +
      "Nothing is shared until it is back.",
    { overloaded },
  );
}

function prefixOf(message: string): string | undefined {
  const [, prefix = ""] = ERROR_PREFIX.exec(message) ?? [];
  return Object.hasOwn(ADVICE, prefix) || OTHER_PREFIXES.has(prefix) ? prefix : undefined;
}

/** The error for a reply that does not have the script's format. */
export function invalidReplyError(): StoreError {
  return new StoreError(
    `The redis store's client returned an unexpected reply: ${ADAPTER_HINT}`,
  );
}

function readError(thrown: unknown): { message: string; codes: readonly string[] } {
  if (typeof thrown !== "object" || thrown === null) return { message: String(thrown), codes: [] };
  const { message, code, cause } = thrown as Fields;
  const codes = [code, fieldsOf(cause)?.code].filter((one): one is string =>
    typeof one === "string" && CODE.test(one)
  );
  return { message: typeof message === "string" ? message : "", codes };
}
