/**
 * Sends one statement as an HTTP request that can be aborted.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { ResultLimit } from "../../../src/model/result-limit.ts";
import { limitedText } from "../../shared/fetch/limited-response.ts";
import { fetchOnce } from "../../shared/fetch/send-once.ts";
import { type Exchange, type ReadResponse, withText } from "./exchange.ts";
import { fetchFailure, protocolFailure } from "./failure.ts";
import { statusFailure } from "./http-status.ts";
import type { PlanetscaleTarget } from "./options.ts";
import { type PlanetscaleReply, readReply, stateOf } from "./reply.ts";
import type { RequestSlot, RunningRequest } from "../../shared/fetch/request-slot.ts";
import { connectionFailure } from "../../shared/postgres/protocol/failure.ts";

/** One request to PlanetScale's API. */
export interface Execute {
  /** `undefined` only asks for a new session. */
  readonly query: string | undefined;
  readonly session: unknown;
  readonly limit?: ResultLimit | undefined;
  /** Whether the request is a health check or cleanup that no application call waits for. */
  readonly isBackground: boolean;
  readonly exchange?: Exchange | undefined;
}

/** Sends the statement. Rejects with a `Failure` for a network or HTTP error. An SQL error is part of the reply. */
export function execute(
  target: PlanetscaleTarget,
  slot: RequestSlot,
  request: Execute,
): Promise<PlanetscaleReply> {
  return slot.start(() => request, (_, running) => post(target, request, running));
}

async function post(
  { base, authorization, fetch }: PlanetscaleTarget,
  { query, session, limit, isBackground, exchange }: Execute,
  running: RunningRequest,
): Promise<PlanetscaleReply> {
  const url = base + (query === undefined ? "CreateSession" : "Execute");
  let text: string;
  let read: ReadResponse | undefined;
  if (exchange) exchange.failure = undefined;
  try {
    const response = await fetchOnce({
      url,
      // `fetchOnce` adds a fragment that keeps a request out of every cache.
      fetch: exchange?.mayBeCached ? (_, init) => (fetch ?? globalThis.fetch)(url, init) : fetch,
      headers: { "Content-Type": "application/json", Authorization: authorization },
      body: query === undefined ? {} : { query, session },
      signal: running.abort.signal,
      slots: running.slots,
      isInTransaction: running.slots !== undefined && stateOf(session).inTransaction,
      isBackground,
    });
    running.phase = "answering";
    // An error also has status 200, and a transaction may be open.
    text = await limitedText(response, limit, "unknown");
    read = exchange && withText(response, text);
    if (!response.ok) {
      // The `fetch` of a `@planetscale/database` client need not return headers.
      throw statusFailure(response.status, text, response.headers?.get?.("retry-after") ?? null);
    }
  } catch (error) {
    if (exchange && !running.abort.signal.aborted) {
      exchange.failure = read ? { response: read } : { thrown: error };
    }
    if (error instanceof Failure) throw error;
    if (running.phase === "answering") {
      throw connectionFailure("CONNECTION_CLOSED", "answering", "The response was truncated");
    }
    throw fetchFailure(error);
  }
  const reply = withUsableSession(readReply(text), session);
  if (exchange && read) {
    if (reply?.session) exchange.nextSession = reply.session;
    if (reply && !reply.error) exchange.success = read;
    else exchange.failure = { response: read };
  }
  if (reply === undefined) throw protocolFailure("answering");
  return reply;
}

/**
 * vtgate also waits for a ROLLBACK of a transaction that it began for this statement alone (`insideTransaction` in
 * plan_execute.go). The caller knows of none, and goes on with the state from before the statement.
 */
function withUsableSession(
  reply: PlanetscaleReply | undefined,
  sent: unknown,
): PlanetscaleReply | undefined {
  if (reply?.error === undefined || !stateOf(reply.session).awaitsRollback) return reply;
  return stateOf(sent).inTransaction ? reply : { ...reply, session: null };
}
