/**
 * The role and the settings of a session. They are set for each transaction and end with it (`set_config(…, true)`), so
 * nothing has to be reset, and nothing stays on a connection that is given up halfway.
 *
 * @module
 */

import { quoteName } from "./values/spelling.ts";

/** Checked, and as texts. Plain data. */
export interface SessionSettings {
  /** Names in lower case with their values, sorted by name. `role` comes last: it may lack the right to set the others. */
  readonly entries: readonly (readonly [name: string, value: string])[];
  /** Equal for equal settings. */
  readonly key: string;
  /** In a transaction block: they are applied by SET LOCAL, since a query would take the transaction's snapshot. */
  readonly takesNoSnapshot?: boolean;
  /** In a transaction block: the caller has applied them already. */
  readonly isApplied?: boolean;
  /** Outside a block, for raw rows: they last through the statement's own commits (`Connection.holdsSession`). */
  readonly spansTransactions?: boolean;
}

/** They are sent with every call (our choices). */
export const MAX_SETTINGS = 100;
export const MAX_SETTINGS_LENGTH = 1_000_000;

/** `undefined`: there are none. */
export function settingsOf(
  values: Iterable<readonly [string, string]>,
): SessionSettings | undefined {
  const entries = [...values].sort(([a], [b]) => b === "role" || (a !== "role" && a < b) ? -1 : 1);
  return entries.length === 0 ? undefined : { entries, key: entries.flat().join("\0") };
}

export function isWithinLimits({ entries, key }: SessionSettings): boolean {
  return entries.length <= MAX_SETTINGS && key.length <= MAX_SETTINGS_LENGTH;
}

/** An application's own settings have a dot. Of PostgreSQL's, only these decide whose rows a statement sees. */
const OF_A_TENANT = /\.|^(?:role|session_authorization|search_path)$/;

/** The names of the session's settings that may stand for a tenant, unlike a timeout or `application_name`. */
export function tenantNames(
  { settings }: { readonly settings?: SessionSettings | undefined },
): string[] {
  return (settings?.entries ?? []).map(([name]) => name).filter((name) => OF_A_TENANT.test(name));
}

/** Whether `settings` have each of those with the same value as `others`. That is true if `others` have no tenant. */
export function hasTenantOf(
  settings: SessionSettings | undefined,
  others: SessionSettings | undefined,
): boolean {
  if (others === undefined || others.key === settings?.key) return true;
  const present = new Map(settings?.entries);
  return others.entries.every(([name, value]) =>
    !OF_A_TENANT.test(name) || present.get(name) === value
  );
}

/** The message for a statement whose settings differ from those of the open transaction. */
export const OTHER_SETTINGS: string =
  "A transaction or a reserved connection keeps the role and settings of its session, and this " +
  "statement has different ones. Nothing was sent: begin it inside the same db.withSession()";

/** The `name = value` of a SET, which takes no parameters. `null` restores the default. */
export function assignment(name: string, value: string | null): string {
  const path = name.split(".").map((part) => quoteName(part));
  if (value === null) return `${path.join(".")} = default`;
  // For these settings SET takes each string as one name (`GUC_LIST_QUOTE`).
  const items = name === "search_path" || name === "temp_tablespaces" ? namesIn(value) : [value];
  const literals = items.map((item) => `e'${item.replaceAll(/['\\]/g, "$&$&")}'`);
  return `${path.join(".")} = ${literals.join()}`;
}

function namesIn(list: string): readonly string[] {
  return (list.match(/(?:"[^"]*")+|[^ \t\n\r\f,]+/g) ?? [""]).map((name) =>
    name.startsWith('"')
      ? name.slice(1, -1).replaceAll('""', '"')
      : name.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase())
  );
}

/** Releases every advisory lock of a session of PostgreSQL. */
export const UNLOCK_ALL = "select pg_catalog.pg_advisory_unlock_all()";
