/**
 * Models the session settings that affect parsing, such as `search_path` and the role, from the statements sent. Values
 * are only compared for equality. An uncertain setting gets a unique value, which equals no other.
 *
 * @module
 */

import type { Argument, SessionChange } from "../../../../../src/statement/session/session-use.ts";
import {
  PARSE_SETTINGS,
  PLAN_SETTINGS,
  trackedAs,
} from "../../../../shared/postgres/sql/tracked-settings.ts";

/** Values by setting name. An absent setting has the session's default. */
type Values = Readonly<Record<string, string | undefined>>;

/** The parse settings of one session. */
export interface ParseSettings {
  readonly current: Values;
  /** The values once the open transaction has ended. A value that depends on commit or rollback is uncertain. */
  readonly afterwards: Values;
  /** Whether the transaction has savepoints, and if so, whether a setting has `changed` since the first savepoint. */
  readonly savepoints: "none" | "intact" | "changed";
}

export const DEFAULTS: ParseSettings = { current: {}, afterwards: {}, savepoints: "none" };

/** One execution of an SQL text. */
export interface TextExecution {
  readonly changes: readonly SessionChange[];
  readonly params: readonly unknown[];
  readonly hasFailed: boolean;
  /** Whether a transaction was open before or after the execution. */
  readonly isInTransaction: boolean;
  /** The placeholder for any setting that this execution leaves uncertain. It equals no other value. */
  readonly unique: string;
}

/** The settings after an execution. */
export function afterRun(before: ParseSettings, run: TextExecution): ParseSettings {
  const mayBeUndone = run.isInTransaction || run.changes.some(({ kind }) => kind === "end");
  return run.changes.reduce((settings, change): ParseSettings => {
    const { current, afterwards, savepoints } = settings;
    switch (change.kind) {
      case "set": {
        const values = valuesOf(change, run);
        const isLocal = read(change.isLocal, run);
        const isKept = isLocal === "false" && !mayBeUndone;
        const kept = isLocal === "true" ? {} : isKept ? values : inDoubt(Object.keys(values), run);
        return {
          current: { ...current, ...values },
          afterwards: { ...afterwards, ...kept },
          savepoints: savepoints === "none" ? "none" : "changed",
        };
      }
      case "savepoint":
        return savepoints === "none" ? { ...settings, savepoints: "intact" } : settings;
      case "rollback to":
        return savepoints === "intact"
          ? settings
          : { ...settings, current: inDoubt([...PARSE_SETTINGS, PLAN_SETTINGS], run) };
      case "end":
        return afterTransaction(settings);
      case "discard": // `bySetting` has replaced it
      case "ddl":
        return settings;
    }
  }, before);
}

/** The settings once no transaction is open. */
export function afterTransaction({ afterwards }: ParseSettings): ParseSettings {
  return { current: afterwards, afterwards, savepoints: "none" };
}

/** A cache key for the current settings. It is empty for the session's defaults. */
export function keyOf({ current }: ParseSettings): string {
  const values = PARSE_SETTINGS.map((name) => current[name]);
  return values.every((value) => value === undefined) ? "" : JSON.stringify(values);
}

function valuesOf({ name, value }: SessionChange & { kind: "set" }, run: TextExecution): Values {
  const setting = read(name, run)?.toLowerCase();
  if (setting === undefined) return inDoubt([...PARSE_SETTINGS, PLAN_SETTINGS], run);
  const tracked = trackedAs(setting);
  // The reset of one setting says nothing about the others that may affect a plan.
  if (tracked !== setting) return tracked ? inDoubt([tracked], run) : {};
  const parts = value?.map((part) => read(part, run) ?? run.unique);
  const given = parts?.join("\0");
  // A change of the user also ends SET ROLE.
  const names = setting === "session_authorization" ? [setting, "role"] : [setting];
  return run.hasFailed ? inDoubt(names, run) : all(names, given);
}

function inDoubt(names: readonly string[], { unique }: TextExecution): Values {
  return all(names, unique);
}

function all(names: readonly string[], value: string | undefined): Values {
  return Object.fromEntries(names.map((name) => [name, value]));
}

function read(argument: Argument, { params }: TextExecution): string | undefined {
  const value = typeof argument === "number" ? params[argument] : argument;
  const isPlain = typeof value === "string" || typeof value === "boolean" ||
    typeof value === "number";
  return isPlain ? String(value) : undefined;
}
