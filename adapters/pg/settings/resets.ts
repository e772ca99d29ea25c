/**
 * Follows the RESETs of carried settings through a transaction and its savepoints. They last only if it commits.
 *
 * @module
 */

import { type SessionSettings, settingsOf } from "../../../src/model/session-settings.ts";
import type { StatementEffects } from "../../../src/statement/session/session-use.ts";

type Settings = SessionSettings | undefined;

/** A client's settings at one point of a transaction. */
export interface TransactionSettings {
  readonly committed: Settings;
  readonly current: Settings;
  /** Only those after the first RESET. Any other has the `committed` settings. */
  readonly savepoints: readonly (readonly [name: string, settings: Settings])[];
}

export function beginWith(committed: Settings): TransactionSettings {
  return { committed, current: committed, savepoints: [] };
}

export function afterReset(
  before: TransactionSettings,
  names: readonly unknown[],
): TransactionSettings {
  const { entries = [] } = before.current ?? {};
  const kept = entries.filter(([name]) =>
    !names.includes(name) && (name === "role" || !names.includes("all"))
  );
  return kept.length === entries.length ? before : { ...before, current: settingsOf(kept) };
}

/** The settings after a statement of `text` that ends the transaction or concerns a savepoint; else `before` itself. */
export function afterControl(
  before: TransactionSettings,
  { verb, start, end, changes: [change] }: StatementEffects,
  text: string,
  hasFailed: boolean,
): TransactionSettings {
  const { committed, current, savepoints } = before;
  if (current === committed) return before;
  if (change?.kind === "end") {
    return beginWith(hasFailed || verb === "rollback" || verb === "abort" ? committed : current);
  }
  if (verb !== "savepoint" && verb !== "release" && change?.kind !== "rollback to") return before;
  const [word = "", quoted] = /"((?:[^"]|"")+)"$|[^\s"/]+$/.exec(text.slice(start, end)) ?? [];
  const name = quoted ?? word.toLowerCase();
  if (verb === "savepoint") return { ...before, savepoints: [...savepoints, [name, current]] };
  const at = savepoints.findLastIndex(([other]) => other === name);
  if (verb === "release") return { ...before, savepoints: savepoints.slice(0, Math.max(0, at)) };
  return at < 0
    ? beginWith(committed)
    : { committed, current: savepoints[at]?.[1], savepoints: savepoints.slice(0, at + 1) };
}
