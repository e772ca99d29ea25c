/**
 * The statement cache: everything that holdfast finds out from a statement's text, because the same few texts
 * come again and again.
 *
 * @module
 */

import type { Classification, Dialect } from "../model/statement.ts";
import { MAX_CACHED_WEIGHT, TextCache } from "../model/text-cache.ts";
import { readText } from "./classify.ts";
import { Doorkeeper } from "./doorkeeper.ts";
import { commitsOpen } from "./implicit-commit.ts";
import { beginsQuery, isWriteVerb } from "./keywords.ts";
import { withoutByteOrderMark } from "./lexer.ts";
import { findPsqlCommand, type PsqlCommand, withoutRestrict } from "./psql-commands.ts";
import { shapeOf } from "./shape.ts";
import { type Token, wordAt } from "./span.ts";
import type { Marked } from "./attach-idempotency-key.ts";
import { lossOf, refusalOf, type SessionLoss } from "./session/session-loss.ts";
import { readTransactionControl, type TransactionControl } from "./transaction-control.ts";
import { WORKS } from "./session/session-state.ts";
import { analyseSession, type SessionAnalysis } from "./session/analyse.ts";
import { analyse, type PlaceholderPlan } from "./placeholders.ts";
import { freshPace, type Pace } from "../time/pace.ts";
import { type StatementCost, unknownCost } from "../time/statement-cost.ts";

/** So often a text is looked up before it has a cost of its own (our choice). */
const USES_WITH_SHARED_COST = 64;
/** The most costs that are kept by query identifier; then all are forgotten. */
const MAX_SHARED_COSTS = 8_192;

/** Sent in place of a text without a statement, which MySQL refuses. */
const NO_OPERATION = "do 0";

/** The plan of a statement: everything that depends on its text alone. */
export interface Plan extends SessionAnalysis {
  /** The caller's text, with spaces in place of a file's byte order mark and of pg_dump's `\restrict`. */
  readonly text: string;
  /** Set if the text cannot be sent because of it. It then counts as one statement, so that no part of it runs. */
  readonly psqlCommand?: PsqlCommand | undefined;
  readonly classification: Classification;
  readonly placeholders: PlaceholderPlan;
  /** The called functions, if one of them is unknown; but for built-in ones that only read. */
  readonly calls?: readonly string[] | undefined;
  /** Set if the text needs a session that lasts, for all of its effect or a part. */
  readonly loss?: SessionLoss | undefined;
  /** The error message if the text cannot run in a call of its own: nothing of its effect would remain, or not its lock. */
  readonly refusal?: string | undefined;
  /** How the text begins, ends or needs transactions, if it may. */
  readonly control?: TransactionControl | undefined;
  /** MySQL may commit the open transaction at this text. */
  readonly commitsOpen: boolean;
  /** The text is one of very many and has not come before, so nothing of it is cached. */
  readonly isOneOff?: boolean;
  /** The plan of the text's shape (`shape.ts`), if this one was copied from it. */
  readonly ofShape?: Plan | undefined;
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
  /** What it is as the first statement of a transaction with an idempotency key, once that was needed. */
  opening?: { readonly forms: readonly string[]; readonly isComplete: boolean };
  /** The summary for traces, once a tracer needed it. */
  summary?: string;
}

/** A new text shares its cost with those that differ only in their values, so it can be pipelined from its first run. */
interface CachedPlan extends Plan {
  cost: StatementCost;
  /** Until it has a cost of its own. */
  usesLeft: number;
}

/** The caller's own functions that write, and those that only read. */
export interface OwnFunctions {
  readonly writingFunctions: readonly string[];
  readonly readingFunctions: readonly string[];
}

/** The cached plans of each dialect. */
export interface Plans extends OwnFunctions {
  readonly postgres: TextCache<CachedPlan>;
  readonly mysql: TextCache<CachedPlan>;
  /** By shape, for texts that have not come before. `null`: what such a text does may depend on its values. */
  readonly shapes: TextCache<CachedPlan | null>;
  readonly doorkeeper: Doorkeeper;
  /** The newest plan, even if the cache has not taken it: one call may ask for it several times. */
  readonly last: { [D in Dialect]?: CachedPlan | undefined };
  /** By query identifier. */
  readonly costs: Map<number, StatementCost>;
}

/** Creates an empty cache. */
export function createPlans({ writingFunctions, readingFunctions }: OwnFunctions): Plans {
  return {
    writingFunctions,
    readingFunctions,
    postgres: new TextCache(),
    mysql: new TextCache(),
    shapes: new TextCache(),
    doorkeeper: new Doorkeeper(),
    last: {},
    costs: new Map(),
  };
}

/** The plan of a text, from the cache or new. */
export function planFor(plans: Plans, text: string, dialect: Dialect): Plan {
  const known = plans[dialect].get(text);
  if (!known) return uncachedPlan(plans, text, dialect);
  if (known.usesLeft === 1) known.cost = { ...known.cost };
  if (known.usesLeft > 0) known.usesLeft--;
  return known;
}

function uncachedPlan(plans: Plans, text: string, dialect: Dialect): CachedPlan {
  const sql = withoutByteOrderMark(text);
  if (sql !== text) return planFor(plans, sql, dialect) as CachedPlan;
  const isOneOff = !plans.doorkeeper.admits(text);
  const last = plans.last[dialect];
  const plan = last?.text === text
    ? { ...last, isOneOff }
    : (isOneOff && dialect === "postgres" ? planByShape(plans, text) : undefined) ??
      newPlan(plans, text, dialect, isOneOff);
  if (!isOneOff) plans[dialect].set(text, plan);
  plans.last[dialect] = text.length > MAX_CACHED_WEIGHT ? undefined : plan;
  return plan;
}

/** The plan of a text that differs only in its values from earlier ones. `undefined`: the text has to be read. */
function planByShape(plans: Plans, text: string): CachedPlan | undefined {
  const shape = shapeOf(text);
  if (shape === undefined || shape === text) return undefined;
  let ofShape = plans.shapes.get(shape);
  if (ofShape === undefined && plans.doorkeeper.admits(shape)) {
    ofShape = readShape(plans, shape);
    plans.shapes.set(shape, ofShape);
  }
  if (!ofShape) return undefined;
  const { expected, style } = ofShape.placeholders;
  return { ...ofShape, text, placeholders: { text, expected, style }, ofShape, pace: freshPace() };
}

/**
 * Values matter to other kinds of statement, such as `explain (analyze 1)` or SET, and to functions that are not known to
 * only read, such as `set_config`. A `?` is replaced at its place in the text.
 */
function readShape(plans: Plans, shape: string): CachedPlan | null {
  const plan = newPlan(plans, shape, "postgres", true);
  const { spans: [span], calls } = readText(shape, "postgres", plans),
    { intent, statements, leavesState } = plan.classification;
  const verb = span ? wordAt(span, span.from) : "";
  const isPlain = statements === 1 && (beginsQuery(verb) || isWriteVerb(verb)) &&
    (intent === "read" || intent === "write") && !leavesState && !plan.effects;
  return isPlain && calls[0]?.length === 0 && plan.placeholders.text === shape ? plan : null;
}

function newPlan(
  plans: Plans,
  text: string,
  dialect: Dialect,
  isOneOff: boolean,
): CachedPlan {
  const reading = readText(text, dialect, plans);
  const { scanned, classification } = reading;
  if (dialect === "postgres" && text.includes("\\")) {
    const sql = withoutRestrict(text, scanned);
    if (sql !== text) return newPlan(plans, sql, dialect, isOneOff);
    const psqlCommand = findPsqlCommand(text, scanned);
    if (psqlCommand) return { ...newPlan(plans, "psql", dialect, isOneOff), text, psqlCommand };
  }
  const { session, effects, left, leftIfEscaped } = analyseSession(text, reading, dialect);
  const loss = session ? lossOf(session, dialect) : undefined;
  const refusal = session ? refusalOf(session, dialect) : undefined;
  const { intent, statements } = classification;
  // A script that mixes transaction control with other statements is classified as unknown.
  const mayControl = intent === "transaction" || intent === "unknown" && statements > 1;
  return {
    text,
    classification,
    session,
    effects,
    left,
    leftIfEscaped,
    calls: classification.callsUnknown
      ? (statements === 1 ? reading.calls[0] : reading.calls.flat())
      : undefined,
    loss,
    refusal,
    control: mayControl ? readTransactionControl(scanned, dialect) : undefined,
    commitsOpen: commitsOpen(dialect, text, classification),
    placeholders: analyse(
      dialect === "mysql" && statements === 0 ? NO_OPERATION : text,
      dialect,
      scanned,
    ),
    isOneOff,
    ofShape: undefined,
    pace: freshPace(),
    cost: sharedCost(plans, queryIdOf(scanned.tokens)),
    usesLeft: USES_WITH_SHARED_COST,
  };
}

/**
 * One number for texts that differ only in their values. It serves estimates of time, so a collision changes no result.
 *
 * A hash (FNV-1a, 30 bits) of the names, keywords and operators. Literals, placeholders and punctuation do not count, so
 * neither does the length of a list; nor do digits in names, which ORMs use to number their aliases.
 */
function queryIdOf(tokens: readonly Token[]): number {
  let hash = 0x811c9dc5 | 0;
  for (const { kind, text } of tokens) {
    if (kind !== "word" && kind !== "quoted" && (kind !== "operator" || text === "?")) continue;
    for (let at = 0; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (code > 57 || code < 48) hash = Math.imul(hash ^ code, 0x01000193);
    }
  }
  return hash >>> 2;
}

function sharedCost({ costs }: Plans, queryId: number): StatementCost {
  let cost = costs.get(queryId);
  if (cost) return cost;
  if (costs.size === MAX_SHARED_COSTS) costs.clear();
  cost = unknownCost();
  costs.set(queryId, cost);
  return cost;
}

/** As a plan's `refusal`, for the statements of a batch. */
export function refusalTogether(
  plans: Plans,
  texts: readonly string[],
  dialect: Dialect,
): string | undefined {
  const uses = texts.map((text) => planFor(plans, text, dialect).session);
  if (uses.every((use) => !use)) return undefined;
  return refusalOf(uses.flatMap((use) => use ?? [WORKS]), dialect);
}

/** Records that a text writes, because a replica refused it. From now on it goes to the primary. */
export function learnWrite(plans: Plans, plan: Plan, dialect: Dialect): void {
  if (plan.isOneOff !== true && plans[dialect].get(plan.text) !== plan) return;
  plans[dialect].set(plan.text, {
    ...plan,
    isOneOff: false,
    ofShape: undefined,
    usesLeft: 1,
    classification: { ...plan.classification, intent: "write" },
  });
}
