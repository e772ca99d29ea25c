/**
 * Resolves an ambiguous write: its idempotency key tells whether it was committed, on whichever
 * endpoint is the primary by now.
 *
 * The key is a row of its own. PostgreSQL's `pg_xact_status` would not do: a server that crashed
 * assigns the number of a lost transaction again, and then reports another one as committed.
 *
 * @module
 */

import {
  AmbiguousWriteError,
  type HoldfastError,
  isHoldfastError,
  KeyReusedError,
  UnreadableOutcomeError,
} from "../errors.ts";
import type { RawRow, Result } from "../model/result.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import type { Token, TokenFound } from "../model/token.ts";
import { Unkeepable, Unparsable } from "./rules/codec.ts";
import { FORM_V1 } from "./rules/fingerprint-v1.ts";
import { isSameWork, type WorkIdentity } from "./rules/work-identity.ts";
import { query } from "../call/query.ts";
import { explained, isQueryError, isTaken } from "./token-error.ts";
import { wait } from "../async/wait.ts";
import type { ExactlyOnceScope } from "./state.ts";
import { backoffMs } from "../time/backoff.ts";

/**
 * The pause between two lookups while no primary answers: it doubles up to a second, with full
 * jitter (our choice).
 */
const PAUSES = { firstMs: 50, maxMs: 1_000, jitterRatio: 1 };

/** The terms of a lookup: the caller's deadline and signal, and the settings by which the write has found the table. */
export interface Bounds {
  readonly deadlineAt: number;
  readonly signal: AbortSignal | undefined;
  readonly settings: SessionSettings | undefined;
}

/**
 * Looks the key up until a primary answers. The lookup changes the row that it finds: under
 * synchronous replication the row may be visible before any replica has it, and a write that a
 * failover could still undo must not be reported as committed.
 *
 * A write that still runs somewhere is `absent`. If it is run again with the same key, it waits in
 * the database for the first one.
 *
 * @param doubt the error that led to the lookup: thrown, with the key, if there is no answer in
 * time
 */
export async function resolveOutcome(
  scope: ExactlyOnceScope,
  token: Token,
  bounds: Bounds,
  doubt: HoldfastError,
): Promise<TokenFound | "absent"> {
  for (let asked = 1;; asked++) {
    try {
      const found = await findToken(scope, token.id, bounds);
      if (found !== "absent" || !isTaken(doubt)) return found;
      // The key may be stored as the application's own serializer for `text` wrote it.
      return await findToken(scope, token.id, bounds, false);
    } catch (error) {
      const isTransient = isHoldfastError(error) && !PERMANENT.test(error.code);
      if (!isTransient) throw unresolved(token, doubt, explained(scope.client, error));
    }
    if (!(await pauseAfter(scope, bounds, asked))) throw unresolved(token, doubt);
  }
}

/**
 * Looks a key up once, and changes the row that it finds.
 *
 * @param raw whether the connector's `transform` and `types` are left out
 */
export async function findToken(
  scope: ExactlyOnceScope,
  id: string,
  { deadlineAt, signal, settings }: Bounds,
  raw = true,
): Promise<TokenFound | "absent"> {
  const tokens = scope.client.tokenTexts();
  const ask = (text: string): Promise<Result<Kept>> =>
    query<Kept>(scope, {
      text,
      params: [id],
      intent: "write",
      idempotent: true,
      options: { raw },
      timeoutMs: Math.max(0, deadlineAt - scope.client.runtime.clock.now()),
      signal,
      settings,
    });
  const touched = await ask(tokens.touch);
  if (touched.rowsAffected === 0) return "absent";
  const { rows, fields, servedBy } = touched.rows.length > 0 ? touched : await ask(tokens.find);
  const [row] = rows;
  if (row === undefined) return "absent";
  const values = Object.values(row);
  // By position where a transform has changed the names.
  const [print, outcome] = ["print", "outcome"].map((column, position) => {
    const at = fields.findIndex(({ name }) => name === column);
    return values[at < 0 ? position : at] ?? undefined;
  });
  return { print, outcome, endpoint: servedBy };
}

/** The columns `print` and `outcome`, in this order. */
type Kept = RawRow | Readonly<Record<string, string | null>>;

/**
 * Waits before the next attempt; `false`: the deadline is too near, or the wait was cancelled.
 *
 * @param leastMs the pause that the server asked for, if it did
 */
export async function pauseAfter(
  scope: ExactlyOnceScope,
  bounds: Bounds,
  tries: number,
  leastMs = 0,
): Promise<boolean> {
  const { clock, random } = scope.client.runtime;
  const delayMs = Math.max(backoffMs(tries, random(), PAUSES), leastMs);
  if (clock.now() + delayMs >= bounds.deadlineAt) return false;
  return (await wait(scope, bounds.signal, delayMs)) === "late";
}

/** After any other code another endpoint, or the same one a moment later, may answer. */
const PERMANENT = /^(?:QUERY|USAGE|OPTION|PARAMETER|CLOSED|ABORTED)$/;

/** The error of a write whose outcome is unknown. */
export function unresolved(token: Token, doubt: HoldfastError, cause?: unknown): HoldfastError {
  if (doubt.code === "ABORTED" || doubt.code === "CLOSED") return withToken(doubt, token);
  const { endpoint, kind } = doubt;
  const isRefused = isHoldfastError(cause) && (cause.code === "USAGE" || isQueryError(cause));
  const why = isRefused
    ? `but that could not be looked up: ${cause.message}. Then`
    : "and its outcome is not known yet:";
  const error = new AmbiguousWriteError(
    `${doubt.message}. It carries a token, ${why} db.tokens.outcome(error.token) tells whether it is committed`,
    { attempts: doubt.attempts, endpoint, kind, cause: cause ?? doubt.cause },
  );
  return withToken(error, token);
}

/** The same error with the key to look up. */
export function withToken<E extends HoldfastError>(error: E, token: Token): E {
  return Object.assign(error, { token: token.id });
}

/** Throws if the key belongs to other work. No retry can correct that. A drawn key has no `identity`. */
export function refuseReusedKey(
  token: Token,
  found: TokenFound,
  identity: WorkIdentity | undefined,
): void {
  if (identity === undefined || isSameWork(identity, found)) return;
  if (found.print === undefined || FORM_V1.test(found.print)) {
    throw keyReused(token, found, "for another statement or with other parameters or settings");
  }
  const error = new UnreadableOutcomeError(
    `Something was committed with this idempotency key by a newer version of holdfast, and this one cannot tell ` +
      `whether it was the same work: ${UPDATE}. Nothing was run now`,
    { endpoint: found.endpoint, executed: "unknown" },
  );
  throw withToken(error, token);
}

/** The error of a key that was committed for other work. `use` says what differs. */
export function keyReused(token: Token, { endpoint }: TokenFound, use: string): KeyReusedError {
  const message =
    `This idempotency key was used before, ${use}. That work is committed, and nothing was written now. ` +
    "If this call repeats it, keep the key, because another one would do the work twice: send what the first call " +
    "sent, or read the result from your tables. If it is a further write, give each write a key of its own, such as " +
    '"7:order" and "7:invoice"';
  return withToken(new KeyReusedError(message, { endpoint }), token);
}

/** The result that is stored with a key. */
export function parseOutcome<T>(
  token: Token,
  found: TokenFound,
  revive: (outcome: string, endpoint: string) => T,
): T {
  try {
    return revive(found.outcome ?? "", found.endpoint);
  } catch (error) {
    const why = error instanceof Unkeepable
      ? `was stored by a newer version of holdfast: ${UPDATE}`
      : error instanceof Unparsable
      ? "has values that this client cannot parse: use the runtime, connector and type parsers of the first call"
      : "is not as holdfast stored it: check the result in your own tables";
    // No cause: the message of JSON.parse shows some of the text.
    throw withToken(
      new UnreadableOutcomeError(
        `The work of this idempotency key is committed, but its outcome ${why}. Nothing was run again`,
        { endpoint: found.endpoint },
      ),
      token,
    );
  }
}

const UPDATE = "update this process, or ask one that is up to date with the same key";
