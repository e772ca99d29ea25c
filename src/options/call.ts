/**
 * The options of a single call, transaction, batch or session, and their checks.
 *
 * @module
 */

import type { RequestIdentity } from "../sessions/session-context.ts";
import type { ResultLimit } from "../model/result-limit.ts";
import type { Isolate } from "../call/state.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { MayDecode, Result, RowMode, ValueFormat } from "../model/result.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import type { Intent } from "../model/statement.ts";
import { DRAWN, TOKEN_FORM } from "../model/token.ts";
import type { Isolation } from "../model/transaction.ts";
import type { HedgeStrategy } from "../call/rules/hedge.ts";
import type { RetryStrategy } from "../call/rules/retry-strategy.ts";
import { readHedge, refuseHedgeWithoutRetry } from "./hedge.ts";
import type { StatementHook } from "../model/transfer.ts";
import { Inspector, show } from "../ports/inspector.ts";
import { readPreference } from "./read-preference.ts";
import type { HedgeOptions, ReadPreferenceName, ReadPreferenceOptions } from "./types.ts";
import type { DriverOptions } from "../ports/connector.ts";
import { UsageError } from "../errors.ts";
import { MAX_MS } from "./row.ts";

/** The options of `query()` and `execute()`. */
export interface QueryOptions {
  /** Overrides the classification of the statement, which decides its routing. @default inferred from the SQL text */
  readonly intent?: Intent;
  /**
   * Declares that running the statement twice is harmless, so a write whose response was lost is retried.
   * @default {false}
   */
  readonly idempotent?: boolean;
  /** Uses the longer timeout `execution.timeout.bulkMs`. @default {false} */
  readonly bulk?: boolean;
  /** The timeout for all attempts and waits together, in milliseconds. @default {`execution.timeout.queryMs`} */
  readonly timeoutMs?: number;
  /** Cancels the call when it fires. */
  readonly signal?: AbortSignal;
  /** Which endpoints may serve the call if it reads. @default {the session's, else the client's} */
  readonly readPreference?: ReadPreferenceName | ReadPreferenceOptions;
  /** Hedged read: when a slow read is sent to a second endpoint as well; `false`: not even if the first is silent. @default {the client's `hedge`} */
  readonly hedge?: HedgeOptions | false;
  /**
   * Commits a write exactly once, even if its response is lost. holdfast commits a token with the write, and looks up
   * the token before a retry, also after a failover. Needs the table that `db.tokens.prepare()` creates.
   * @default {the session's, else `tokens.exactlyOnce`}
   */
  readonly exactlyOnce?: boolean;
  /**
   * Commits a write exactly once across all calls with this key. If the key is already committed, the call returns the
   * stored result and does not repeat the write. 1 to 200 printable ASCII characters without spaces. Needs the table
   * that `db.tokens.prepare()` creates.
   */
  readonly idempotencyKey?: string | undefined;
  /**
   * Returns each row as an array of unparsed strings, in the order of `fields`: `db.query<RawRow>(…)`. Numbers are not
   * rounded, and columns of the same name are all kept. Bytes look like `\x00ff` (PostgreSQL) or `0x00FF` (MySQL).
   * String parameters are sent unchanged too: for `jsonb`, `'{"a":1}'` is then an object.
   * @default {false}
   */
  readonly raw?: boolean;
  /**
   * `array`: rows are arrays of their parsed values, in the order of `fields`. Columns of the same name are all kept.
   *
   * @default {"object"}
   */
  readonly rowMode?: RowMode;
  /** @internal With `raw`, for the query builders. Not enumerable, so it is in no list of option names. */
  readonly mayDecode?: MayDecode;
  /** @internal For the HTTP API. Not enumerable. */
  readonly limit?: ResultLimit | undefined;
  /** @internal For `holdfast/compat/postgres`. Not enumerable. */
  readonly values?: ValueFormat | undefined;
  /** @internal As `values`. */
  readonly watcher?: StatementHook | undefined;
  /**
   * `false`: the statement does not stay prepared on its connection, so the server plans it again each time,
   * for the parameters of that call. Only `holdfast/postgres` prepares statements.
   *
   * @default {true}
   */
  readonly prepare?: boolean;
}

/** The options of a statement inside a transaction. */
export type StatementOptions = Pick<QueryOptions, "raw" | "rowMode" | "prepare">;

/** The options of a transaction. */
export interface TransactionOptions {
  /** The transaction only reads, and runs where the read preference allows. @default {false} */
  readonly readOnly?: boolean;
  /**
   * The isolation level. A `serializable` read runs on the primary, because PostgreSQL's replicas refuse it.
   * @default {the database's default}
   */
  readonly isolation?: Isolation;
  /**
   * The transaction waits until it can run without conflicts, instead of failing later. Only with `isolation:
   * "serializable"` and `readOnly`, and not on MySQL.
   * @default {false}
   */
  readonly deferrable?: boolean;
  /**
   * The timeout from the call to the end of the commit, in milliseconds.
   * @default {`execution.timeout.transactionMs`}, or the session's `timeoutMs` if that is longer
   */
  readonly timeoutMs?: number;
  /** Cancels the transaction when it fires. */
  readonly signal?: AbortSignal;
  /** Which endpoints may serve a `readOnly` transaction. @default {the session's, else the client's} */
  readonly readPreference?: ReadPreferenceName | ReadPreferenceOptions;
  /**
   * How often your function may run, if the database certainly committed nothing of it (a conflict, or a connection
   * lost before the commit). Use more than 1 only if running it again does no harm outside the database.
   * @default {1}; with `exactlyOnce` or `idempotencyKey`, as many as the timeout allows
   */
  readonly attempts?: number;
  /**
   * Commits the transaction exactly once, even if the response to its commit is lost. holdfast commits a token with the
   * transaction, and runs the transaction again only if the token is absent. Needs the table that `db.tokens.prepare()`
   * creates.
   * @default {the session's, else `tokens.exactlyOnce`}
   */
  readonly exactlyOnce?: boolean;
  /**
   * Commits the transaction exactly once across all calls with this key. If the key is already committed, the call
   * returns the first call's result, which has at most a million characters as JSON. A function must return plain data.
   * It runs again up to its first statement, which is not sent: another text than the first call's is a
   * `KeyReusedError`.
   */
  readonly idempotencyKey?: string | undefined;
  /**
   * With `idempotencyKey`: the request that the transaction serves, such as a webhook's body, as a string, bytes or
   * plain data. The same key with another request is a `KeyReusedError`. Only a hash of it is stored.
   */
  readonly request?: unknown;
  /** With `idempotencyKey`: called, and awaited, before the transaction returns the stored result of an earlier call. */
  readonly onReplay?: () => unknown;
}

/** The options of a batch. A batch is retried automatically, because it has no effects outside the database. */
export type BatchOptions =
  & Omit<TransactionOptions, "attempts" | "request" | "onReplay">
  & StatementOptions
  & {
    /**
     * The batch may be committed twice without harm. It is then retried also if the response to its commit was lost, and
     * `holdfast/postgres` sends all of it in one round trip.
     * @default {false}
     */
    readonly idempotent?: boolean;
    /**
     * Receives each result as it arrives; a retry starts again at index 0. Throwing rolls back the transaction, so the
     * batch waits for each statement that may return rows before it sends the next. Not called if the whole batch is sent
     * as one message, or if the results were stored for its idempotency key.
     */
    readonly onResult?: (result: Result, index: number) => void;
  };

/** Defaults of a session for all its calls. */
export type SessionDefaults = Pick<
  QueryOptions,
  "readPreference" | "timeoutMs" | "signal" | "exactlyOnce"
>;

/** @internal The defaults of a session, with its role and settings. */
export interface SessionTerms extends SessionDefaults {
  readonly settings?: SessionSettings | undefined;
  readonly withoutTenant?: boolean;
  readonly comment?: { readonly values: Record<string, string>; readonly text: string } | undefined;
  /** The settings of the outermost session that has any, among this one and those from which it inherits. */
  readonly outermost?: SessionSettings | undefined;
  /** Equal for a session that was given `withoutTenant` and all sessions inside it, up to the next such one. */
  readonly exemption?: object | undefined;
  /** Equal for all sessions of one request. */
  readonly request?: RequestIdentity | undefined;
  /** Its `timeoutMs` is a middleware's default, which must not lift a limit that the application has set. */
  hasImpliedTimeout?: boolean;
  /** @internal */
  readonly isolate?: Isolate | undefined;
}

/** The value of a session's setting. Only `search_path` takes a list: the names of schemas, which are quoted. */
export type SettingValue = string | number | bigint | boolean | readonly string[];

/**
 * The options of a session. `timeoutMs`, `signal`, `readPreference` and `exactlyOnce` are defaults for its calls.
 * `timeoutMs` applies to a transaction or a batch only if it is longer than `execution.timeout.transactionMs`: a shorter
 * one does not end them.
 */
export interface SessionOptions extends SessionDefaults {
  /**
   * The database role of each call, as by `SET LOCAL ROLE`. The login role must be a member of it. In `withSession`, it
   * needs a client with `requireTenant`.
   * @default the current session's role, else the login role
   */
  readonly role?: string;
  /**
   * PostgreSQL's settings for each call, as by `SET LOCAL`: `{ "app.tenant": id, search_path: [schema] }`. They are
   * added to those of the current session, and reach no other caller. A call is refused if the settings cannot be
   * applied to it.
   */
  readonly settings?: Readonly<Record<string, SettingValue>>;
  /**
   * The session inherits no role and no settings, wherever it is created, and `requireTenant` lets its calls through.
   * @default {false}
   */
  readonly withoutTenant?: boolean;
  /**
   * Keys and values for a comment at the end of each statement, in sqlcommenter's form: `{ route, traceparent }`. They are
   * added to those of the current session. A value that is `undefined` or `null` is left out.
   */
  readonly comment?: Readonly<Record<string, string | number | null | undefined>> | undefined;
  /**
   * The request's execution context (Workers). Work that outlives the response, such as a probe, is passed to its
   * `waitUntil`, and the session refuses calls of other requests. Without `ctx`, holdfast detects the request for each
   * call.
   */
  readonly ctx?: { waitUntil(work: Promise<unknown>): void };
  /**
   * The platform's function for work that outlives the response; an alternative to `ctx`. With Vercel's `waitUntil`,
   * the connections are closed before the instance is suspended (`docs/vercel.md`).
   */
  readonly waitUntil?: (work: Promise<unknown>) => void;
  /**
   * The `bookmark()` of an earlier session, whose writes this session then sees. `undefined` and `null` mean no
   * bookmark. An invalid bookmark causes a `BookmarkError`, at once or in the first call.
   */
  readonly bookmark?: string | null | undefined;
}

/** One shared object, so that "no options" is a single comparison. */
export const NO_OPTIONS: Readonly<Record<string, never>> = {};

const INTENTS: readonly Intent[] = ["read", "write", "transaction", "ddl", "session", "unknown"];
const ISOLATIONS: readonly Isolation[] = ["read committed", "repeatable read", "serializable"];

const FLAGS = [
  "raw",
  "prepare",
  "withoutTenant",
  "exactlyOnce",
  "readOnly",
  "deferrable",
  "idempotent",
  "bulk",
] as const;

type AnyOptions = QueryOptions & TransactionOptions & SessionOptions & BatchOptions;

/** Checks options. Throws one `OptionError` with every problem. */
export function checkedOptions(options: AnyOptions, keys: readonly string[]): AnyOptions {
  if (options === NO_OPTIONS) return options;
  const inspector = new Inspector();
  const given = inspector.record("options", options);
  inspector.onlyKnown("options", given, keys);
  const { timeoutMs, intent, isolation, attempts, signal, hedge } = given as AnyOptions;
  const { ctx, waitUntil, deferrable, readOnly, onResult, rowMode } = given as AnyOptions;
  if (
    timeoutMs !== undefined &&
    !(typeof timeoutMs === "number" && timeoutMs > 0 && timeoutMs <= MAX_MS)
  ) {
    inspector.refuse("options.timeoutMs", timeoutMs, `milliseconds from 1 to ${MAX_MS}`);
  }
  if (intent !== undefined) inspector.word("options.intent", intent, INTENTS);
  if (isolation !== undefined) inspector.word("options.isolation", isolation, ISOLATIONS);
  if (deferrable === true && !(isolation === "serializable" && readOnly === true)) {
    inspector.refuse(
      "options.deferrable",
      deferrable,
      'false without isolation "serializable" and readOnly',
    );
  }
  if (attempts !== undefined) {
    inspector.check("options.attempts", attempts, { unit: "count", range: [1, 100] });
  }
  if (signal !== undefined && typeof signal?.addEventListener !== "function") {
    inspector.refuse("options.signal", signal, "an AbortSignal");
  }
  if (ctx !== undefined && typeof ctx?.waitUntil !== "function") {
    inspector.refuse("options.ctx", ctx, "an object with waitUntil()");
  }
  if (waitUntil !== undefined && (typeof waitUntil !== "function" || ctx !== undefined)) {
    inspector.refuse("options.waitUntil", waitUntil, "a function without the ctx option");
  }
  if (hedge !== undefined) readHedge(inspector, hedge, "options.hedge");
  refuseFlags(inspector, given);
  if (rowMode !== undefined) inspector.word("options.rowMode", rowMode, ["object", "array"]);
  if (onResult !== undefined && typeof onResult !== "function") {
    inspector.refuse("options.onResult", onResult, "a function");
  }
  refuseToken(inspector, given);
  inspector.finish();
  return options;
}

/** Those of the checked options that are for the driver. A copy, because the caller may change its object. */
export function driverOptions(given: QueryOptions): DriverOptions | undefined {
  const { raw, rowMode, mayDecode, limit, values, watcher, prepare } = given;
  let options: DriverOptions | undefined = watcher && { watcher };
  if (raw === true) options = { raw, mayDecode, watcher };
  if (rowMode !== undefined) options = { ...options, rowMode };
  if (limit !== undefined) options = { ...options, limit };
  if (values !== undefined) options = { ...options, values };
  if (prepare === false) options = { ...options, mayStay: false };
  return options;
}

function refuseFlags(inspector: Inspector, given: AnyOptions): void {
  for (const name of FLAGS) {
    const value: unknown = given[name];
    if (value !== undefined && typeof value !== "boolean") {
      inspector.refuse(`options.${name}`, value, "true or false");
    }
  }
}

const WITH_KEY = "no value without options.idempotencyKey";

function refuseToken(inspector: Inspector, given: AnyOptions): void {
  const { exactlyOnce, idempotencyKey, request, onReplay } = given;
  if (onReplay !== undefined && typeof onReplay !== "function") {
    inspector.refuse("options.onReplay", onReplay, "a function");
  }
  // An optional header gives `idempotencyKey: undefined`, and such a call runs without a key.
  if (!("idempotencyKey" in given)) {
    if (request !== undefined) inspector.add("options.request", "a request", WITH_KEY);
    if (onReplay !== undefined) inspector.add("options.onReplay", "a function", WITH_KEY);
  }
  if (idempotencyKey === undefined) return;
  const isKey = typeof idempotencyKey === "string" && TOKEN_FORM.test(idempotencyKey) &&
    !idempotencyKey.startsWith(DRAWN);
  const path = "options.idempotencyKey";
  const allowed =
    `1 to 200 printable ASCII characters without spaces, not beginning with "${DRAWN}"`;
  if (!isKey) inspector.addInput(path, "another value", allowed);
  else if (exactlyOnce === false) inspector.add(path, "a key with exactlyOnce: false", allowed);
}

/** A call's read preference, normalised. Results for plain words are cached. */
export function parsePreference(word: ReadPreferenceName | ReadPreferenceOptions): ReadPreference {
  const known = typeof word === "string" ? PARSED.get(word) : undefined;
  if (known !== undefined) return known;
  const inspector = new Inspector();
  const preference = readPreference(inspector, word, "options.readPreference");
  inspector.finish();
  if (typeof word === "string") PARSED.set(word, preference);
  return preference;
}

/**
 * A call's `hedge` with its defaults. It was checked before, except for whether a second attempt is allowed at
 * all.
 */
export function parseHedge(
  given: QueryOptions["hedge"],
  retry: RetryStrategy,
): HedgeStrategy | false | undefined {
  if (given === undefined || given === false) return given;
  const inspector = new Inspector();
  const hedge = readHedge(inspector, given, "options.hedge");
  refuseHedgeWithoutRetry(inspector, hedge, retry, "options.hedge");
  inspector.finish();
  return hedge ?? false;
}

/** At most one entry for each accepted word. */
const PARSED = new Map<string, ReadPreference>();

/** Checks the listener that `on()` was given. */
export function checkListener(type: string, listener: unknown): void {
  if (typeof listener !== "function") {
    throw new UsageError(
      `on(${show(type)}, …) needs a function as its listener; got ${show(listener)}`,
    );
  }
}
