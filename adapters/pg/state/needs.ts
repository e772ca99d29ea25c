/**
 * Determines whether a statement needs a reserved connection, and which session state it may leave.
 *
 * @module
 */

import { effectOf, RUNS_TEXT, stateOf } from "../../../src/statement/functions/effects.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import type { KnownObjects } from "./known-objects.ts";
import {
  changesOfCode,
  effectsByKeywords,
  hasEffects,
  mergeEffects,
  NO_EFFECTS,
  type StateEffects,
} from "../../../src/statement/session/code.ts";

/** The properties of a statement that decide which connection runs it. */
export interface SessionNeeds {
  /** Whether the statement requires a reserved connection, as transaction control, session commands and scripts do. */
  readonly connection: boolean;
  /** Whether the statement is a read that is known to leave no session state, and can run on any connection. */
  readonly isPlainRead: boolean;
  /** The session state that the statement may leave, apart from sequence values. */
  readonly effects: StateEffects;
  readonly readsSequence: boolean;
  /** Whether the statement may free a session resource, or fail to acquire one, as `pg_try_advisory_lock` can. */
  readonly mayFreeResources: boolean;
  readonly changesSchema: boolean;
  /** Whether the statement creates or alters a function, view or trigger that may leave session state. */
  readonly definesState: boolean;
  /** Whether the statement may give other clients such an object, also by using an existing one in a definition. */
  readonly definesSharedState: boolean;
  /** Whether the statement calls a function that is neither built in nor in the cached catalog. */
  readonly callsUnlisted: boolean;
  /** Whether the statement mentions `pg_cancel_backend`. */
  readonly cancels: boolean;
}

const SETS: StateEffects = { sets: true, holds: false };
const PROCESS = /pg_backend_pid/i;
const SEQUENCE = /\b(?:currval|lastval)"?\s*\(/i;
const CANCELS = /pg_cancel_backend/i;
const MAY_FREE = /unlock|_try_|\b(?:unlisten|drop|discard|close|deallocate|do)\b/i;
const DEFINES_SHARED = /\b(?:create|alter)\s+(?!\s|(?:(?:local|global)\s+)?temp)/i;
/** Statements that contain no code, so that the analysis has seen all that they do. */
const ANALYSED = /^(?:select|with|values|insert|update|delete|merge|set|reset)$/;

/** Analyses a statement. In case of doubt, it is assumed to need a reserved connection and to leave session state. */
export function needsOf(plan: Plan, objects: KnownObjects): SessionNeeds {
  const { classification, session, text, effects: each = [] } = plan;
  const { intent, statements, queryType, leavesState, callsUnknown = false } = classification;
  const isUnparsed = intent === "unknown" || each.some(({ verb }) => verb === "do");
  const calls = plan.calls ?? each.flatMap((one) => one.calls);
  const inline = inlineFunctionOf(plan);
  const callsUnlisted = calls.some((name) => name !== inline?.name && objects.lacks(name));
  const hidden = objects.effectsOf(text, intent === "read");
  // Reading the backend's process ID pins the connection, because the application may later cancel by that ID.
  const readsProcessId = PROCESS.test(text);
  const visible = mergeEffects(
    inline ? effectsByKeywords(inline.code) : visibleEffects(plan),
    callsUnlisted || readsProcessId ? SETS : NO_EFFECTS,
  );
  const effects = mergeEffects(hidden, visible);
  const isSelfContained = (intent === "read" || intent === "write") && statements <= 1 &&
    !leavesState &&
    session === undefined && queryType !== "procedure";
  const changesSchema = inline === undefined && (intent === "ddl" || isUnparsed);
  const definesState = changesSchema && intent === "ddl" &&
    each.some(({ verb, start, end }) =>
      verb !== "reset" && hasEffects(effectsByKeywords(text.slice(start, end)))
    );
  return {
    connection: !isSelfContained,
    isPlainRead: isSelfContained && intent === "read" && !callsUnknown && !hasEffects(effects) &&
      objects.isLoaded,
    effects,
    readsSequence: SEQUENCE.test(text),
    mayFreeResources: hidden.holds || MAY_FREE.test(text),
    changesSchema,
    definesState,
    definesSharedState: changesSchema && (definesState || hasEffects(effects)) &&
      DEFINES_SHARED.test(text),
    callsUnlisted,
    cancels: CANCELS.test(text),
  };
}

const CREATES_INLINE =
  /^create (?:or replace )?function pg_temp\.(\w+)\((?:out [^(),]+(?:, |(?=\))))*\)/i;

/**
 * Recognises a script that creates a temporary function without DDL, calls it and drops it, as Sequelize's
 * `findOrCreate()` does. Only its `code` can leave state.
 */
function inlineFunctionOf({ text, effects }: Plan): { name: string; code: string } | undefined {
  if (effects?.length !== 3 || effects[1]?.verb !== "select") return undefined;
  const [create = "", call = "", drop = ""] = effects.map(({ start, end }) =>
    text.slice(start, end).toLowerCase()
  );
  const [head, name = ""] = CREATES_INLINE.exec(create) ?? [];
  const signature = `pg_temp.${name}()`;
  if (!head || drop.replace("if exists ", "") !== `drop function ${signature}`) return undefined;
  const code = `${create.slice(head.length)};${call.replace(signature, "")}`;
  return changesOfCode(code).length === 0 ? { name, code } : undefined;
}

/** Returns the effects visible in the SQL text itself. */
function visibleEffects({ text, classification, session, effects = [] }: Plan): StateEffects {
  if (!classification.leavesState && !effects.some(({ verb }) => verb === "declare")) {
    return NO_EFFECTS;
  }
  // With `standard_conforming_strings` off, the server ends such a string elsewhere.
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
