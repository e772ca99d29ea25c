import { scan } from "../../../src/statement/lists.ts";
import {
  readSettingCommand,
  type SettingCommand,
} from "../../../src/statement/session/setting-commands.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import { splitStatements } from "../../../src/statement/statements.ts";

/** For each statement of a text that leaves state, the settings that it changes. */
export function commandsOf(
  { text, classification }: Plan,
): readonly (SettingCommand | undefined)[] | undefined {
  if (
    !classification.leavesState && classification.statements === 1 &&
    classification.intent !== "session"
  ) return undefined;
  const { tokens, complete } = scan(text, "postgres");
  return complete
    ? splitStatements(tokens, "postgres").map((span) => readSettingCommand(span, text))
    : undefined;
}
