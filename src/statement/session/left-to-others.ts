/**
 * Session state behind a transaction pooler: what a text leaves on its server session when it is over. The next
 * client of that session would work with it: in another schema, as another tenant, or without a lock that is
 * still held.
 *
 * @module
 */

import { stateOf } from "../functions/effects.ts";
import { isMark, type Span, wordAt } from "../span.ts";
import type {
  Left,
  SessionChange,
  SessionState,
  SessionUse,
  StatementEffects,
  StateStep,
} from "./session-use.ts";
import { endsWithTransaction, isTemporarySchema } from "./clauses.ts";

/** Statements whose effect on the session only the server knows, or that remove state. */
const UNSEEN = /^(?:do|reset|deallocate|discard)$/;
/** Which statement undoes which state. An error before it rolls back settings and tables, but no locks or cursors. */
const TAKES_BACK: Readonly<Record<string, SessionState>> = {
  drop: "temporary",
  deallocate: "prepared",
  close: "cursor",
};

/** The settings that RESET ALL leaves as they are. */
const IDENTITY = /^setting (?:role|session_authorization)$/;

/** The settings that decide which rows a client sees. Policies read the custom ones, whose names have a dot. */
const ACCESS = /^setting (?:role|session_authorization|search_path)$|\./;

/** The first session state that PostgreSQL statements certainly leave; a lock only if there is no other. */
export function findLeft(effects: readonly StatementEffects[]): Left | undefined {
  // What later statements remove.
  const removed = new Set<string>();
  // Without the resets that an error or a rollback may prevent after a COMMIT has kept the value.
  const certain = new Set<string>();
  // Whether anything but resets comes before the next COMMIT.
  let mayFail = false;
  let left: Left | undefined;
  for (const { verb, changes, steps } of [...effects].reverse()) {
    if (changes[0]?.kind === "end" && verb !== "rollback" && verb !== "abort") {
      if (mayFail) certain.clear();
      mayFail = false;
    } else mayFail ||= !(verb.endsWith("set") && typeof steps[0] === "string");
    for (const step of [...steps].reverse()) {
      if (typeof step === "string") {
        removed.add(step);
        certain.add(step);
      } else if (step.state === "lock") left ??= step;
      else if (outlasts(step, ACCESS.test(`${step.state} ${step.name}`) ? certain : removed)) {
        left = step;
      }
    }
  }
  return left;
}

/** Whether the state outlasts those steps. */
export function outlasts({ state, name }: Left, removed: ReadonlySet<string>): boolean {
  return !removed.has(`${state} ${name}`) &&
    (IDENTITY.test(`${state} ${name}`) || !removed.has(`${state} all`));
}

/** The steps of one statement. `use` is given if the statement is known to leave state. */
export function readSteps(
  span: Span,
  use: SessionUse | undefined,
  calls: readonly string[],
  changes: readonly SessionChange[],
): StateStep[] {
  const verb = wordAt(span, span.from);
  if (verb in TAKES_BACK) {
    // A table of another schema is not the temporary one of that name.
    return span.tokens.slice(span.from + 1, span.to).filter((_, at, all) =>
      !isMark(all[at - 1], ".") || isTemporarySchema(span, span.from + at - 1)
    ).map(({ text }) => `${TAKES_BACK[verb]} ${text}`);
  }
  const settings = changes.flatMap((change) => settingSteps(verb, change));
  if (!use || UNSEEN.test(verb)) return settings.filter((step) => typeof step === "string");
  const { leaves: state = "other", by } = use;
  // What an EXPLAIN creates is not known.
  const isByCalls = (by === "" || use.isCall) && verb !== "explain" &&
    calls.some((name) => stateOf(name, "postgres"));
  const steps = [...calls.flatMap(leftByCall), ...settings];
  return isByCalls || verb === "set" || state === "temporary" && endsWithTransaction(span)
    ? steps
    : [{ state, by: by || verb.toUpperCase(), name: nameOf(span, state) }, ...steps];
}

function settingSteps(verb: string, change: SessionChange): StateStep[] {
  if (change.kind !== "set" || change.isLocal === "true") return [];
  const { name, value, isLocal } = change;
  if (name === "temp") return value === null ? ["temporary all"] : [];
  const isReset = value === null ||
    name === "role" && /^(?:set|string)['"]?none['"]?$/i.test(value.join(""));
  if (!isReset) return [{ state: "setting", by: verb === "set" ? "SET" : "set_config()", name }];
  if (isLocal !== "false") return [];
  return [`setting ${name}`, ...name === "session_authorization" ? ["setting role"] : []];
}

/** What a built-in function leaves, but for settings. */
function leftByCall(name: string): Left[] {
  const state = stateOf(name, "postgres");
  // The seed of later random numbers harms no other client.
  if (!state || name === "set_config" || name === "setseed") return [];
  return [{ state: state === "lock" ? state : "other", by: `${name}()` }];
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
