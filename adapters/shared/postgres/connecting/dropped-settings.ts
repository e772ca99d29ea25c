/**
 * Refuses a login whose settings a pooler has dropped. Supavisor drops all but `search_path`
 * (`client_handler/protocol_helpers.ex`), and PgBouncer those in `ignore_startup_parameters`. Neither says so, and other
 * poolers may do the same. So the server is asked for the values in effect, which `alter role … set` may have made too.
 *
 * @module
 */

import type { Failure } from "../../../../src/model/failure.ts";
import { firstRow, isRefusal, type RunQuery } from "../admin/internal-query.ts";
import { mayBeRefusal } from "../admin/refusals.ts";
import { readCommandLine, type Setting } from "../config/command-line.ts";
import { connectFailure } from "../protocol/failure.ts";
import { warnOnce } from "../protocol/warn-once.ts";
import { timeZoneOf } from "../types/time-zone.ts";

type Startup = Readonly<Record<string, unknown>>;

/** A connection through a pooler that has just logged in. */
export interface PooledLogin {
  readonly isSupavisor: boolean;
  readonly runQuery: RunQuery;
  /** A setting that the login has reported, by its name in lower case. */
  reported(name: string): string | undefined;
}

/** Parameters of the protocol, of the driver or of a proxy, and the name of the application. */
const NOT_COMPARED =
  /^(?:user|database|replication|client_encoding|application_name|reference|client_tls|log_level|cluster|endpoint|project)$/i;

/** Settings that change neither rights nor values: timeouts, logging, memory and plans. Any other setting may. */
const HARMLESS =
  /^(?:\w+_timeout|client_(?:min_messages|connection_check_interval)|(?:tcp|log|enable|max_parallel)_\w+|jit\w*|geqo\w*|\w*work_mem|\w+_cost|temp_buffers|effective_cache_size|plan_cache_mode|extra_float_digits)$/i;

/** The SQLSTATEs of a server that is not PostgreSQL, and lacks the function or the syntax. */
const NOT_POSTGRESQL = ["42883", "0A000", "42601"];

/** Whether a login has a setting that a pooler must not drop. */
export function hasDecidingSetting(startup: Startup): boolean {
  return settingsOf(startup).some(([name]) => !HARMLESS.test(name));
}

/**
 * Rejects with a `Failure` if a setting that decides rights or values is not in effect. Sends nothing for a login without
 * such a setting.
 */
export async function confirmSettings(startup: Startup, login: PooledLogin): Promise<void> {
  const open = settingsOf(startup)
    .filter(([name, value]) =>
      login.reported(name.toLowerCase())?.toLowerCase() !== value.toLowerCase()
    )
    // To Supavisor, `jit=true` asks for a just-in-time login.
    .filter((one) => !(login.isSupavisor && /^search_path=|^jit=true$/.test(one.join("="))));
  const dropped = await notInEffect(open.filter(([name]) => !HARMLESS.test(name)), login.runQuery);
  if (dropped.length > 0) throw droppedFailure(dropped);
  if (login.isSupavisor) warnOfDropped(open.filter(([name]) => HARMLESS.test(name)));
}

/** Each setting once. As in PostgreSQL, a parameter of its own overrides one in `options`. */
function settingsOf({ options = "", ...parameters }: Startup): readonly Setting[] {
  const sent = Object.entries(parameters)
    .filter(([, value]) => (value ?? "") !== "")
    .map(([name, value]): Setting => [name, String(value)]);
  const all = [...readCommandLine(String(options)).settings, ...sent]
    .filter(([name]) => !NOT_COMPARED.test(name));
  return [...new Map(all.map((one) => [one[0].toLowerCase(), one])).values()];
}

async function notInEffect(
  settings: readonly Setting[],
  runQuery: RunQuery,
): Promise<readonly Setting[]> {
  if (settings.length === 0) return [];
  const columns = settings.map((_, at) => `pg_catalog.current_setting($${at + 1}, true)`);
  // `random()` bypasses Hyperdrive's cache.
  const text =
    `select current_user::text, array_to_string(current_schemas(false), ','), ${columns.join()}, random()`;
  let row: readonly unknown[];
  try {
    row = firstRow(await runQuery(text, false, settings.map(([name]) => name)));
  } catch (error) {
    if (isRefusal(error, NOT_POSTGRESQL)) return [];
    if (mayBeRefusal(error)) return settings;
    throw error;
  }
  const [user, schemas, ...values] = row;
  const dropped: Setting[] = [];
  for (const [at, setting] of settings.entries()) {
    const value = values[at];
    const inEffect = typeof value === "string" ? value : "";
    const isSame = isSameValue(setting, inEffect, { user, schemas }) ||
      value !== null && await spelledByServer(setting, runQuery) === inEffect;
    if (!isSame) dropped.push(setting);
  }
  return dropped;
}

/** Compares the values that the server does not bring into one spelling. */
function isSameValue(
  [name, wanted]: Setting,
  inEffect: string,
  { user, schemas }: Record<"user" | "schemas", unknown>,
): boolean {
  if (wanted === inEffect) return true;
  switch (name.toLowerCase()) {
    case "role":
      return wanted === user;
    case "search_path":
      // The default begins with "$user", which counts only if that schema exists.
      return [schemasOf(inEffect), schemas].includes(schemasOf(wanted));
    case "timezone":
      return timeZoneOf(wanted).isUtc && timeZoneOf(inEffect).isUtc;
    default:
      return false;
  }
}

function schemasOf(searchPath: string): string {
  return Array.from(
    searchPath.matchAll(/"((?:[^"]|"")*)"|[^\s,]+/g),
    ([word, quoted]) => quoted?.replaceAll('""', '"') ?? word.toLowerCase(),
  ).join();
}

/** Such as `on` for `true`. The setting ends with the query. `undefined`: the server refuses it. */
async function spelledByServer(setting: Setting, runQuery: RunQuery): Promise<unknown> {
  try {
    return firstRow(
      await runQuery("select pg_catalog.set_config($1, $2, true)", false, setting),
    )[0];
  } catch (error) {
    if (mayBeRefusal(error)) return undefined;
    throw error;
  }
}

function droppedFailure(dropped: readonly Setting[]): Failure {
  return connectFailure(
    "SETTING_DROPPED",
    `The pooler drops settings of the login (${namesOf(dropped)}). ` +
      "Give the role the same values (alter role … set …) and let the pooler reconnect, or use the database's direct address",
  );
}

function warnOfDropped(dropped: readonly Setting[]): void {
  if (dropped.length === 0) return;
  const names = namesOf(dropped).replace("statement_timeout", "$& (statementTimeoutMs)");
  warnOnce(
    `Supavisor, the pooler at this address, drops these settings of the login, so they have no effect: ${names}. ` +
      "Use alter role … set …, or the database's direct address.",
  );
}

function namesOf(settings: readonly Setting[]): string {
  return settings.map(([name]) => name.toLowerCase()).join(", ");
}
