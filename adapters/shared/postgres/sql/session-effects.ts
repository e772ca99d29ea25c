/**
 * What a statement may leave in its session, and how to ask the server what is still there.
 *
 * @module
 */

import { effectOf, RUNS_TEXT, stateOf } from "../../../../src/statement/functions/effects.ts";
import {
  effectsByKeywords,
  hasEffects,
  mergeEffects,
  NO_EFFECTS,
  type StateEffects,
} from "../../../../src/statement/session/code.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";

const SETS: StateEffects = { sets: true, holds: false };
/** Statements that contain no code, so that the analysis has seen all that they do. */
const ANALYSED = /^(?:select|with|values|insert|update|delete|merge|set|reset)$/;

/** Texts that may free a resource of the session, or fail to acquire one. */
export const MAY_FREE: RegExp = /unlock|_try_|\b(?:unlisten|drop|discard|close|deallocate|do)\b/i;

/** Returns the effects visible in the SQL text itself. */
export function visibleEffects(
  { text, classification, session, effects = [] }: Plan,
): StateEffects {
  if (!classification.leavesState && !effects.some(({ verb }) => verb === "declare")) {
    return NO_EFFECTS;
  }
  // With `standard_conforming_strings` off, `\'` does not end a string, so the server may parse the text differently.
  const isAmbiguous = text.includes("\\'");
  return effects.map(({ verb, start, end, leavesState, calls, changes }, i) => {
    const states = calls.map((name) => stateOf(name, "postgres"));
    const isAnalysed = leavesState !== undefined && ANALYSED.test(verb) &&
      !calls.some((name) => effectOf(name, "postgres") === RUNS_TEXT);
    const found = mergeEffects(
      isAnalysed ? NO_EFFECTS : effectsByKeywords(text.slice(start, end)),
      {
        sets: states.includes("other") || states.includes("slot") ||
          isAnalysed && leavesState === true &&
            changes.some((one) => one.kind === "set" && one.isLocal !== "true"),
        holds: states.includes("lock") || session?.[i]?.leaves === "temporary",
      },
    );
    const mayLeaveNothing = verb === "do" || verb === "deallocate" && effects.length > 1;
    return leavesState === true && !mayLeaveNothing && !hasEffects(found) ? SETS : found;
  }).reduce(mergeEffects, isAmbiguous ? effectsByKeywords(text) : NO_EFFECTS);
}

/** Queries whether the session has a lock or a channel, and whether it holds any other resource. */
export const STILL_HOLDS: string = `select
  exists (select from pg_locks where locktype = 'advisory' and pid = pg_backend_pid())
  or exists (select from pg_listening_channels()),
  exists (select from pg_depend
    where refclassid = 'pg_namespace'::regclass and refobjid = pg_my_temp_schema())
  or exists (select from pg_cursors where is_holdable)
  or exists (select from pg_prepared_statements where from_sql)`;
