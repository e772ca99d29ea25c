/**
 * The query log: a tracer that writes a record when a statement ends, and passes everything on to the application's tracer.
 *
 * @module
 */

import { isHoldfastError } from "../errors.ts";
import type { Trace } from "../ports/trace.ts";
import { MAX_SHOWN, withoutLiterals } from "../statement/summary.ts";
import { callAndLog } from "../async/callback-errors.ts";
import type { ClientTracer } from "./state.ts";
import { escapeControls } from "../model/escape-controls.ts";
import { quietly } from "../model/quietly.ts";

/** The options of the query log. */
export interface QueryLogOptions {
  /**
   * Logs only the statements that took at least this long.
   * @default {0}
   * @range {0 to 2_147_483_647} ms
   */
  readonly slowMs?: number;
  /**
   * Whether to log parameter values, and the literals and comments of the SQL text. They may be secret.
   * @default {false}
   */
  readonly values?: boolean;
  /**
   * Receives each record. Its errors are logged.
   * @default prints `message` with `console.log`
   */
  readonly write?: (query: LoggedQuery) => unknown;
}

/** A statement that has ended. */
export interface LoggedQuery {
  /** The other fields as one line of limited length, without control characters. */
  readonly message: string;
  /** `fetch`: further rows of a stream whose statement is already logged. */
  readonly kind: "statement" | "fetch";
  /** The first 10,000 characters of the SQL text. Without the option `values`, `?` replaces each literal. */
  readonly text: string;
  /** The parameter values. Present only with the option `values`. */
  readonly params?: readonly unknown[];
  /** The duration, with retries and the wait for a connection. */
  readonly elapsedMs: number;
  /** The id of the last attempt's endpoint, if there was an attempt. */
  readonly endpoint: string | undefined;
  /** The number of attempts. */
  readonly attempts: number;
  /** The error, if the statement failed. */
  readonly error?: unknown;
}

/** A line shows so many values, and so many characters of each and of an error's message (our choices). */
const MAX_VALUES = 50;
const MAX_VALUE_LENGTH = 200;
/** Matches a text whose literals may hold a login: `alter role … password`, `identified by`, a URL with a user. */
const HAS_LOGIN = /\b(?:password|identified)\b|:\/\/[^\s/@]*@/i;

interface LogTrace extends Trace {
  /** The trace of the application's tracer. */
  readonly inner: Trace | undefined;
  /** It runs other statements only for an idempotency key, which are not logged. */
  readonly isStatement: boolean;
  hasChildren?: boolean;
  endpoint?: string;
}

/** Returns a tracer that logs, and calls `tracer` as if it were the only one. */
export function withQueryLog(
  tracer: ClientTracer | undefined,
  { slowMs = 0, values = false, write }: QueryLogOptions,
): ClientTracer {
  return (call, outer, sources, runtime) => {
    const parent = outer as LogTrace | undefined; // this function made it
    const inner = quietly(() => tracer?.(call, parent?.inner, sources, runtime));
    const startedAt = runtime.clock.now();
    // The caller may change its array before the statement ends.
    const given = values ? sources.map((one) => ({ ...one, params: [...one.params] })) : sources;
    let failures = 0, successes = 0;
    const log = (failure: { readonly error: unknown } | undefined): void => {
      const elapsedMs = runtime.clock.now() - startedAt;
      // The statements of a batch have traces of their own, unless they were sent in one request.
      if (elapsedMs < slowMs || parent?.isStatement || trace.hasChildren && !trace.isStatement) {
        return;
      }
      const { endpoint } = trace;
      const attempts = Math.max(failures + successes, endpoint === undefined ? 0 : 1);
      for (const { text, params, transfer, isUnlogged } of given) {
        if (isUnlogged || transfer?.kind === "close") continue;
        const start = cut(text, MAX_SHOWN);
        const hasLiterals = values && !HAS_LOGIN.test(start);
        const query = {
          kind: transfer?.kind === "fetch" ? "fetch" : "statement",
          text: hasLiterals ? start : withoutLiterals(text, call.dialect),
          ...values && { params },
          elapsedMs,
          endpoint,
          attempts,
          ...failure,
        } as const;
        const message = lineOf(query, hasLiterals);
        if (write === undefined) runtime.print?.(message);
        else callAndLog(runtime.warn, "logQueries.write", write, { message, ...query });
      }
    };
    const trace: LogTrace = {
      inner,
      isStatement: call.kind === "statement",
      within: (work) => inner ? inner.within(work) : work(),
      attempted(attempt) {
        // A BEGIN succeeds twice: when it gets its connection, and when it is sent with the next statement.
        if (attempt.outcome || attempt.overtaken) failures++;
        else successes = 1;
        if (!attempt.overtaken) {
          trace.endpoint = attempt.endpoint;
          if (parent) parent.endpoint = attempt.endpoint;
        }
        inner?.attempted(attempt);
      },
      end(...failure) {
        quietly(() => inner?.end(...failure));
        log(failure[0]);
      },
    };
    if (parent) parent.hasChildren = true;
    return trace;
  };
}

function lineOf(query: Omit<LoggedQuery, "message">, hasLiterals: boolean): string {
  const { elapsedMs, endpoint, attempts, error, params = [] } = query;
  let line = `holdfast: ${elapsedMs.toFixed(1)} ms`;
  if (endpoint !== undefined) line += ` on ${endpoint}`;
  if (query.kind === "fetch") line += ", fetch";
  if (attempts > 1) line += `, ${attempts} attempts`;
  if ("error" in query) line += ", failed";
  if (isHoldfastError(error)) {
    line += ` with ${error.sqlState ?? error.code}`;
    // The server's message may quote the text.
    if (hasLiterals) line += ` (${cut(error.message, MAX_VALUE_LENGTH)})`;
  }
  line += `: ${query.text.trim().replace(/\s+/g, (space) => space.includes("\n") ? " " : space)}`;
  const shown = params.slice(0, MAX_VALUES).map((value) => quietly(() => textOf(value)) ?? "?");
  if (params.length > MAX_VALUES) shown.push("…");
  if (params.length > 0) line += ` -- [${shown.join(", ")}]`;
  return escapeControls(line);
}

function textOf(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(cut(value, MAX_VALUE_LENGTH));
  if (ArrayBuffer.isView(value)) return `(${value.byteLength} bytes)`;
  const text = typeof value === "object"
    ? JSON.stringify(value, (_, part: unknown) => typeof part === "bigint" ? `${part}` : part)
    : `${value as number}`;
  return cut(text, MAX_VALUE_LENGTH);
}

function cut(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}…` : text;
}
