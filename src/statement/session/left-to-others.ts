/**
 * Session state behind a transaction pooler: what a text leaves on its server session when it is over. The next
 * client of that session would work with it: in another schema, as another tenant, or without a lock that is
 * still held.
 *
 * @module
 */

import type { Reading } from "../classify.ts";
import { stateOf } from "../functions/effects.ts";
import { isMark, type Span, wordAt } from "../span.ts";
import type { SessionState, SessionUse, SettingChange, StatementEffects } from "./session-use.ts";
import { endsWithTransaction, isTemporarySchema } from "./clauses.ts";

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
  const resets: LaterResets = { all: new Set(), certain: new Set(), mayFail: false };
  return effects.reduceRight<Left | undefined>(
    (later, effect, i) => {
      const { verb, calls } = effect;
      const span = spans[i] as Span, use = uses[i] as SessionUse; // the lists are of one length
      const setting = settingLeft(effect, resets);
      if (verb in TAKES_BACK) {
        for (const { text } of span.tokens.slice(span.from + 1, span.to)) {
          undone.add(`${TAKES_BACK[verb]} ${text}`);
        }
      }
      if (!findings[i]?.leavesState || findings[i].intent === "unknown" || UNSEEN.test(verb)) {
        return later;
      }
      // What an EXPLAIN creates is not known.
      const isByCalls = (use.by === "" || use.by.endsWith("()")) && verb !== "explain" &&
        calls.some((name) => stateOf(name, "postgres"));
      const own = isByCalls || verb === "set" ? undefined : objectLeft(span, use, undone);
      return own ?? leftByCalls(calls) ?? setting ?? later;
    },
    undefined,
  );
}

/** The settings that RESET ALL leaves as they are. */
const IDENTITY = /^(?:role|session_authorization)$/;

/** The settings that decide which rows a client sees. Policies read the custom ones, whose names have a dot. */
const ACCESS = /^(?:role|session_authorization|search_path)$|\./;

/** The settings that the rest of a text resets. */
interface LaterResets {
  readonly all: Set<string>;
  /** Without those whose reset an error or a rollback may prevent after a COMMIT has kept the value. */
  readonly certain: Set<string>;
  /** Whether anything but resets comes before the next COMMIT. */
  mayFail: boolean;
}

/** A setting that the statement leaves. Adds the statement to `resets`. */
function settingLeft({ verb, changes }: StatementEffects, resets: LaterResets): Left | undefined {
  const [first] = changes;
  if (first?.kind === "end" && verb !== "rollback" && verb !== "abort") {
    if (resets.mayFail) resets.certain.clear();
    resets.mayFail = false;
  } else resets.mayFail ||= !(verb.endsWith("set") && first?.kind === "set" && isReset(first));
  let stays = false;
  for (const change of [...changes].reverse()) {
    if (change.kind !== "set" || change.name === "temp" || change.isLocal === "true") continue;
    const name = String(change.name);
    if (!isReset(change)) {
      const undone = ACCESS.test(name) ? resets.certain : resets.all;
      stays ||= !undone.has(name) && (IDENTITY.test(name) || !undone.has("all"));
    } else if (change.isLocal === "false") {
      for (const undone of [resets.all, resets.certain]) {
        undone.add(name);
        if (name === "session_authorization") undone.add("role");
      }
    }
  }
  return stays ? { state: "setting", by: verb === "set" ? "SET" : "set_config()" } : undefined;
}

function isReset({ name, value }: SettingChange): boolean {
  return value === null ||
    name === "role" && /^(?:set|string)['"]?none['"]?$/i.test(value.join(""));
}

/** What built-in functions leave, but for settings. */
function leftByCalls(calls: readonly string[]): Left | undefined {
  // The seed of later random numbers harms no other client.
  const name = calls.find((one) =>
    one !== "set_config" && one !== "setseed" && stateOf(one, "postgres")
  );
  if (name === undefined) return undefined;
  return { state: stateOf(name, "postgres") === "lock" ? "lock" : "other", by: `${name}()` };
}

/** What the statement itself creates, such as a table or a cursor. */
function objectLeft(
  span: Span,
  { leaves: state = "other", by }: SessionUse,
  undone: ReadonlySet<string>,
): Left | undefined {
  const isUndone = undone.has(`${state} ${nameOf(span, state)}`) ||
    (state === "temporary" ? endsWithTransaction(span) : undone.has(`${state} all`));
  return isUndone ? undefined : { state, by: by || wordAt(span, span.from).toUpperCase() };
}

function nameOf(span: Span, state: SessionState): string {
  if (state !== "temporary") return span.tokens[span.from + 1]?.text ?? "";
  let at = span.from;
  while (at < span.to && !KINDS.test(wordAt(span, at)) && !isTemporarySchema(span, at)) at++;
  while (at < span.to && BEFORE_NAME.test(wordAt(span, at))) at++;
  return span.tokens[isMark(span.tokens[at + 1], ".") ? at + 2 : at]?.text ?? "";
}

const KINDS = /^(?:table|view|sequence|temp|temporary)$/;
const BEFORE_NAME = /^(?:table|view|sequence|temp|temporary|if|not|exists|unlogged|recursive)$/;
