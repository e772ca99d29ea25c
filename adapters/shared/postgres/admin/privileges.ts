/**
 * The privileges that a role needs for a failover, and the errors that list them.
 *
 * @module
 */

import { changed, Failure } from "../../../../src/model/failure.ts";
import { type Conninfo, readConninfo } from "../config/conninfo.ts";

/** The functions that a failover calls. A role that is not a superuser needs EXECUTE on them. */
export const FUNCTIONS = ["pg_promote(boolean, integer)", "pg_reload_conf()"] as const;
/** The settings that a failover changes. ALTER SYSTEM on them can be granted since PostgreSQL 15. */
export const PARAMETERS = [
  "primary_conninfo",
  "primary_slot_name",
  "synchronous_standby_names",
  "default_transaction_read_only",
] as const;

const GRANTS = `pg_monitor, execute on ${FUNCTIONS.join(" and ")}, and ` +
  `(PostgreSQL 15) alter system on parameter ${PARAMETERS.slice(0, -1).join(", ")} and ${
    PARAMETERS.at(-1)
  }`;

/** A replica takes no GRANT, so the role cannot be mended while the primary is down. */
function grantAdvice(grants: string): string {
  return `On the primary, grant the role ${grants}. ` +
    'If the primary is down, have a superuser run "select pg_promote()" on the replica';
}

/** Adds the required privileges to the message of an `insufficient_privilege` error. */
export function withMissingPrivileges(error: unknown, grants: string = GRANTS): unknown {
  if (!(error instanceof Failure) || error.code !== "42501") return error;
  return changed(error, { origin: "server", message: `${error.message}. ${grantAdvice(grants)}` });
}

/**
 * Parses the server's `primary_conninfo`. Throws a `Failure` if the role may not read it. A value that libpq would
 * reject counts as empty, because the standby cannot connect with it either.
 */
export function readPrimaryConninfo(setting: unknown): Conninfo {
  if (typeof setting === "string") return readConninfo(setting) ?? new Map();
  const message = `This role may not read primary_conninfo. ${grantAdvice(GRANTS)}`;
  // The server returned NULL instead of an error. The failure still gets the origin `server`, because the failover code
  // reports failures of that origin to the operator.
  throw new Failure({
    origin: "server",
    phase: "answering",
    code: "42501",
    message,
    connection: "usable",
  });
}
