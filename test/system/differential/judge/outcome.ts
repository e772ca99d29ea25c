/**
 * How a call ended, in the same terms for `pg` and holdfast.
 *
 * @module
 */

import { DatabaseError, NeonDbError } from "@neondatabase/serverless";
import pg from "pg";
import { findHoldfastError, type HoldfastError, isHoldfastError } from "../../../../mod.ts";
import { ROLLED_BACK, TIMED_OUT } from "../run/pool-subject.ts";
import type { Answer } from "../run/subject.ts";

export interface Outcome {
  /** `ok`, a SQLSTATE, `lost`, `timeout`, `thrown`, `rolled back`, or the code or message of another error. */
  readonly end: string;
  readonly answers: readonly Answer[];
  /** The fields of the server's error. */
  readonly report?: Readonly<Record<string, unknown>>;
  readonly error?: unknown;
}

/** The message of what a program's own function throws. */
export const THROWN = "thrown";

/** The errors that holdfast reports after several attempts. */
export const RETRIED: RegExp = /^(?:40001|40P01|55P03|25006)$/;

/** All fields of `pg.DatabaseError` but `length`, which counts the bytes of the protocol's message. */
const REPORTED = [
  "message",
  "severity",
  "detail",
  "hint",
  "position",
  "internalPosition",
  "internalQuery",
  "where",
  "schema",
  "table",
  "column",
  "dataType",
  "constraint",
  "file",
  "line",
  "routine",
] as const;

/** Which of these `pg` reports depends on when it sees the socket close. */
const LOST = /^Connection terminated|is not queryable$|ECONNRESET|EPIPE/;
/**
 * A temporary schema has the number of its server process, a catalog's row lies elsewhere in each run, and each driver
 * names its prepared statements and portals.
 */
const MADE_UP_NAMES =
  /pg_temp_\d+|portal "C_\d+"|unnamed portal|(?<=tuple )\(\d+,\d+\)(?= in relation "pg_)|(?<=parameters, but prepared statement )"[\w-]*"/g;
/**
 * Fields that depend on what a connection has run before, with `pg` as well: a function waits for a lock when its plan is
 * made or when it is used, and a named query is refused at its Parse or at its Bind.
 */
const UNSTEADY: Readonly<Record<string, readonly string[]>> = {
  "57P01": ["where", "internalQuery", "internalPosition", "position"],
  "57014": ["where", "internalQuery", "internalPosition", "position"],
  "55P03": ["where", "internalQuery", "internalPosition", "position"],
  // pgpool-II raises it itself for a simple query. Its detail quotes the statement, with a driver's name for a savepoint.
  "25P02": ["routine", "file", "line", "detail"],
};
/** A server process names a function by the search path under which it first compiled it. */
const FUNCTION_SCHEMA = /(?<=PL\/pgSQL function )\w+\./g;
/** OIDs from this one on are of objects that are made anew between two runs. */
const FIRST_USER_OID = 16_384;

export function succeeded(answers: readonly Answer[]): Outcome {
  const steady = (oid: unknown): unknown => Number(oid) >= FIRST_USER_OID ? "user-defined" : oid;
  return {
    end: "ok",
    answers: answers.map((answer) => ({
      ...answer,
      fields: answer.fields.map((field) => ({
        ...field,
        tableID: steady(field.tableID),
        dataTypeID: steady(field.dataTypeID),
      })),
    })),
  };
}

export function failed(error: unknown): Outcome {
  const code = error instanceof pg.DatabaseError || error instanceof DatabaseError ||
      error instanceof NeonDbError
    ? error.code || undefined
    : isHoldfastError(error)
    ? error.sqlState
    : undefined;
  if (code === undefined) return { end: clientEnd(error), answers: [], error };
  const report = REPORTED.filter((name) => UNSTEADY[code]?.includes(name) !== true).map((name) => {
    const value: unknown = Reflect.get(error as object, name);
    if (typeof value !== "string") return [name, value ?? undefined];
    return [name, value.replaceAll(MADE_UP_NAMES, "name").replaceAll(FUNCTION_SCHEMA, "")];
  });
  return { end: code, answers: [], report: Object.fromEntries(report), error };
}

function clientEnd(error: unknown): string {
  if (isHoldfastError(error)) return error.kind === "timeout" ? "timeout" : error.code;
  const { message } = error as Error;
  if (message === TIMED_OUT) return "timeout";
  if (message === ROLLED_BACK) return "rolled back";
  return LOST.test(message) ? "lost" : message;
}

/** holdfast's own error, also that for which an error of `holdfast/pg` stands. */
export function ownError({ error }: Outcome): HoldfastError | undefined {
  return isHoldfastError(error) ? error : findHoldfastError(error);
}
