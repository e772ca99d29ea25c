/**
 * How Supavisor is recognised.
 *
 * @module
 */

/** The `application_name` with which Supavisor logs in, and which it reports to every client (`db_handler.ex`). */
export const SUPAVISOR = "Supavisor";

/**
 * Whether a host or a URL names Supabase's pooler. It blocks an address for two minutes after ten wrong passwords
 * (`circuit_breaker.ex`), which one pool would send if it opened all connections at once.
 */
export function mayBlockLogins(address: string): boolean {
  return /\.pooler\.supabase\.com\b/i.test(address);
}
