/**
 * Chooses how each step (one execution of a statement) is sent: prepared, unnamed, described first, or as a simple
 * query. Encoding the values needs the parameter types, which come from a Describe round trip, from a description (the
 * cached result of a Describe), or from a guess.
 *
 * @module
 */

import { copyRefused } from "../../../../shared/postgres/protocol/failure.ts";
import { withDates } from "../../../../shared/postgres/sql/date-parameters.ts";
import type { TimeZone } from "../../../../shared/postgres/types/time-zone.ts";
import { typesToLookUp } from "../../../../shared/postgres/types/domains.ts";
import {
  BYTEA,
  isUserDefinedType,
  STRING_TYPES,
} from "../../../../shared/postgres/types/type-oids.ts";
import { typeHint } from "../../../../shared/postgres/types/typed-value.ts";
import type { SessionStatus } from "../session-status.ts";
import { factsOf, TextFacts } from "../../../../shared/postgres/sql/text-facts.ts";
import type { Step } from "../step.ts";
import { type Description, schemaVersion } from "./descriptions.ts";
import { encode } from "./encode.ts";
import {
  areTypesStable,
  canBeGuessed,
  declaredTypes,
  isGuessWrong,
  typesAgainstGuess,
} from "./parameter-types.ts";
import { Plan, Statement } from "./plan.ts";
import type { SessionTracker } from "./session-tracker.ts";
import type { StatementCache } from "./statement-cache.ts";
import { asTrial, type TrialContext } from "./trial.ts";
import { MAX_CHECKED_PARAMS, MAX_CHECKED_STATEMENTS } from "./type-check.ts";
import { isQuery } from "../../../../shared/postgres/sql/preparable.ts";

/**
 * What may go wrong if parameter types are assumed in order to save a Describe round trip.
 *
 * - `none`: nothing, because an error would abort a transaction that cannot be restarted
 * - `refusal`: the server may reject the Bind
 * - `rerun`: the statement may even run with a wrongly encoded value, and is then run again
 */
export type Risk = "none" | "refusal" | "rerun";

/** The connection state on which the choice of a mode depends. */
export interface PlanningContext extends TrialContext {
  readonly isHyperdrive: boolean;
  readonly status: SessionStatus;
  readonly cache: StatementCache;
  /** The connector's option `prepare`. */
  readonly prepares: boolean;
  /** Provides the cache key of the settings under which the next statement is parsed. */
  readonly settings: Pick<SessionTracker, "keyWith" | "hasUsualPlans">;
  /** The zone among the step's session settings, unless the server has reported it. */
  unreportedZone(step: Step): TimeZone | undefined;
}

/** Plans a step and encodes its values. `isDescribed`: its Describe has just completed. Throws a `Failure`. */
export function planStep(
  step: Step,
  context: PlanningContext,
  risk: Risk,
  isDescribed = false,
): Plan {
  const statement = isDescribed ? step.plan?.statement : undefined;
  prepareDates(step, context);
  // After a Describe it parses again, because behind a pooler the next round trip may reach another session.
  let plan = statement
    ? new Plan("unnamed", "certain", statement, statement.description.types)
    : choose(step, context, risk);
  if (
    !isDescribed && plan.statement &&
    (needsLookup(step, plan.statement, context, risk !== "none") ||
      step.isStreamed && lacksColumns(plan))
  ) {
    // `Run` looks up the types that a Describe reports.
    const fresh = withoutTypes(step, plan.statement.key, context, "none");
    plan = new Plan("describe", "certain", fresh.statement as Statement, fresh.declared); // it has one
  }
  if (plan.facts.copiesToClient && !step.options.transfer) throw copyRefused("unsent");
  if (plan.mode !== "describe") step.values = encode(step, plan, context.types);
  else if (step.isStreamed) step.values = [];
  else {
    const checked = context.isHyperdrive
      ? asTrial(step, plan, untypedValues(step, plan.declared), context)
      : withCheck(step, plan, context, risk);
    if (checked) return step.plan = checked;
    step.values = [];
  }
  return step.plan = plan;
}

function prepareDates(step: Step, context: PlanningContext): void {
  const { types, status } = context;
  step.ownZone = step.options.settings && context.unreportedZone(step);
  types.sessionZone = step.ownZone ?? status.reportedZone;
  const isAssumed = !status.key && !step.ownZone && status.isUnreported;
  step.assumedZone = isAssumed ? status.reportedZone : undefined;
  const { text, params } = step.given ?? step;
  // Most statements have no object among their values, and so no date.
  let hasObject = false;
  for (const value of params) hasObject ||= typeof value === "object";
  if (!hasObject) return;
  const changed = withDates(text, params, types) ?? step.given;
  if (changed === undefined) return;
  step.given ??= { text, params };
  step.text = changed.text;
  step.params = changed.params;
}

/** Whether the columns of a stream may have a type that is not looked up yet. Nor can a stream run on a guess. */
function lacksColumns({ basis, statement }: Plan): boolean {
  return basis !== "remembered" || !!statement?.decoder?.unknownTypes.length;
}

/** Whether a value's encoding depends on a user-defined type that is not looked up yet. */
function needsLookup(
  step: Step,
  { description: { types } }: Statement,
  { types: map }: PlanningContext,
  mayFail: boolean,
): boolean {
  return types.some(isUserDefinedType) &&
    typesToLookUp(map, types, step, mayFail && !map.ownTypes.hasFailedGuess)
        .length > 0;
}

/**
 * Avoids the Describe of a statement's first run on a connection. Values are encoded by another connection's
 * description or by a guess, and the types are checked in the same round trip. Returns `undefined` if a Describe is
 * needed.
 */
function withCheck(
  step: Step,
  described: Plan,
  context: PlanningContext,
  risk: Risk,
): Plan | undefined {
  const { statement, declared } = described;
  const { params, hasRawStrings: raw } = step;
  const { descriptions, types, cache, now } = context;
  if (!statement || !canCheck(step, context)) return undefined;
  if (cache.find(statement.key, params, now)) return undefined;
  const cached = descriptions.find(statement.key, params, now);
  const isGuessed = !cached;
  if (untypedValues(step, declared).every((value) => canBeGuessed(value, true))) {
    const tried = asTriedRead(step, described, context);
    if (tried) return tried;
  } else if (isGuessed) return undefined;
  const description = { ...statement.description, types: cached?.types ?? declared };
  const assumed = new Statement(statement.key, description);
  if (needsLookup(step, assumed, context, true)) return undefined;
  // Where a rejected Bind cannot be repeated, the check has to find a domain over JSON.
  const plainStrings = risk !== "none" || raw
    ? []
    : description.types.flatMap((type, i) =>
      typeof params[i] === "string" && (isGuessed || types.ownTypes.isNew(type)) ? i : []
    );
  const plan = new Plan("checked", "certain", assumed, declared);
  plan.check = {
    name: cache.newName(),
    expected: description.types,
    plainStrings,
    ...(isGuessed && { excluded: params.map((value) => typesAgainstGuess(value, raw)) }),
  };
  try {
    step.values = encode(step, plan, types);
  } catch {
    // The cached type may be outdated, so fall back to a Describe.
    return undefined;
  }
  return plan;
}

/** Whether both the connection and the statement allow a type check. */
function canCheck(
  { text, params, options: { prepare, mayStay } }: Step,
  { status, descriptions, types, cache, prepares }: PlanningContext,
): boolean {
  // The check finds the statement by name, and a pooler may rename it. A known role proves a direct connection.
  const isAble = status.role !== undefined && descriptions.checksTypes && prepares &&
    !types.isCustom && status.isUtf8;
  // After the check, a utility statement such as DECLARE would find itself in a transaction block.
  const isSuitable = prepare && mayStay !== false && params.length <= MAX_CHECKED_PARAMS &&
    cache.preparedCount <= MAX_CHECKED_STATEMENTS && isQuery(text);
  return isAble && isSuitable;
}

/** A trial costs the server far less than a check. But it ends its request, and a write would get a subtransaction's ID. */
function asTriedRead(step: Step, described: Plan, context: PlanningContext): Plan | undefined {
  if (step.options.safety !== "read" || !step.isAlone || step.options.transfer) return undefined;
  const trial = asTrial(step, described, [], context);
  return trial?.mode === "tried" ? trial : undefined;
}

/** The values whose encoding depends on a type that is not declared. */
function untypedValues({ params, hasRawStrings }: Step, declared: readonly number[]): unknown[] {
  return params.filter((value, i) =>
    declared[i] === 0 && value !== null && !(hasRawStrings && typeof value === "string")
  );
}

/** Chooses the plan. Rare cases are in separate functions, so that they do not make the JIT deoptimize this one. */
function choose(step: Step, context: PlanningContext, risk: Risk): Plan {
  const { text, params, options: { protocol, settings, isOneOff, comment } } = step;
  // Like `pg`, parse on every run, so that literals, names, types and the query plan are always current.
  if (step.isSimple || protocol === "unnamed") {
    return new Plan(step.isSimple ? "simple" : "unnamed", "certain", factsFor(step));
  }
  const parsedBy = context.settings.keyWith(settings);
  // NUL is a safe separator, because no statement contains one.
  const key = parsedBy === "" ? text : `${parsedBy}\0${text}`;
  if (isOneOff === true) return withoutTypes(step, key, context, risk);
  const own = context.cache.find(key, params, context.now);
  if (!own || context.isHyperdrive) {
    return fromSharedDescription(step, key, context, risk);
  }
  if (
    own.name === "" || comment !== undefined || !context.settings.hasUsualPlans(settings) ||
    !keepsStatements(context) || !mayKeepTypes(step, own.description, context)
  ) {
    return asKnown(step, own, context, risk);
  }
  return new Plan("prepared", "remembered", own);
}

function factsFor({ text, options }: Step): TextFacts {
  return options.isOneOff === true ? new TextFacts(text) : factsOf(text);
}

function keepsStatements({ status, descriptions }: PlanningContext): boolean {
  return !status.isSequential && (!status.isPooled || descriptions.keepsStatements === true);
}

function mayKeepTypes(
  { params, options, hasRawStrings, format }: Step,
  description: Description,
  context: PlanningContext,
): boolean {
  const raw = hasRawStrings || format?.keepsJsonTexts === true;
  const { prepare, mayStay } = options;
  return prepare && mayStay !== false && context.prepares &&
    areTypesStable(description, params, raw, context.types.sessionZone.isUtc);
}

function isWorthPreparing(
  { options }: Step,
  statement: Statement,
  { cache, status, settings, now }: PlanningContext,
): boolean {
  // A prepared statement would keep the comment of its first caller.
  return options.comment === undefined && statement.description.facts.isPreparable &&
    settings.hasUsualPlans(options.settings) &&
    cache.admits(statement, status.isPooled, now);
}

/** Plans a statement that is in the connection's cache, but has to be parsed again. */
function asKnown(step: Step, own: Statement, context: PlanningContext, risk: Risk): Plan {
  const { params, hasRawStrings: raw } = step;
  const { key, description, description: { types } } = own;
  const mayPrepare = keepsStatements(context) && mayKeepTypes(step, description, context);
  if (mayPrepare && isWorthPreparing(step, own, context)) {
    return new Plan("prepare", "remembered", own, types);
  }
  const declared = declaredTypes(description, params, raw) ?? (mayPrepare ? types : undefined);
  if (!declared) {
    return withoutTypes(step, key, context, isGuessWrong(description, params, raw) ? "none" : risk);
  }
  const plan = new Plan("unnamed", "remembered", new Statement(key, description), declared);
  plan.isKnown = true;
  return plan;
}

/** Plans a statement from the description that another connection may have cached. */
function fromSharedDescription(
  step: Step,
  key: string,
  context: PlanningContext,
  risk: Risk,
): Plan {
  const { params, hasRawStrings: raw } = step;
  const { status, descriptions, cache, now } = context;
  // Another connection's description may be outdated, so it is not used if no risk is allowed. The exception is a
  // pooler that keeps no prepared statements, where every run would otherwise need a Describe.
  const cached = risk === "none" && keepsStatements(context)
    ? undefined
    : descriptions.find(key, params, now);
  let declared = cached && declaredTypes(cached, params, raw);
  if (cached && context.isHyperdrive) {
    // Nothing is prepared, but the types may be declared wherever a prepared statement could run.
    if (mayKeepTypes(step, cached, context)) declared ??= cached.types;
    // An ordinary string stays undeclared, as with `pg`, so that it still fits after a migration.
    declared = declared?.map((type, i) =>
      STRING_TYPES.includes(type) && canBeGuessed(params[i], false) ? cached.hints[i] ?? 0 : type
    );
  }
  if (!cached || !declared) {
    return withoutTypes(
      step,
      key,
      context,
      cached && isGuessWrong(cached, params, raw) ? "none" : risk,
    );
  }
  // A shared description shows that the statement has run before, so it may be prepared at once. A named Parse costs no
  // more than an unnamed Parse, and refreshes the types.
  const statement = new Statement(key, cached);
  const isPrepared = cache.hasMany && !status.isPooled &&
    keepsStatements(context) && mayKeepTypes(step, cached, context) &&
    isWorthPreparing(step, statement, context);
  return new Plan(isPrepared ? "prepare" : "unnamed", "remembered", statement, declared);
}

/** Plans a statement whose parameter types are unknown. */
function withoutTypes(
  step: Step,
  key: string,
  { types, status, now }: PlanningContext,
  risk: Risk,
): Plan {
  const { params } = step;
  const facts = factsFor(step);
  const hints = params.map(typeHint);
  // Bytes that are assigned to a column stay undeclared: a text column would store a `bytea` as `\x…`.
  const declared = hints.map((hint, i) =>
    hint === BYTEA && facts.columnValues.has(i + 1) ? 0 : hint
  );
  const description: Description = {
    facts,
    hints,
    types: declared,
    mayReformat: false,
    at: now,
    schema: schemaVersion(),
  };
  const statement = new Statement(key, description);
  const open = untypedValues(step, declared);
  // ASCII is the same in all encodings of a server.
  const fitsEncoding = status.isUtf8 || (status.isUnreported && open.every(isAscii));
  const mayGuess = risk !== "none" && !types.isCustom && fitsEncoding &&
    open.every((value) => canBeGuessed(value, risk === "rerun"));
  const mode = open.length === 0 || mayGuess ? "unnamed" : "describe";
  const basis = open.length > 0 && mayGuess ? "guessed" : "certain";
  return new Plan(mode, basis, statement, declared);
}

function isAscii(value: unknown): boolean {
  return typeof value !== "string" || !/[\x80-\uffff]/.test(value);
}
