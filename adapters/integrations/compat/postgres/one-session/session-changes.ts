/**
 * What the text of a statement shows of its changes to the one session of `max: 1`.
 *
 * @module
 */

import { stateOf } from "../../../../../src/statement/functions/effects.ts";
import { effectsByKeywords, type StateEffects } from "../../../../../src/statement/session/code.ts";
import type { SessionChange } from "../../../../../src/statement/session/session-use.ts";
import type { Plan } from "../../../../../src/statement/statement-cache.ts";
import { visibleEffects } from "../../../../shared/postgres/sql/session-effects.ts";
import { unwrapped } from "../../../../shared/postgres/types/typed-value.ts";
import { configKey } from "../../../../shared/query-builders/config-key.ts";

export interface Statement {
  readonly plan: Plan;
  readonly values: readonly unknown[];
}

/** The changes of a statement, or of a function's code. */
export interface Changes extends StateEffects {
  /** The settings that it names. */
  readonly names: readonly string[];
  /** Whether it may leave what no query can find: a setting whose name it computes, a library, a seed. */
  readonly isHidden: boolean;
}

/** A word, and the content of a quoted name. */
const WORDS = /[\w\x80-\uffff][\w$\x80-\uffff]*|(?<=")[^"]+(?="\s*\()/g;
/** The name after `set` or `set_config(`, also inside a string. */
const NAMES = /(?<=\bset_config"?\s*\(\s*'+|\bset\s+(?:session\s+)?"?)\w+(?:\.\w+)*/g;
/** A `set_config()` whose first argument is no plain string. */
const COMPUTED_NAME = /\bset_config"?\s*\((?!\s*'+[\w.]+'+(?:::text)?\s*,)/i;
const LOCK_CALL = /\bpg_(?:try_)?advisory_(?:un)?lock(_shared)?\s*\(((?:[^()]|\([^()]*\))*)\)/gi;

export function changesOfCode(code: string): Changes {
  const effects = effectsByKeywords(code), names = code.toLowerCase().match(NAMES) ?? [];
  return {
    ...effects,
    names: names.map((name) => name === "authorization" ? "session_authorization" : name),
    isHidden: effects.sets && COMPUTED_NAME.test(code),
  };
}

export function changesOf(statement: Statement): Changes {
  const { plan, values } = statement, { sets, holds } = visibleEffects(plan);
  const all = { sets, holds, names: [] as string[], isHidden: false };
  for (const { verb, start, end, changes, calls, steps } of plan.effects ?? []) {
    if (verb === "do") {
      const { names, isHidden } = changesOfCode(plan.text.slice(start, end));
      all.names.push(...names);
      all.isHidden ||= isHidden;
      continue;
    }
    for (const change of changes) {
      if (change.kind !== "set" || textOf(change.isLocal, values) === "true") continue;
      const name = textOf(change.name, values);
      if (name === undefined) all.isHidden ||= calls.includes("set_config");
      else all.names.push(name);
      all.sets ||= change.value === null;
    }
    all.isHidden ||= calls.some((name) => stateOf(name, "postgres") === "other") ||
      steps.some((step) => typeof step === "object" && step.state === "other");
  }
  return all;
}

/** The names of the settings, if the statement does nothing but set them, to values that are the same at each run. */
export function plainSettingsOf(
  { plan: { effects = [] }, values }: Statement,
): string[] | undefined {
  const [only] = effects;
  if (only === undefined || effects.length > 1 || only.changes.length === 0) return undefined;
  if (values.some((value) => typeof unwrapped(value) === "object")) return undefined;
  const names = only.changes.map((one) => isPlain(one) ? textOf(one.name, values) : undefined);
  // These two also change other settings.
  const isWhole = (name: string | undefined): name is string =>
    name !== undefined && name !== "all" && name !== "session_authorization";
  return names.every(isWhole) ? names : undefined;
}

function isPlain(change: SessionChange): change is SessionChange & { kind: "set" } {
  if (change.kind !== "set" || change.scopeAt === undefined) return false;
  const [first = "", ...more] = change.value ?? ["set"];
  return first === "set" ||
    more.length === 0 && (typeof first === "number" || first.startsWith("string"));
}

/** An argument, which is a text or the index of a parameter, in lower case. */
function textOf(
  given: string | number | undefined,
  values: readonly unknown[],
): string | undefined {
  const value = typeof given === "number" ? unwrapped(values[given]) : given;
  const isText = typeof value === "string" || typeof value === "boolean";
  return isText ? String(value).toLowerCase() : undefined;
}

/** The names of the functions that it may call, and whose changes its text does not show. */
export function calledWordsOf({ text, effects = [], calls = [], classification }: Plan): string[] {
  const blocks = effects.filter(({ verb }) => verb === "do");
  const texts = blocks.map(({ start, end }) => text.slice(start, end));
  if (classification.queryType === "procedure" && blocks.length === 0) texts.push(text);
  else if (classification.intent !== "ddl") texts.push(...calls);
  return texts.join(" ").toLowerCase().match(WORDS) ?? [];
}

/** The locks and temporary tables that a statement takes and gives up, each as `lock …` or `temporary …`. */
export function resourcesOf(
  { plan: { text, effects = [] }, values }: Statement,
): Record<"taken" | "freed", string[]> {
  const taken: string[] = [], freed: string[] = [];
  for (const { verb, start, end, steps } of effects) {
    for (const step of steps) {
      if (typeof step === "object" && step.state === "temporary") {
        taken.push(`temporary ${step.name}`);
      }
    }
    if (verb !== "select") continue;
    for (const [call, shared = "", key = ""] of text.slice(start, end).matchAll(LOCK_CALL)) {
      const bound = key.replace(
        /\$(\d+)/g,
        (_, at) => configKey(unwrapped(values[Number(at) - 1])),
      );
      (/^\w*unlock/i.test(call) ? freed : taken).push(`lock${shared} ${bound.trim()}`);
    }
  }
  return { taken, freed };
}
