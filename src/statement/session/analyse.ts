/**
 * What the statements of a text do to their session. The core, the PostgreSQL driver and `holdfast/pg` all use this
 * analysis, which works on the tokens of the classification and keeps none.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import type { Reading } from "../classify.ts";
import { beginsQueryOrWrite } from "../keywords.ts";
import { firstWord } from "../lexer.ts";
import { scan, scanEscaped } from "../lists.ts";
import { wordAt } from "../span.ts";
import { splitStatements } from "../statements.ts";
import { readChanges } from "./changes.ts";
import { findLeft, readSteps } from "./left-to-others.ts";
import { readLocks } from "./locks.ts";
import { readSessionUse } from "./session-state.ts";
import {
  type Left,
  type SessionChange,
  type SessionUse,
  setToUnknown,
  type StatementEffects,
} from "./session-use.ts";

/** The result of the analysis. A plain read or write has none of these. */
export interface SessionAnalysis {
  /** How the statements use their session; `undefined`: in no way that a caller would notice. */
  readonly session?: readonly SessionUse[] | undefined;
  /** PostgreSQL: what each statement may change. */
  readonly effects?: readonly StatementEffects[] | undefined;
  /** PostgreSQL: the first session state that certainly outlasts the text; a lock only if there is no other. */
  readonly left?: Left | undefined;
  /** The same with `standard_conforming_strings` off, if the text is another one then. */
  readonly leftIfEscaped?: Left | undefined;
}

/** Functions and variables by which a text that leaves no state may read another caller's. */
const MEMORY: Readonly<Record<Dialect, RegExp>> = {
  postgres: /currval|lastval/i,
  mysql: /last_insert_id|found_rows|row_count|@/i,
};

/** Analyses a text that was classified. */
export function analyseSession(text: string, reading: Reading, dialect: Dialect): SessionAnalysis {
  const { classification: { intent, leavesState }, scanned, escaped, spans, findings } = reading;
  if (intent === "read") return {};
  const complete = scanned.complete && !escaped;
  const mayUse = leavesState || intent === "session" || MEMORY[dialect].test(text);
  const uses = mayUse ? readUses(text, reading, dialect) : [];
  const session = complete && uses.some(usesSession) ? uses : undefined;
  const isPlain = !mayUse && intent === "write" && spans.length === 1 &&
    !reading.calls[0]?.includes("set_config");
  if (dialect === "mysql" || isPlain) return { session };
  const effects = spans.map((span, i): StatementEffects => {
    const leavesState = findings[i]?.intent === "unknown" ? undefined : findings[i]?.leavesState;
    const calls = reading.calls[i] ?? [], changes = readChanges(span, text);
    return {
      verb: wordAt(span, span.from),
      start: span.tokens[span.from]?.start ?? 0,
      end: span.tokens[span.to - 1]?.end ?? 0,
      leavesState: complete ? leavesState : undefined,
      calls,
      changes,
      steps: readSteps(span, leavesState ? uses[i] : undefined, calls, changes),
    };
  });
  const left = leavesState ? findLeft(effects) : undefined;
  return {
    session,
    effects,
    left,
    leftIfEscaped: escaped ? analyseSession(text, escaped, dialect).left : undefined,
  };
}

function readUses(text: string, { spans, calls }: Reading, dialect: Dialect): SessionUse[] {
  return spans.map((span, i) => ({
    ...readSessionUse(span, text, dialect),
    ...readLocks(span, calls[i] ?? [], text, dialect),
  }));
}

function usesSession({ leaves, reads, locks, unlocks }: SessionUse): boolean {
  return (leaves ?? reads ?? locks ?? unlocks) !== undefined;
}

const NONE: readonly SessionChange[] = [];

/** The changes of a PostgreSQL text, for a connector. Most texts need not be read for that. */
export function changesOf(text: string): readonly SessionChange[] {
  if (!mayChange(text)) return NONE;
  const scanned = scan(text, "postgres");
  const changes = splitStatements(scanned.tokens, "postgres").flatMap((span) =>
    readChanges(span, text)
  );
  // With `standard_conforming_strings` off, the server may end a string elsewhere.
  const isCertain = scanned.complete && !scanEscaped(text, scanned);
  return isCertain ? changes : [...changes, setToUnknown(undefined)];
}

const MAY_CHANGE =
  /(?:^|[;\n\r/])[ \t\f\v]*(?:set|reset|discard|savepoint|rollback|abort|commit|end|prepare|create|alter|drop|do)\b|set_config|pg_settings/i;

/** A quick filter. Within a single query, the SET of an UPDATE or the END of a CASE may begin a line. */
function mayChange(text: string): boolean {
  const isPlain = beginsQueryOrWrite(firstWord(text, "postgres")) &&
    !(text.includes(";") && /;\s*\S/.test(text)) &&
    !(text.includes("_") && /set_config|pg_settings/i.test(text));
  return !isPlain && MAY_CHANGE.test(text);
}
