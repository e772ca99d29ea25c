/**
 * Errors that another attempt on the same server would meet again, although others of their kind pass.
 *
 * @module
 */

import type { ReportedErrorFields } from "../model/error.ts";

/** NOWAIT and lock timeouts, of PostgreSQL and of MySQL: the application has said how long it waits. */
const LOCK = /^(?:55P03|1205|3572)$/;
/** PostgreSQL: disk full, out of memory, I/O error, corrupt data or index. MySQL: disk full, out of memory, table full. */
const RESOURCE = /^(?:53[12]00|58030|XX00[12]|1021|103[78]|1041|1114)$/;

/** What the statement lacked. An error that ends the session does not count: a restart or a failover may follow. */
export function lastingCause(
  { sqlState = "", severity }: ReportedErrorFields,
): "lock" | "resource" | undefined {
  if (severity === "FATAL" || severity === "PANIC") return undefined;
  return LOCK.test(sqlState) ? "lock" : RESOURCE.test(sqlState) ? "resource" : undefined;
}
