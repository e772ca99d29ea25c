/**
 * What lies between a connection and the server's session, found out by how it behaves.
 *
 * A pooler (PgBouncer, Supavisor, pgcat, Odyssey, RDS Proxy …) answers the login itself, with a process number of its own
 * making. Behind it any session may serve the next transaction: a statement that was prepared is not known there, unless
 * the pooler keeps account of them and prepares them anew, which it does under names of its own. Whether it lends a
 * session for a transaction or for as long as the client stays cannot be seen.
 *
 * @module
 */

import { randomBytes } from "node:crypto";
import { SERVER } from "../admin/server-processes.ts";

/** Ends a login: it proves that a server is there, and tells which of its processes answers. */
export const WHO_ANSWERS: string = `select pg_backend_pid(), ${SERVER}`;

/** The same for who only speaks like PostgreSQL, and does not tell since when it runs. */
export const WHICH_PROCESS = "select pg_backend_pid()";

/** Looks under which name the server knows this very statement. Its text says by what to find it. */
export const OWN_NAME = `select name from pg_prepared_statements
  where statement like '%holdfast looks for its own name%'`;

/**
 * What the names of one connection's statements begin with, and no other's in any process: a session that others use as
 * well may know their statements, and a mere number would name one of those.
 */
export function newPrefix(): string {
  return `hf${randomBytes(9).toString("base64url")}`;
}
