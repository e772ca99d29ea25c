/**
 * What a text needs of its client's session, and what it may leave there.
 *
 * @module
 */

import type { Plan } from "../../../src/statement/statement-cache.ts";
import type { KnownObjects } from "./known-objects.ts";
import { either, type Leaves, leavesAny, leavesByWords, NOTHING } from "./words.ts";

/** What a client has to know before it sends a text. */
export interface Needs {
  /** The text begins or ends a transaction, or uses its session: it cannot run without a connection of its own. */
  readonly connection: boolean;
  /** A read that certainly leaves nothing behind: any connection to any endpoint may answer it. */
  readonly isPlainRead: boolean;
  /** What it may leave beyond the values of sequences. */
  readonly leaves: Leaves;
  readonly readsSequence: boolean;
  /** It may end what the session holds, or fail to get it. */
  readonly mayLetGo: boolean;
  readonly changesSchema: boolean;
  /** It makes or changes a function, view or trigger that may leave state. */
  readonly definesState: boolean;
  /** It calls a function that the catalog did not have. */
  readonly callsNew: boolean;
  /** The text cancels what a server process runs. */
  readonly cancels: boolean;
}

const SETS: Leaves = { sets: true, holds: false };
const PROCESS = /pg_backend_pid/i;
const SEQUENCE = /\b(?:currval|lastval)"?\s*\(/i;
const CANCELS = /pg_cancel_backend/i;
const LETS_GO = /unlock|_try_|\b(?:unlisten|drop|discard|close|deallocate|do)\b/i;
const CURSOR = /^\s*declare\b/i;
const BLOCK = /(?:^|;)\s*do\b/im;

/** In doubt a text needs a connection, and leaves state. */
export function needsOf(plan: Plan, objects: KnownObjects): Needs {
  const { classification, session, text } = plan;
  const { intent, statements, queryType, leavesState, callsUnknown = false } = classification;
  const isUnread = intent === "unknown" || leavesState && BLOCK.test(text) ||
    intent === "session" && CURSOR.test(text);
  const callsNew = (callsUnknown || isUnread) && objects.lacksFunctionOf(text);
  const hidden = objects.leavesOf(text, intent === "read");
  // A client that knows its server process may have what runs there cancelled at any later time.
  const asksProcess = PROCESS.test(text);
  const shown = either(shownBy(plan, isUnread), callsNew || asksProcess ? SETS : NOTHING);
  const leaves = either(hidden, shown);
  const isAlone = (intent === "read" || intent === "write") && statements === 1 && !leavesState &&
    session === undefined && queryType !== "procedure";
  return {
    connection: !isAlone,
    isPlainRead: isAlone && intent === "read" && !callsUnknown && !leavesAny(leaves) &&
      objects.isAnswer,
    leaves,
    readsSequence: readsSequence(plan),
    mayLetGo: hidden.holds || LETS_GO.test(text),
    changesSchema: intent === "ddl" || isUnread && !CURSOR.test(text),
    definesState: intent === "ddl" && leavesAny(leavesByWords(text)),
    callsNew,
    cancels: CANCELS.test(text),
  };
}

/** Whether the text calls `currval()` or `lastval()`. */
function readsSequence({ text }: Plan): boolean {
  return SEQUENCE.test(text);
}

/** `isUnread`: the classification has not read all of the text, and only fears that it leaves state. */
function shownBy({ text, classification }: Plan, isUnread: boolean): Leaves {
  if (!classification.leavesState && !isUnread) return NOTHING;
  const leaves = leavesByWords(text);
  return isUnread || leavesAny(leaves) ? leaves : SETS;
}
