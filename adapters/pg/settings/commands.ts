/**
 * Writes the transaction-local forms of the statements that only change settings. The server evaluates their values.
 *
 * @module
 */

import type { StatementEffects } from "../../../src/statement/session/session-use.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";

/** A statement whose only effect is to change settings. */
export interface SettingCommand {
  /** `SELECT`: a list of `set_config()` calls. `DISCARD`: DISCARD ALL. */
  readonly tag: "SET" | "RESET" | "SELECT" | "DISCARD";
  /** The name of each setting, or the index of the parameter that holds it. `all` stands for all settings. */
  readonly names: readonly (string | number)[];
  /** Whether it restores the default. */
  readonly resets: boolean;
  /** The statement with its effect limited to the transaction. Empty if it `resets`. */
  readonly local: string;
}

/** For each statement, its command; `undefined` if it does something else, or more. */
export function commandsOf(
  { text, effects }: Plan,
): readonly (SettingCommand | undefined)[] | undefined {
  return effects?.map((statement) => commandOf(statement, text));
}

/** Whether the text is a DISCARD ALL. */
export function discardsAll(plan: Plan): boolean {
  return plan.effects?.length === 1 && plan.effects[0]?.changes[0]?.kind === "discard";
}

function commandOf(
  { verb, end, changes, leavesState }: StatementEffects,
  text: string,
): SettingCommand | undefined {
  if (leavesState === undefined) return undefined;
  const names: (string | number)[] = [];
  let local = "";
  for (const change of changes) {
    if (change.kind === "discard") return { tag: "DISCARD", names: ["all"], resets: true, local };
    if (change.kind !== "set") return undefined;
    const { name, scopeAt } = change, resets = change.value === null;
    if (name === undefined || scopeAt === undefined) return undefined;
    // A change of the user also ends a SET ROLE.
    names.push(name, ...name === "session_authorization" ? ["role"] : []);
    if (verb !== "select") {
      if (!resets) local = `set local ${text.slice(scopeAt, end)}`;
      return { tag: verb === "set" ? "SET" : "RESET", names, resets, local };
    }
    // As long as `false`, so positions in both texts are equal.
    local += `${text.slice(local.length, scopeAt)}true `;
  }
  return local
    ? { tag: "SELECT", names, resets: false, local: local + text.slice(local.length) }
    : undefined;
}
