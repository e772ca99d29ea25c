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
import type { Account } from "../../../shared/postgres/protocol/authentication.ts";
import { malformed } from "../../../shared/postgres/protocol/backend.ts";
import {
  alreadyEndedFailure,
  connectFailure,
  silentFailure,
} from "../../../shared/postgres/protocol/failure.ts";
import { beginAuthentication } from "./authenticate.ts";
import {
  expectAnswers,
  type LoginQuery,
  type NamedQuery,
  rowsOf,
  writeLoginQueries,
  writeNamed,
} from "./login-queries.ts";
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
  /** Called when anything is pipelined. */
  began(): void;
  /**
   * What earlier logins have found. Unless it is a `server` without a pooler, the identity query is pipelined only if the
   * SCRAM messages look like PostgreSQL's, and the caller may add only a read (`statements/first-read.ts`).
   */
  readonly expects: "server" | "pooler" | "anything";
  /** Lets the caller pipeline statements after the identity query, and returns whether any were sent. */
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
  const needsTest = (): boolean =>
    pooler.keepsStatements === undefined && target.prepare && !target.hyperdrive &&
    parts.refusals.allows(OWN_NAME);
  const lastQuery = pipelining?.expects === "pooler" && needsTest()
    ? ownNameQuery(parts)
    : undefined;
  const { row, isOpen } = await logIn(pipeline, { ...parts, lastQuery }, pipelining);
  // A server that has refused the identity query is asked for less.
  const [processId, server] = row ??
    await roundTrip<RawRow | undefined>(
      pipeline,
      (answered, lost) => writeLoginQueries(pipeline, parts, lost, answered),
    ) ??
    [];
  status.identify(processId);
  if (!isOpen) {
    if (status.isPooled && !status.isSequential && needsTest()) await testPooler(pipeline, parts);
    if (pipeline.state !== "startup") throw alreadyEndedFailure(pipeline.endedBy);
    pipeline.state = "open";
  }
  return status.isPooled || status.isSequential || !server
    ? undefined
    : { processId: Number(processId), server };
}

/**
 * Authenticates, and resolves to the row of the identity query. `isOpen` is true if the caller's statements were
 * pipelined with the login. The login then fails unless it passes the pipeline test, on which they have relied. A single
 * read does not rely on it.
 */
function logIn(
  pipeline: Pipeline,
  parts: StartupParts & { readonly lastQuery: NamedQuery | undefined },
  pipelining: LoginPipelining | undefined,
): Promise<{ readonly row: RawRow | undefined; readonly isOpen: boolean }> {
  const { target, socket, account } = parts;
  const { writes, status } = pipeline;
  const { authentication, isServerKnown } = beginAuthentication(target, account, socket);
  const sendEarly = pipelining?.sendEarly;
  const isDirect = pipelining?.expects === "server" && sendEarly !== undefined;
  return new Promise((resolve, reject) => {
    let isQuerySent = false;
    let isOpen = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const lost = (failure: unknown): void => {
      clearTimeout(timer);
      reject(failure);
    };
    const sendIdentityQuery = (mayCarry: boolean): void => {
      // The server requested a second password, but the query was already sent in its place.
      if (isQuerySent) throw malformed();
      isQuerySent = true;
      const isTested = writeLoginQueries(
        pipeline,
        parts,
        lost,
        (row, hasFailed) => {
          clearTimeout(timer);
          if (isOpen && isDirect && status.isSequential) {
            pipeline.end(connectFailure("PROTOCOL"));
            return reject(pipeline.endedBy);
          }
          // The server skips a read that shares the Sync of a failed query.
          if (hasFailed && !isDirect) isOpen = false;
          // The responses to the caller's statements may follow in the same chunk.
          if (row) status.identify(row[0]);
          if (isOpen) pipeline.state = "open";
          resolve({ row, isOpen });
        },
      );
      const request = pipeline.last;
      const isSent = mayCarry && isTested && sendEarly?.() === true;
      isOpen = isSent && (isDirect || request?.sharesSync === true);
      if (isDirect || isOpen || authentication.step === "replied") pipelining?.began();
      writes.flush();
    };
    const sendReply = (): void => {
      if (pipeline.state === "ended") return;
      const isExpected = isDirect ||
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
      if (!isQuerySent) return sendIdentityQuery(isDirect || status.looksLikePostgres);
      // PgBouncer drops nothing. It is silent while its pool is busy, and a second login would run the read twice.
      if (isDirect || (isOpen && status.isPgBouncer)) return;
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
function ownNameQuery({ target, pooler }: StartupParts): NamedQuery {
  const name = newStatementPrefix();
  return {
    name,
    text: OWN_NAME,
    answered(rows) {
      const own = rows.find(([known]) => known === name);
      pooler.keepsStatements ??= own === undefined
        ? rows.length > 0
        : own[1] === target.startup["application_name"];
    },
  };
}

/** Sends that test in a request of its own. A pooler that fails it counts as keeping nothing. */
function testPooler(pipeline: Pipeline, parts: StartupParts): Promise<void> {
  const query = ownNameQuery(parts);
  return roundTrip<void>(pipeline, (answered, lost) => {
    writeNamed(pipeline.writes, query).sync();
    expectAnswers(pipeline, [query.text], lost, ([step], failure) => {
      if (failure && isRefusal(failure)) parts.refusals.note(query.text, failure);
      query.answered(rowsOf(step));
      answered();
    });
  });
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
