/**
 * What is special about a login to Supavisor. Of its settings, that passes only `search_path` to the server
 * (`client_handler/protocol_helpers.ex`), and refuses none.
 *
 * @module
 */

import { warnOnce } from "../protocol/warn-once.ts";

/** The `application_name` with which Supavisor logs in, and which it reports to every client (`db_handler.ex`). */
export const SUPAVISOR = "Supavisor";

/**
 * Whether a host or a URL names Supabase's pooler. It blocks an address for two minutes after ten wrong passwords
 * (`circuit_breaker.ex`), which one pool would send if it opened all connections at once.
 */
export function mayBlockLogins(address: string): boolean {
  return /\.pooler\.supabase\.com\b/i.test(address);
}

/** A setting in the parameter `options`. Whitespace separates arguments, and a backslash escapes the next character. */
const SETTING = /(?:^|(?<!\\)\s)(?:-c\s*|--)([\w.-]+)=((?:[^\s\\]|\\[^])*)/g;
/** What Supavisor passes on or reads itself, as `name=value`. `application_name` changes no result. */
const HANDLED = /^(?:search_path|application_name|reference|client_tls|log_level)=|^jit=true$/;

/**
 * Warns once per process of the startup parameters that have no effect behind Supavisor. `reported` has the settings
 * that the server has reported, by name. One that has the wanted value anyway is left out.
 */
export function warnOfDroppedSettings(
  startup: Readonly<Record<string, unknown>>,
  reported: ReadonlyMap<string, string>,
): void {
  const { options = "", ...settings } = startup;
  const inOptions = Array.from(
    String(options).matchAll(SETTING),
    ([, name = "", value]) => [name, value] as const,
  );
  const inEffect = new Set(Array.from(reported, assignmentOf));
  const dropped = [...inOptions, ...Object.entries(settings)]
    .filter(([, value]) => value !== undefined && value !== "")
    .filter((one) => !HANDLED.test(assignmentOf(one)) && !inEffect.has(assignmentOf(one)))
    .map(([name]) => name.toLowerCase())
    .map((name) => name === "statement_timeout" ? `${name} (statementTimeoutMs)` : name);
  if (dropped.length === 0) return;
  warnOnce(
    "Supavisor, the pooler at this address, drops these settings of the login, so they have no effect: " +
      `${
        [...new Set(dropped)].join(", ")
      }. Use alter role … set …, or the database's direct address.`,
  );
}

function assignmentOf([name, value]: readonly [string, unknown]): string {
  return `${name}=${String(value)}`.toLowerCase();
}
