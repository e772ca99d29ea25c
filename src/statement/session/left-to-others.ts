/**
 * Session state behind a transaction pooler: what a text leaves on its server session when it is over. The next
 * client of that session would work with it: in another schema, as another tenant, or without a lock that is
 * still held.
 *
 * @module
 */

import type { Reading } from "../classify.ts";
import { isMark, type Span, wordAt } from "../span.ts";
import type { SessionState, SessionUse, StatementEffects } from "./session-use.ts";
import { endsWithTransaction } from "./clauses.ts";

/** Session state that outlasts its text. */
export interface Left {
  readonly state: SessionState;
  /** The words of the statement that leaves it, such as `SET` or `pg_advisory_lock()`. */
  readonly by: string;
}

/** Statements whose effect on the session only the server knows, or that remove state. */
const UNSEEN = /^(?:do|reset|deallocate|discard)$/;
/** Which statement undoes which state. An error before it rolls back settings and tables, but no locks or cursors. */
const TAKES_BACK: Readonly<Record<string, SessionState>> = {
  drop: "temporary",
  deallocate: "prepared",
  close: "cursor",
};

/** The first session state that PostgreSQL statements certainly leave; `undefined`: none is found. */
export function findLeft(
  { spans, findings }: Reading,
  uses: readonly SessionUse[],
  effects: readonly StatementEffects[],
): Left | undefined {
  // What later statements take back, as "state name".
  const undone = new Set<string>();
  return effects.reduceRight<Left | undefined>(
    (left, { verb, changes: [change] }, i) => {
      const span = spans[i] as Span, { leaves: state = "other", by } = uses[i] as SessionUse; // the lists are of one length
      const set = change?.kind === "set" && verb.endsWith("set") ? change : undefined;
      const resets = set?.value === null ||
        set?.name === "role" && wordAt(span, span.to - 1) === "none";
      if (resets && set?.isLocal === "false") undone.add(`setting ${set.name}`);
      if (verb in TAKES_BACK) {
        for (const { text } of span.tokens.slice(span.from + 1, span.to)) {
          undone.add(`${TAKES_BACK[verb]} ${text}`);
        }
      }
      // The seed of later random numbers harms no other client.
      const isHarmless = !findings[i]?.leavesState || findings[i].intent === "unknown" || resets ||
        UNSEEN.test(verb) || by === "setseed()" ||
        undone.has(`${state} ${set ? set.name : nameOf(span, state)}`) ||
        (state === "temporary" ? endsWithTransaction(span) : undone.has(`${state} all`));
      return isHarmless ? left : { state, by: by || verb.toUpperCase() };
    },
    undefined,
  );
}

function nameOf(span: Span, state: SessionState): string {
  if (state !== "temporary") return span.tokens[span.from + 1]?.text ?? "";
  let at = span.from;
  while (at < span.to && !KINDS.test(wordAt(span, at))) at++;
  while (at < span.to && BEFORE_NAME.test(wordAt(span, at))) at++;
  return span.tokens[isMark(span.tokens[at + 1], ".") ? at + 2 : at]?.text ?? "";
}

const KINDS = /^(?:table|view|sequence|temp|temporary)$/;
const BEFORE_NAME = /^(?:table|view|sequence|temp|temporary|if|not|exists|unlogged|recursive)$/;
