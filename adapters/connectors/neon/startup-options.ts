/**
 * Parses the `options` parameter of a connection string. It holds session settings, such as `-c search_path=app`, and
 * arguments for Neon's proxy, such as `endpoint=ep-name` (PostgreSQL manual, "options"; neondatabase/neon,
 * `proxy/src/auth/credentials.rs`). The proxy does not forward `options` for HTTP requests, so the connector applies
 * the settings itself.
 *
 * @module
 */

import type { Isolation, TransactionTerms } from "../../../src/model/transaction.ts";
import { readCommandLine, type Setting } from "../../shared/postgres/config/command-line.ts";

/** The settings that each HTTP request has to apply. */
export interface StartupOptions {
  /** Names and values, for `set_config`. */
  readonly settings: readonly Setting[];
  /** The `default_transaction_*` settings, which must be known before the transaction begins. */
  readonly terms: Partial<TransactionTerms>;
}

/** Matches the arguments for Neon's proxy: `endpoint=…`, `project=…`, `neon_…:…`. */
const FOR_PROXY = /^(?:endpoint|project)=|^neon_\w+:/;

const LEVELS: ReadonlySet<string> = new Set<Isolation>([
  "read committed",
  "repeatable read",
  "serializable",
]);

/** Parses `options`. Returns `undefined` if an argument is neither a setting nor meant for Neon's proxy. */
export function readStartupOptions(options: string): StartupOptions | undefined {
  const { settings: all, others } = readCommandLine(options);
  if (!others.every((arg) => FOR_PROXY.test(arg))) return undefined;
  const settings: Setting[] = [];
  let terms: Partial<TransactionTerms> = {};
  for (const [setting, value] of all) {
    const term = termOf(setting.toLowerCase(), value.toLowerCase());
    if (term === undefined) settings.push([setting, value]);
    else terms = { ...terms, ...term };
  }
  return { settings, terms };
}

function termOf(name: string, value: string): Partial<TransactionTerms> | undefined {
  // PostgreSQL also accepts any prefix of "true" and "yes".
  const isOn = /^(?:on|1|t|tr|true?|y|yes?)$/.test(value);
  switch (name) {
    case "default_transaction_read_only":
      return { readOnly: isOn };
    case "default_transaction_deferrable":
      return { deferrable: isOn };
    case "default_transaction_isolation":
      // PostgreSQL treats the remaining level, read uncommitted, as read committed.
      return { isolation: LEVELS.has(value) ? value as Isolation : "read committed" };
    default:
      return undefined;
  }
}
