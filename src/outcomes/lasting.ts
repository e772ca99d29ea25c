/**
 * Errors that another attempt on the same server would meet again, although others of their kind pass.
 *
 * @module
 */

import type { ReportedErrorFields } from "../model/error.ts";
import { isFatalSeverity } from "../model/failure.ts";

/** PostgreSQL has one code for NOWAIT and for `lock_timeout`. Only this routine raises the latter (`tcop/postgres.c`). */
const LOCK_TIMEOUT = "ProcessInterrupts";
const MYSQL_NOWAIT = "3572";
/** PostgreSQL: disk full, out of memory, I/O error, corrupt data or index. MySQL: disk full, out of memory, table full. */
const RESOURCE = /^(?:53[12]00|58030|XX00[12]|1021|103[78]|1041|1114)$/;

/** What the statement lacked. An error that ends the session does not count: a restart or a failover may follow. */
export function lastingCause(
  { sqlState = "", severity, routine = LOCK_TIMEOUT }: ReportedErrorFields,
): "nowait" | "resource" | undefined {
  if (isFatalSeverity(severity)) return undefined;
  if (sqlState === MYSQL_NOWAIT || sqlState === "55P03" && routine !== LOCK_TIMEOUT) {
    return "nowait";
  }
  return RESOURCE.test(sqlState) ? "resource" : undefined;
}

/** Neon refuses all logins until the next billing period. A quoted word is a name. */
export const QUOTA_USED_UP: RegExp = /\bquota\b(?!["'])/i;
/** Supavisor refuses all logins of an address for two minutes, after ten wrong passwords (`circuit_breaker.ex`). */
export const LOGINS_BLOCKED: RegExp = /too many authentication (?:failures|errors)/i;

/** The sentence to append to the message of a refused login that no wait would end; empty if it needs none. */
export function lastingRefusalAdvice(
  error: { readonly kind: string; readonly message: string } | undefined,
): string {
  if (error?.kind !== "misconfigured") return "";
  if (QUOTA_USED_UP.test(error.message)) {
    return ". The database serves no call until its quota renews or is raised";
  }
  return LOGINS_BLOCKED.test(error.message)
    ? ". The pooler blocks this address for two minutes after wrong passwords: stop every client that has an old one"
    : "";
}
