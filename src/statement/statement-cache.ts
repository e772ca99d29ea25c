/**
 * The statement cache: everything that holdfast finds out from a statement's text, because the same few texts
 * come again and again.
 *
 * @module
 */

import type { Classification, Dialect } from "../model/statement.ts";
import { classify } from "./classify.ts";
import type { Marked } from "./attach-idempotency-key.ts";
import { lossOf, refusalOf, sessionUses } from "./session/session-loss.ts";
import { readTransactionControl, type TransactionControl } from "./transaction-control.ts";
import { type SessionUse, WORKS } from "./session/session-state.ts";
import { analyse, type PlaceholderPlan } from "./placeholders.ts";
import { freshPace, type Pace } from "../time/pace.ts";
import { type StatementCost, unknownCost } from "../time/statement-cost.ts";

/** The most texts in the cache. Beyond that the oldest one is removed. */
const MAX_PLANS = 1_000;
/** A longer text is not cached: it was probably built by a program and will not come again. */
const MAX_TEXT_LENGTH = 20_000;

/** The plan of a statement: everything that depends on its text alone. */
export interface Plan {
  readonly text: string;
  readonly classification: Classification;
  readonly placeholders: PlaceholderPlan;
  /** How the statements use their session; `undefined`: in no way that a caller would notice. */
  readonly session?: readonly SessionUse[];
  /** The message if the text needs a session that lasts, for all of its effect or a part, with what to do instead. */
  readonly loss?: string;
  /** The error message if the text cannot run in a call of its own: nothing of its effect would remain. */
  readonly refusal?: string;
  /** How the text begins, ends or needs transactions, if it may. */
  readonly control?: TransactionControl;
  /** The usual duration, on any endpoint. It is updated in place with every call. */
  readonly pace: Pace;
  /** The usual duration of several statements that are sent together, of which this is the first. */
  paceOfSteps?: Pace;
  /** The server time that it takes, which decides about pipelining. Updated in place as well. */
  readonly cost: StatementCost;
  /**
   * The text that also inserts a token, once it was needed. `never`: the statement has no such form, or the
   * database refused it.
   */
  marked?: Marked | "never";
  /** The summary for traces, once a tracer needed it. */
  summary?: string;
}

/** The caller's own functions that write, and those that only read. */
export interface OwnFunctions {
  readonly writingFunctions: readonly string[];
  readonly readingFunctions: readonly string[];
}

/** The cached plans of each dialect. */
export interface Plans extends OwnFunctions {
  readonly postgres: Map<string, Plan>;
  readonly mysql: Map<string, Plan>;
}

/** Creates an empty cache. */
export function createPlans({ writingFunctions, readingFunctions }: OwnFunctions): Plans {
  return { writingFunctions, readingFunctions, postgres: new Map(), mysql: new Map() };
}

/** The plan of a text, from the cache or new. */
export function planFor(plans: Plans, text: string, dialect: Dialect): Plan {
  const known = plans[dialect].get(text);
  if (known !== undefined) return known;
  const classification = classify(text, {
    dialect,
    writingFunctions: plans.writingFunctions,
    readingFunctions: plans.readingFunctions,
  });
  const session = sessionUses(text, classification, dialect);
  const loss = session && lossOf(session, dialect);
  const refusal = session && refusalOf(session, dialect);
  const { intent, statements } = classification;
  // A script that mixes transaction control with other statements is classified as unknown.
  const mayControl = intent === "transaction" || intent === "unknown" && statements > 1;
  const plan: Plan = {
    text,
    classification,
    ...(session === undefined ? undefined : { session }),
    ...(loss === undefined ? undefined : { loss }),
    ...(refusal === undefined ? undefined : { refusal }),
    ...(mayControl ? { control: readTransactionControl(text, dialect) } : undefined),
    placeholders: analyse(text, dialect),
    pace: freshPace(),
    cost: unknownCost(),
  };
  if (text.length <= MAX_TEXT_LENGTH) remember(plans[dialect], plan);
  return plan;
}

/** As a plan's `refusal`, for the statements of a batch. */
export function refusalTogether(
  plans: Plans,
  texts: readonly string[],
  dialect: Dialect,
): string | undefined {
  const uses = texts.map((text) => planFor(plans, text, dialect).session);
  if (uses.every((use) => use === undefined)) return undefined;
  return refusalOf(uses.flatMap((use) => use ?? [WORKS]), dialect);
}

/** Records that a text writes, because a replica refused it. From now on it goes to the primary. */
export function learnWrite(plans: Plans, plan: Plan, dialect: Dialect): void {
  if (plans[dialect].get(plan.text) !== plan) return;
  const because = "a replica refused to run it";
  remember(plans[dialect], {
    ...plan,
    classification: { ...plan.classification, intent: "write", because },
  });
}

function remember(plans: Map<string, Plan>, plan: Plan): void {
  if (plans.size >= MAX_PLANS && !plans.has(plan.text)) {
    const [oldest] = plans.keys();
    if (oldest !== undefined) plans.delete(oldest);
  }
  plans.set(plan.text, plan);
}
