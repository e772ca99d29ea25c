/**
 * The login (PostgreSQL manual, "Start-up"), followed by queries that confirm a live server and detect a pooler.
 *
 * A pooler (PgBouncer, Supavisor, PgCat, Odyssey, RDS Proxy …) accepts a login even if its server is down. A query at
 * login detects that while the caller's write is still unsent and can safely go elsewhere. If the write itself failed,
 * its outcome would be unknown. A pooler is recognised by its cancel key, whose process ID differs from the backend's.
 *
 * Hyperdrive gets no query. It is known in advance, and its error says if a statement has not reached the database
 * (`src/call/deferred-login.ts`).
 *
 * @module
 */

import type { Socket } from "node:net";
import type { RawRow } from "../../../../src/model/result.ts";
import { isRefusal } from "../../../shared/postgres/admin/internal-query.ts";
import type { Refusals } from "../../../shared/postgres/admin/refusals.ts";
import type { BackendProcess } from "../../../shared/postgres/admin/server-processes.ts";
import type { Target } from "../../../shared/postgres/config/options.ts";
import { hasDecidingSetting } from "../../../shared/postgres/connecting/dropped-settings.ts";
import type { Account } from "../../../shared/postgres/protocol/authentication.ts";
import { malformed } from "../../../shared/postgres/protocol/backend.ts";
import {
  alreadyEndedFailure,
  connectFailure,
  silentFailure,
} from "../../../shared/postgres/protocol/failure.ts";
import { beginAuthentication } from "./authenticate.ts";
import { expectAnswers, type LoginQuery, rowsOf, writeLoginQueries } from "./login-queries.ts";
import type { Pipeline } from "./pipeline.ts";
import { newStatementPrefix } from "./statements/statement-cache.ts";
import { UNANSWERED_MS } from "./limits.ts";

/**
 * A query that finds itself in `pg_prepared_statements`, and returns the name under which the server prepared it. Also
 * returns `application_name`, if the server got that setting from the startup message.
 */
const OWN_NAME = `select name, (select setting from pg_settings
    where name = 'application_name' and source = 'client')
  from pg_prepared_statements where statement like '%holdfast looks for its own name%'`;

/** Requests a pipelined login: the identity query follows the last authentication message without waiting. */
export interface LoginPipelining {
  /** Called when the identity query is pipelined. */
  began(): void;
  /**
   * Lets the caller pipeline statements after the identity query, and returns whether any were sent. Absent if the
   * server is not yet known to be PostgreSQL without a pooler. The identity query is then pipelined only if the
   * server's SCRAM messages look like PostgreSQL's.
   */
  readonly sendEarly?: (() => boolean) | undefined;
}

/** The inputs of a login. */
export interface StartupParts {
  readonly target: Target;
  readonly socket: Socket;
  readonly account: Account;
  readonly refusals: Refusals;
  /** Whether the pooler keeps prepared statements. The login tests and sets this if it is still unknown. */
  readonly pooler: { keepsStatements: boolean | undefined };
  readonly extraQuery: LoginQuery | undefined;
}

/**
 * Logs in and opens the pipeline. Resolves to the backend process of a direct connection. Rejects with a `Failure` in
 * phase `connecting`.
 */
export async function startUp(
  pipeline: Pipeline,
  parts: StartupParts,
  pipelining: LoginPipelining | undefined,
): Promise<BackendProcess | undefined> {
  const { target, pooler } = parts;
  const { status } = pipeline;
  const { row, isOpen } = await logIn(pipeline, parts, pipelining);
  // A server that has refused the identity query is asked for less.
  const [processId, server] = row ??
    await roundTrip<RawRow | undefined>(
      pipeline,
      (answered, lost) => writeLoginQueries(pipeline, parts, lost, answered),
    ) ??
    [];
  status.isPooled ||= Number(processId) !== status.key?.pid || status.pipelining === "split";
  if (!isOpen) {
    if (status.isPooled && target.prepare && !status.isSequential && !target.hyperdrive) {
      pooler.keepsStatements ??= await keepsPreparedStatements(pipeline, parts);
    }
    if (pipeline.state !== "startup") throw alreadyEndedFailure(pipeline.endedBy);
    pipeline.state = "open";
  }
  return status.isPooled || status.isSequential || !server
    ? undefined
    : { processId: Number(processId), server };
}

/**
 * Authenticates, and resolves to the row of the identity query. `isOpen` is true if the caller's statements were
 * pipelined with the login. The login then fails unless it passes the pipeline test, on which they have relied, or if a
 * pooler may have dropped their settings.
 */
function logIn(
  pipeline: Pipeline,
  parts: StartupParts,
  pipelining: LoginPipelining | undefined,
): Promise<{ readonly row: RawRow | undefined; readonly isOpen: boolean }> {
  const { target, socket, account } = parts;
  const { writes, status } = pipeline;
  const { authentication, isServerKnown } = beginAuthentication(target, account, socket);
  const sendEarly = pipelining?.sendEarly;
  return new Promise((resolve, reject) => {
    let isQuerySent = false;
    let isOpen = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const lost = (failure: unknown): void => {
      clearTimeout(timer);
      reject(failure);
    };
    const sendIdentityQuery = (isTrusted: boolean): void => {
      // The server requested a second password, but the query was already sent in its place.
      if (isQuerySent) throw malformed();
      isQuerySent = true;
      const isTested = writeLoginQueries(
        pipeline,
        parts,
        lost,
        (row) => {
          clearTimeout(timer);
          const isPooled = Number(row?.[0]) !== status.key?.pid;
          if (isOpen && (status.isSequential || isPooled && hasDecidingSetting(target.startup))) {
            pipeline.end(connectFailure("PROTOCOL"));
            return reject(pipeline.endedBy);
          }
          if (isOpen) pipeline.state = "open";
          resolve({ row, isOpen });
        },
      );
      if (sendEarly !== undefined || authentication.step === "replied") pipelining?.began();
      isOpen = isTrusted && isTested && sendEarly?.() === true;
      writes.flush();
    };
    const sendReply = (): void => {
      if (pipeline.state === "ended") return;
      const isExpected = sendEarly !== undefined ||
        (pipelining !== undefined && authentication.isLikePostgres && !status.isPooled);
      // SCRAM has not verified the server yet. The identity query holds no secret, but the caller's statements may, so
      // they follow only if the server is verified by TLS or is local.
      if (isExpected && authentication.step === "replied") sendIdentityQuery(isServerKnown);
      writes.flush();
    };
    pipeline.authenticate = (body) => {
      const hashing = authentication.reply(body, writes);
      if (hashing === undefined) sendReply();
      else hashing.then(sendReply).catch(() => pipeline.end(connectFailure("PROTOCOL")));
      return authentication.step === "accepted";
    };
    const ready = (): void => {
      if (target.hyperdrive) return resolve({ row: [], isOpen });
      if (!isQuerySent) return sendIdentityQuery(true);
      if (sendEarly !== undefined) return;
      timer = setTimeout(() => pipeline.end(silentFailure()), UNANSWERED_MS);
    };
    pipeline.add({ steps: [], next: 0, end: 0, lost, ready });
    authentication.start(target.startup, writes);
    writes.flush();
  });
}

/**
 * Tests whether a prepared statement survives until the next transaction behind a pooler. It does in two cases:
 *
 * - The pooler manages prepared statements. The server then has the statement under another name.
 * - A proxy replaces only the cancel key, as Neon's does for direct addresses. The server has then received the
 *   client's `application_name` in the startup message.
 */
async function keepsPreparedStatements(
  pipeline: Pipeline,
  { target, refusals }: StartupParts,
): Promise<boolean> {
  if (!refusals.allows(OWN_NAME)) return false;
  const name = newStatementPrefix();
  const rows = await roundTrip<readonly RawRow[]>(pipeline, (answered, lost) => {
    pipeline.writes.parse(name, OWN_NAME, []).describe("S", name).bind(name, []).execute(0).close(
      name,
    ).sync();
    expectAnswers(pipeline, [OWN_NAME], lost, ([step], failure) => {
      if (failure && isRefusal(failure)) refusals.note(OWN_NAME, failure);
      answered(rowsOf(step));
    });
  });
  const own = rows.find(([known]) => known === name);
  return own === undefined ? rows.length > 0 : own[1] === target.startup["application_name"];
}

/** Sends a further request of the login. */
function roundTrip<T>(
  pipeline: Pipeline,
  write: (answered: (result: T) => void, lost: (failure: unknown) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    if (pipeline.state !== "startup") return reject(alreadyEndedFailure(pipeline.endedBy));
    write(resolve, reject);
    pipeline.writes.flush();
  });
}
