/**
 * Errors of connection poolers themselves. Each has one code for nearly everything, so its message decides. Their
 * messages are never translated.
 *
 * @module
 */

import { lazy } from "../model/lazy.ts";
import type { Failure } from "../model/failure.ts";
import type { Outcome } from "../model/outcome.ts";
import { LOGINS_BLOCKED } from "./lasting.ts";
import { MISCONFIGURED, OUR_LIMIT, OVERLOADED, STATEMENT, UNAVAILABLE } from "./outcome.ts";

/** Why a pooler refused a login or a statement. */
export type Refusal =
  | "full"
  | "busy"
  | "noSlot"
  | "quota"
  | "noServer"
  | "unavailable"
  | "misconfigured"
  | "closed"
  | "noTransactions";

const OUTCOMES: Readonly<Record<Refusal, Outcome>> = {
  // It accepts no further client.
  full: OVERLOADED,
  // None of its server sessions became free in time.
  busy: OVERLOADED,
  // Hyperdrive's pool is full, with statements of this application or of others. The server may be idle.
  noSlot: OUR_LIMIT,
  // The account has sent all queries that Hyperdrive's free plan allows in a day. The server is well.
  quota: OUR_LIMIT,
  noServer: UNAVAILABLE,
  unavailable: UNAVAILABLE,
  misconfigured: MISCONFIGURED,
  // It closed the connection because of its own state. The server never got the statement.
  closed: { kind: "disconnected", scope: "client", executed: "no" },
  // The server rolls back what was begun.
  noTransactions: STATEMENT,
};

type Message = readonly [code: string, words: RegExp, refusal: Refusal];

/**
 * The first match counts. Unless the message says so, the client had no server session at that time. It has one from
 * the first message of a transaction, or of a statement, to the ReadyForQuery at its end.
 */
const messages = lazy((): readonly Message[] => [
  // PgBouncer (`disconnect_client`). "server shutting down" and the timeouts are only sent to clients that wait for a
  // session (`pause_client`, `pool_client_maint`).
  ["08P01", /^query_wait_timeout/, "busy"],
  ["08P01", /^no more connections allowed|^client connections exceeded/, "full"],
  // Since version 1.24 it repeats the server's reason.
  [
    "08P01",
    /^server login has been failing.*(?:authentication failed|does not exist)/,
    "misconfigured",
  ],
  ["08P01", /^server login has been failing/, "noServer"],
  ["08P01", /^client_login_timeout|^(?:server|pooler is) shutting down$/, "unavailable"],
  ["08P01", /^client_idle_timeout|^prepared statement (?:did not exist|name is already)/, "closed"],
  ["08P01", /^transaction blocks not allowed/, "noTransactions"],
  ["08P01", /^unsupported (?:options )?startup parameter/, "misconfigured"],
  ["08P01", /^no such (?:user|database)|^bouncer config error/, "misconfigured"],
  ["08P01", /authentication failed$|^login rejected|is disabled$|^SSL required/, "misconfigured"],

  // Supavisor (`lib/supavisor/errors/`). Before March 2026 its messages did not begin with a code.
  ["XX000", /^\(EMAX(?:CONN|CONNSESSION|POOLSREACHED)\)/, "full"],
  ["XX000", /^Max client connections reached|^MaxClientsInSessionMode/i, "full"],
  ["XX000", /^\(ECHECKOUTTIMEOUT\)|^Unable to check out \w+ from the pool/, "busy"],
  ["XX000", /^\(E(?:CHECKOUTRETRIES|POOLCHECKOUT)\)/, "unavailable"],
  // The answer to a statement for which it had no server session, and could open none (`db_handler.ex`).
  ["08006", /^Failed to connect to database: /, "noServer"],
  // This block lasts 30 s, and began before the call.
  ["XX000", /^\(ECIRCUITBREAKER\) too many failed attempts to connect/, "noServer"],
  ["XX000", LOGINS_BLOCKED, "misconfigured"],
  ["XX000", /^\(EAUTHQUERY\) (?:user not found|no auth_query|unsupported|MD5)/, "misconfigured"],
  ["XX000", /^\(E(?:NOTFOUND|NOIDENTIFIER)\)|^Tenant or user not found/, "misconfigured"],
  [
    "XX000",
    /^\(E(?:SSLREQUIRED|ADDRNOTALLOWED|INVALIDUSERINFO|BANNED|MULTIPLEUSERS)\)/,
    "misconfigured",
  ],

  // pgpool-II, for a wrong password and for a user that it has no password of.
  [
    "XX000",
    /^(?:md5 )?authentication failed$|^failed to authenticate with backend/,
    "misconfigured",
  ],

  // PgCat (`src/client.rs`). It says "AllServersDown" also when the wait for a busy pool is over.
  ["58000", /^could not get connection from the pool/, "busy"],
  ["58000", /^Pool down for database/, "noServer"],
  ["58000", /^No pool configured for database/, "misconfigured"],

  // RDS Proxy, after `ConnectionBorrowTimeout`.
  ["08000", /^Timed-out waiting to acquire database connection/, "busy"],

  // Hyperdrive (…/hyperdrive/observability/troubleshooting, and its users' reports). No code is documented for a single
  // message, so any counts.
  ["", /^Timed out while waiting for an open slot/, "noSlot"],
  ["", /^Failed to acquire a connection from the pool/, "unavailable"],
  ["", /^Timed out while creating a new server connection/, "unavailable"],
  ["", /^Server connection attempt failed/, "noServer"],
  ["", /^Usage limit for account exceeded/, "quota"],
]);

/**
 * `undefined`: it is no error of a pooler, or it says nothing about the statement. Only PostgreSQL's own errors name a
 * routine; with one, the words are those of a `raise`, or of a pooler that the server itself has asked.
 */
export function poolerRefusal({ code, message, report }: Failure): Refusal | undefined {
  if (report?.routine !== undefined) return undefined;
  // A proxy that speaks HTTP may pass a refused login on without its code.
  const hasCode = (own: string, refusal: Refusal): boolean =>
    own === code || own === "" || refusal === "full";
  return messages().find(([own, words, refusal]) => hasCode(own, refusal) && words.test(message))
    ?.[2];
}

/** Judges an error of a pooler; `undefined`: as for {@link poolerRefusal}. */
export function judgePooler(failure: Failure): Outcome | undefined {
  const refusal = poolerRefusal(failure);
  return refusal === undefined ? undefined : OUTCOMES[refusal];
}
