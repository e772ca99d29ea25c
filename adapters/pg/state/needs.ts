/**
 * Determines whether a statement needs a reserved connection, and which session state it may leave.
 *
 * @module
 */

import type { Plan } from "../../../src/statement/statement-cache.ts";
import type { KnownObjects } from "./known-objects.ts";
import {
  effectsByKeywords,
  hasEffects,
  mergeEffects,
  NO_EFFECTS,
  type StateEffects,
} from "./keywords.ts";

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
const CURSOR = /^\s*declare\b/i;
const BLOCK = /(?:^|;)\s*do\b/im;

/** Analyses a statement. In case of doubt, it is assumed to need a reserved connection and to leave session state. */
export function needsOf(plan: Plan, objects: KnownObjects): SessionNeeds {
  const { classification, session, text } = plan;
  const { intent, statements, queryType, leavesState, callsUnknown = false } = classification;
  const isUnparsed = intent === "unknown" || leavesState && BLOCK.test(text) ||
    intent === "session" && CURSOR.test(text);
  const callsUnlisted = (callsUnknown || isUnparsed) && objects.lacksFunctionOf(text);
  const hidden = objects.effectsOf(text, intent === "read");
  // Reading the backend's process ID pins the connection, because the application may later cancel by that ID.
  const readsProcessId = PROCESS.test(text);
  const visible = mergeEffects(
    visibleEffects(plan, isUnparsed),
    callsUnlisted || readsProcessId ? SETS : NO_EFFECTS,
  );
  const effects = mergeEffects(hidden, visible);
  const isSelfContained = (intent === "read" || intent === "write") && statements === 1 &&
    !leavesState &&
    session === undefined && queryType !== "procedure";
  const changesSchema = intent === "ddl" || isUnparsed && !CURSOR.test(text);
  const definesState = intent === "ddl" && hasEffects(effectsByKeywords(text));
  return {
    connection: !isSelfContained,
    isPlainRead: isSelfContained && intent === "read" && !callsUnknown && !hasEffects(effects) &&
      objects.isLoaded,
    effects,
    readsSequence: readsSequence(plan),
    mayFreeResources: hidden.holds || MAY_FREE.test(text),
    changesSchema,
    definesState,
    definesSharedState: changesSchema && (definesState || hasEffects(effects)) &&
      DEFINES_SHARED.test(text),
    callsUnlisted,
    cancels: CANCELS.test(text),
  };
}

/** Whether the text calls `currval()` or `lastval()`. */
function readsSequence({ text }: Plan): boolean {
  return SEQUENCE.test(text);
}

/**
 * Returns the effects visible in the SQL text itself. `isUnparsed` means that the classifier skipped part of the text,
 * such as a `do` block, so its `leavesState` is only a guess.
 */
function visibleEffects({ text, classification }: Plan, isUnparsed: boolean): StateEffects {
  if (!classification.leavesState && !isUnparsed) return NO_EFFECTS;
  const effects = effectsByKeywords(text);
  return isUnparsed || hasEffects(effects) ? effects : SETS;
}
