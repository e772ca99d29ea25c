/**
 * The settings that affect how statements are parsed or planned.
 *
 * @module
 */

import type { SessionChange } from "../../../../src/statement/session/session-use.ts";
import { controlOf } from "../../../../src/statement/transaction-control.ts";

/** The settings that affect parsing, and that RESET ALL resets. */
const RESETTABLE: readonly string[] = [
  "search_path",
  "intervalstyle",
  "lc_monetary",
  "array_nulls",
  "transform_null_equals",
  "standard_conforming_strings",
];
/** All settings that affect parsing. `temp` stands for temporary tables, which come first in the search path. */
export const PARSE_SETTINGS: readonly string[] = [
  ...RESETTABLE,
  "session_authorization",
  "role",
  "temp",
];

/**
 * Stands for all settings that may affect a plan. The server keeps a prepared statement's plan when they change, with
 * its choice of indexes, and with the value of an `immutable` function that reads a tenant's setting.
 */
export const PLAN_SETTINGS = "*";
/** The settings, and forms of SET, that are known to leave plans alone. */
const NOT_OF_PLANS =
  /^(?:\w+_timeout|(?:default_)?transaction\w*|characteristics|constraints|application_name|timezone|datestyle|client_\w+|extra_float_digits|bytea_output|synchronous_commit|plan_cache_mode)$/;

/** The name under which a change of the setting is tracked; `undefined` if it affects no prepared statement. */
export function trackedAs(name: string): string | undefined {
  if (PARSE_SETTINGS.includes(name)) return name;
  return NOT_OF_PLANS.test(name) ? undefined : PLAN_SETTINGS;
}

/** Replaces RESET ALL and DISCARD ALL by a reset of each setting. */
export function bySetting(change: SessionChange): SessionChange | SessionChange[] {
  const isAll = change.kind === "set" && change.name === "all" && change.value === null;
  if (!isAll && change.kind !== "discard") return change;
  return [...isAll ? [...RESETTABLE, "datestyle"] : PARSE_SETTINGS, PLAN_SETTINGS]
    .map((name) => ({ kind: "set", name, value: null, isLocal: "false" }));
}

/** Keeps only the changes that affect how later statements are parsed or planned. */
export function changesToParsing(
  all: readonly SessionChange[],
  text: string,
): readonly SessionChange[] {
  if (all.length === 0) return all;
  const changes = all.filter((change) =>
    change.kind !== "set" || typeof change.name !== "string" || trackedAs(change.name) !== undefined
  );
  // A plain COMMIT or ROLLBACK needs no tracking, because ReadyForQuery shows that the transaction has ended. That does
  // not hold if the same text begins another transaction.
  const isOnlyEnd = changes.every(({ kind }) => kind === "end") &&
    !beginsAnother(text);
  return isOnlyEnd ? [] : changes;
}

function beginsAnother(text: string): boolean {
  // A quick filter.
  if (!/chain|begin|start/i.test(text)) return false;
  const { commands, leavesOpen } = controlOf(text, "postgres");
  return leavesOpen || commands.length > 1;
}
