/**
 * What the role needs that carries out a failover, and how it is told.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import { type Conninfo, readConninfo } from "../config/conninfo.ts";

/** Which functions the role has to call that carries out a failover, if it is no superuser, */
export const FUNCTIONS = ["pg_promote(boolean, integer)", "pg_reload_conf()"] as const;
/** and which settings it has to change (PostgreSQL 15). */
export const PARAMETERS = [
  "primary_conninfo",
  "primary_slot_name",
  "synchronous_standby_names",
  "default_transaction_read_only",
] as const;

const GRANTS = `a superuser, or grant it pg_monitor, execute on ${FUNCTIONS.join(" and ")}, and ` +
  `(PostgreSQL 15) alter system on parameter ${PARAMETERS.slice(0, -1).join(", ")} and ${
    PARAMETERS.at(-1)
  }`;

/** Says which rights are missing, where the server says only that some are. */
export function withMissingPrivileges(error: unknown): unknown {
  if (!(error instanceof Failure) || error.code !== "42501") return error;
  return new Failure({
    origin: "server",
    phase: error.phase,
    code: error.code,
    message: `${error.message}. A failover is carried out by ${GRANTS}`,
    connection: error.connection,
    ...(error.report === undefined ? {} : { report: error.report }),
  });
}

/**
 * The `primary_conninfo` as `pg_settings` told it; rejects where it did not. One that libpq would not understand is
 * empty: it leads to nobody either.
 */
export function readPrimaryConninfo(told: unknown): Conninfo {
  if (typeof told === "string") return readConninfo(told) ?? new Map();
  const message = `This role may not read primary_conninfo. A failover is carried out by ${GRANTS}`;
  // It is the server's word, although it says it by silence: who looks after the cluster tells of those.
  throw new Failure({
    origin: "server",
    phase: "answering",
    code: "42501",
    message,
    connection: "usable",
  });
}
