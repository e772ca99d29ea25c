/** The application of every cell: a request writes a key, reads one, or both. Runs in Node and in workerd. */

import { type Holdfast, HoldfastError, sessionPerRequest } from "../../../mod.ts";

export type Dialect = "postgres" | "mysql";

/** What a request asks for. */
export interface Call {
  readonly write?: string;
  readonly read?: string;
  /** The write waits for the lock on the table `gate`. */
  readonly isGated?: boolean;
  readonly timeoutMs?: number;
  /** The request has a session, with its bookmark in a cookie. */
  readonly hasSession?: boolean;
}

/** What a read found: which server ran it, by that server's own account, and how many rows have the key. */
export interface Found {
  readonly server: "primary" | "replica";
  readonly rows: number;
}

export interface Failed {
  readonly code: string;
  readonly executed: string;
}

export type Outcome = Found | Failed | "written";

/** Without a unique key, so that a write that ran twice shows. */
export const SCHEMA: readonly string[] = [
  "create table note (name varchar(100) not null)",
  "create table gate (n int)",
  "insert into gate values (1)",
];

const IS_REPLICA = { postgres: "pg_is_in_recovery()", mysql: "@@server_id = 2" };

/** A key that has no row, and that no cache has seen. */
export function newKey(): string {
  return crypto.randomUUID();
}

/** Answers a request whose body is a `Call` with its `Outcome`. */
export async function serve(db: Holdfast, dialect: Dialect, request: Request): Promise<Response> {
  const call: Call = await request.json();
  const handler = async (): Promise<Response> =>
    Response.json(await carryOut(db, dialect, call).catch(failureOf));
  if (!call.hasSession) return await handler();
  return await sessionPerRequest<[Request], Promise<Response>>(db, handler)(
    request,
  );
}

async function carryOut(db: Holdfast, dialect: Dialect, call: Call): Promise<Outcome> {
  const { write, read, isGated, timeoutMs } = call;
  const options = timeoutMs === undefined ? {} : { timeoutMs };
  if (write !== undefined) {
    const values = isGated ? "select ? from gate for update" : "values (?)";
    await db.query(`insert into note ${values}`, [write], options);
  }
  if (read === undefined) return "written";
  const text = `select ${IS_REPLICA[dialect]} as replica, count(*) as n from note where name = ?`;
  const { rows: [row] } = await db.query(text, [read], options);
  return {
    server: Number(row?.["replica"]) === 1 ? "replica" : "primary",
    rows: Number(row?.["n"]),
  };
}

function failureOf(error: unknown): Failed {
  if (!(error instanceof HoldfastError)) throw error;
  return { code: error.code, executed: error.executed };
}
