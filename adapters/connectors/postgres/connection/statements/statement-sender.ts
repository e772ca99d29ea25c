/**
 * Writes the protocol messages for steps (a step is one execution of a statement), and updates the statement caches
 * from the responses.
 *
 * @module
 */

import { withComment } from "../../../../../src/statement/comment.ts";
import type { SessionSettings } from "../../../../../src/model/session-settings.ts";
import { isWriteVerb } from "../../../../../src/statement/keywords.ts";
import { firstWord } from "../../../../../src/statement/lexer.ts";
import {
  setLocalCommands,
  settingsQuery,
} from "../../../../shared/postgres/admin/local-settings.ts";
import type { Refusals } from "../../../../shared/postgres/admin/refusals.ts";
import { uncacheable } from "../../../../shared/postgres/config/hyperdrive.ts";
import type { Target } from "../../../../shared/postgres/config/options.ts";
import type { ServerFields } from "../../../../shared/postgres/protocol/error-fields.ts";
import { clientFailure } from "../../../../shared/postgres/protocol/failure.ts";
import type { BindValue } from "../../../../shared/postgres/protocol/frontend.ts";
import { parameterProblem, textProblem } from "../../../../shared/postgres/protocol/unsendable.ts";
import { SHOW_FLOAT_DIGITS } from "../../../../shared/postgres/types/rows/float-digits.ts";
import { zoneOfSettings, zoneSetBy } from "../../../../shared/postgres/sql/zone-settings.ts";
import type { TimeZone } from "../../../../shared/postgres/types/time-zone.ts";
import type { TypeMap } from "../../../../shared/postgres/types/type-map.ts";
import { isUserDefinedType } from "../../../../shared/postgres/types/type-oids.ts";
import type { Pipeline } from "../pipeline.ts";
import type { SessionStatus } from "../session-status.ts";
import type { Step } from "../step.ts";
import { withNonce } from "./cache-nonce.ts";
import type { Descriptions } from "./descriptions.ts";
import { type PlanningContext, planStep, type Risk } from "./exec-mode.ts";
import { isGuessWrong, keepsForm } from "./parameter-types.ts";
import type { ExecMode, Plan, Statement } from "./plan.ts";
import { SessionTracker } from "./session-tracker.ts";
import { StatementCache } from "./statement-cache.ts";
import { endsSavepoint, EXPLAIN } from "./trial.ts";
import { endSavepoint, RELEASE, SAVEPOINT, writeCheck } from "./type-check.ts";
import { MAX_PARAMS, MAX_ROW_LIMIT, MAX_SAVEPOINTS } from "../limits.ts";
import { epochMs } from "../../../../shared/runtimes/prerender.ts";

/** Whether the types assumed for a statement are outdated, may be wrong, or did not affect its outcome. */
export type TypeStaleness = "outdated" | "perhaps" | "none";

/**
 * For a statement that was parsed before, these SQLSTATEs mean that a table, type or function has changed: "cached plan
 * must not change result type"; "prepared statement … does not exist"; an undefined operator, function or type; a type
 * mismatch or impossible cast; and for a recreated enum, "cache lookup failed for type …" and "op ANY/ALL (array)
 * requires array on right side".
 */
const OUTDATED = /^(?:0A000|26000|42883|42704|42804|42809|42846|XX000)$/;
/**
 * SQLSTATE classes that an outdated parameter type can cause: data exceptions, domain constraint violations, errors in
 * the statement. Cancels, timeouts and deadlocks while Parse or Bind waits for a lock are unrelated to types.
 */
const PARAMETER_ERROR = /^(?:22|23|42|P0)/;
const NO_SCRIPT =
  "A COPY, or a text of several statements or 65535 parameters, cannot have a session's settings where Hyperdrive's cache may answer it: " +
  "use batch() or stream(), or a binding without a cache (cached: false)";

/** The dependencies of a sender. */
export interface SenderParts {
  readonly target: Target;
  readonly types: TypeMap;
  readonly descriptions: Descriptions;
  readonly refusals: Refusals;
}

/** Plans and writes the steps of one connection. */
export class StatementSender implements PlanningContext {
  readonly pipeline: Pipeline;
  readonly status: SessionStatus;
  readonly types: TypeMap;
  readonly descriptions: Descriptions;
  readonly refusals: Refusals;
  readonly prepares: boolean;
  readonly isHyperdrive: boolean;
  /** Whether Hyperdrive may serve results from its cache. */
  readonly isCached: boolean;
  readonly cache: StatementCache = new StatementCache();
  readonly settings: SessionTracker = new SessionTracker(() => {
    this.cache.closeAll();
    // A pooler keeps a closed statement on the server, for the next Parse of its text.
    return !this.status.isPooled;
  });
  /** The time for cache expiry. All steps of one socket write share one clock reading. */
  now = 0;
  /** The last step, if it was a transaction command (`sequential.ts`). */
  lastCommand: Step | undefined;
  /** Whether the last statement has left the savepoint of its trial (`trial.ts`). */
  hasSavepoint = false;
  #generation: number;
  /** The number of the last transaction in which session settings were applied. */
  #withSettings = 0;
  /** The plan of the step that they were sent with. */
  #settingsPlan: Plan | undefined;

  constructor(
    pipeline: Pipeline,
    { target, types, descriptions, refusals }: SenderParts,
  ) {
    this.refusals = refusals;
    this.pipeline = pipeline;
    this.status = pipeline.status;
    this.types = types;
    this.descriptions = descriptions;
    this.prepares = target.prepare;
    this.isHyperdrive = target.hyperdrive !== undefined;
    this.isCached = target.hyperdrive?.cached === true;
    this.#generation = descriptions.generation;
  }

  /** The session settings to apply before the step; `undefined` if there are none, or its transaction has them. */
  missingSettings({ options: { settings } }: Step): SessionSettings | undefined {
    return settings && !settings.isApplied && this.#withSettings !== this.pipeline.transaction
      ? settings
      : undefined;
  }

  unreportedZone(step: Step): TimeZone | undefined {
    const isReported = this.pipeline.inTransaction && !this.missingSettings(step);
    const { settings } = step.options;
    return isReported || settings?.isApplied ? undefined : zoneOfSettings(settings?.entries);
  }

  /** Whether a trial's savepoint has to be released before the step. */
  needsRelease({ text }: Step): boolean {
    return this.hasSavepoint && !endsSavepoint(text);
  }

  /** Calls `planStep`, after clearing an outdated statement cache. Throws a `Failure`. */
  plan(step: Step, risk: Risk, isDescribed?: boolean): Plan {
    const fitsNonce = !step.isSimple && step.params.length < MAX_PARAMS;
    if (
      step.options.settings &&
      (this.isCached ? !fitsNonce : step.isSimple && this.missingSettings(step))
    ) {
      throw clientFailure(NO_SCRIPT, "NO_SETTINGS", "sent", "usable");
    }
    if (this.#generation !== this.descriptions.generation) this.cache.clear();
    this.#generation = this.descriptions.generation;
    if (this.pipeline.writes.size === 0 || this.now === 0) this.now = epochMs();
    return step.options.watcher?.plan(step, this.pipeline) as Plan | undefined ??
      planStep(step, this, risk, isDescribed);
  }

  /**
   * Plans an autocommit step for pipelining with other callers' steps. Returns `undefined` if the step must run alone:
   * it needs a second round trip, changes how others are parsed, or is invalid.
   */
  planAmongOthers(step: Step): Plan | undefined {
    if (parameterProblem(step.params)) return undefined;
    let plan: Plan;
    try {
      plan = this.plan(step, step.options.safety === "read" ? "rerun" : "refusal");
    } catch {
      return undefined;
    }
    const { mode, facts } = plan;
    if (facts.changes.length > 0 || mode === "describe" || mode === "checked") return undefined;
    if (mode === "simple" && step.options.protocol === undefined) return undefined;
    if (step.options.safety !== "read" && this.#mayReturnNewType(step, plan)) return undefined;
    return mode === "prepared" || !textProblem(step.text) ? plan : undefined;
  }

  /**
   * Whether the rows may have a user-defined type that is not looked up yet. The lookup is impossible while other
   * callers' statements are queued, so the step would have to run again alone, which is safe only for a read.
   */
  #mayReturnNewType({ text, needsColumnTypes }: Step, { mode, statement }: Plan): boolean {
    if (!needsColumnTypes) return false;
    if (mode === "prepared" && statement?.fixedFor === statement?.name && !this.status.isPooled) {
      return statement?.decoder?.unknownTypes.length !== 0;
    }
    return !isWriteVerb(firstWord(text, "postgres")) || /returning/i.test(text);
  }

  /** Writes a step's messages, without a Sync. */
  write(step: Step, plan: Plan, isInTransaction: boolean): void {
    const { mode, statement, facts } = plan;
    const { text, params, options: { settings } } = step;
    let { values = [] } = step;
    let { declared } = plan;
    // A random extra parameter (nonce) keeps a statement with settings out of Hyperdrive's cache. ROLLBACK TO gets no
    // nonce, because the server accepts no parameters in a failed transaction.
    if (
      settings && this.isCached && mode !== "describe" &&
      facts.changes[0]?.kind !== "rollback to"
    ) {
      [values, declared] = withNonce(text, values, declared);
    }
    step.begin(statement);
    if (this.hasSavepoint) this.#leaveSavepoint(step, plan);
    step.outputChange = facts.outputChange(params) ?? (step.ownZone && "zone");
    if (step.outputChange !== undefined) step.ownZone = zoneSetBy(text, params) ?? step.ownZone;
    const isParsed = mode !== "prepared" && mode !== "simple";
    if (mode === "prepare" && statement) this.cache.prepare(statement, this.status.isPooled);
    if (isParsed && this.cache.closing.length > 0) {
      plan.closed = this.cache.closing.splice(0);
      for (const closed of plan.closed) this.pipeline.writes.close(closed);
    }
    if (mode === "simple") this.pipeline.writes.query(withComment(text, step.options.comment));
    else if (settings) this.#writeSettings(step, plan);
    if (isParsed) this.#writeParse(step, plan, declared, isInTransaction);
    if (mode === "describe") return;
    if (mode === "explained") {
      this.pipeline.writes.bind("", values).execute(0);
      step.commandsAhead++;
      return;
    }
    if (facts.changes.length > 0) this.settings.sent(facts.changes, params, isInTransaction);
    if (mode !== "simple") this.#writeBind(step, plan, values);
  }

  #leaveSavepoint(step: Step, { mode }: Plan): void {
    if (this.needsRelease(step)) {
      // If the release fails, so does the statement.
      if (mode === "simple") endSavepoint(this.pipeline, RELEASE, () => {});
      else this.#writeCommand(step, RELEASE);
    }
    this.hasSavepoint = false;
  }

  /** Writes Parse, Describe and any type check. */
  #writeParse(step: Step, plan: Plan, declared: readonly number[], isInTransaction: boolean): void {
    const { pipeline: { writes }, status: { isPooled } } = this;
    const { mode, statement, check } = plan, { comment } = step.options;
    let text = mode === "explained" ? EXPLAIN + step.text : step.text;
    if (mode === "prepare" && isPooled) {
      text += this.descriptions.poolerMark(this.settings.keyWith(step.options.settings));
    }
    if (plan.trial?.hasSavepoint) this.#writeCommand(step, SAVEPOINT);
    const name = check?.name ?? statement?.name ?? "";
    writes.parse(name, comment ? withComment(text, comment) : text, declared).describe("S", name);
    if (check) step.commandsAhead += writeCheck(writes, check, isInTransaction);
  }

  #writeCommand(step: Step, text: string): void {
    this.pipeline.writes.command(text);
    step.commandsAhead++;
  }

  /** Writes Bind and Execute. */
  #writeBind(step: Step, { mode, statement, check }: Plan, values: readonly BindValue[]): void {
    const { writes } = this.pipeline;
    const { limit, transfer } = step.options;
    const name = check?.name ?? statement?.name ?? "";
    if (transfer?.kind === "open") {
      const portal = transfer.portal.name = this.cache.newName();
      transfer.portal.source = step.source;
      // A fetch would run inside the savepoint that a trial leaves.
      if (!this.isHyperdrive) this.pipeline.trialSavepoints = MAX_SAVEPOINTS;
      return void writes.bind(name, values, portal).execute(1, portal);
    }
    const results = statement && step.chooseFormats(name, this.status);
    if (step.asksFloatDigits) this.#writeCommand(step, SHOW_FLOAT_DIGITS);
    writes.bind(name, values, "", results);
    // Describe the columns again: a pooler may have re-prepared the statement, after a schema change.
    if (mode === "prepared" && this.status.isPooled) writes.describe("P");
    // The server would hold the first row back until it has 8 kB to send.
    step.isAtFirstRow = step.isStreamed;
    if (step.isStreamed) writes.execute(1).flushOutput();
    writes.execute(Math.min(limit?.maxFetchRows ?? 0, MAX_ROW_LIMIT));
    if (check) writes.close(name);
  }

  /**
   * Writes the query that applies the session settings. It precedes the step's Parse, because settings such as
   * `search_path` affect parsing. No Sync lies between them, so the server skips the step if the query fails. The query
   * is unnamed, because an SQL function could replace a named prepared statement.
   */
  #writeSettings(step: Step, plan: Plan): void {
    const settings = this.missingSettings(step);
    if (!settings) return;
    const commands = this.status.pipelining === "split" || settings.takesNoSnapshot
      ? setLocalCommands(settings)
      : [settingsQuery(settings)];
    for (const { text, params } of commands) {
      const { writes } = this.pipeline;
      if (this.isCached) writes.command(uncacheable(text), ...withNonce(text, params, []));
      else writes.command(text, params);
    }
    this.#withSettings = this.pipeline.transaction;
    this.#settingsPlan = plan;
    step.commandsAhead += commands.length;
  }

  /** Updates the caches after ReadyForQuery. `isSkipped`: the step did not run, because an earlier step failed. */
  learn({ types: described, params, options, result }: Step, plan: Plan, isSkipped: boolean): void {
    // The settings were skipped too, and `rollback; begin` would keep the transaction's number.
    if (isSkipped && plan === this.#settingsPlan) this.#withSettings = 0;
    // Drop the type of the nonce parameter.
    const types = options.settings && this.isCached
      ? described?.slice(0, params.length)
      : described;
    const { mode, statement, facts, closed, check } = plan;
    if (isSkipped) this.cache.closing.push(...closed);
    // The checked statement failed, so the server skipped its Close.
    else if (check && !result) this.cache.closing.push(check.name);
    if (mode === "prepared" || !statement) return;
    if (!types || !statement.decoder) return this.cache.close(statement);
    if (mode === "prepare" && statement.name === "") return;
    const { key, description: { hints, types: assumed, at, schema } } = statement;
    const isConfirmed = plan.basis === "remembered" &&
      types.every((type, i) => type === assumed[i]);
    if (!isConfirmed) {
      const mayReformat = !types.every(keepsForm);
      statement.description = { facts, hints, types, mayReformat, at, schema };
    }
    if (options.isOneOff === true) return;
    if (!isConfirmed) this.descriptions.add(key, statement.description);
    if (!isConfirmed || !plan.isKnown) this.cache.add(statement);
  }

  /** Judges from a step's outcome whether its assumed types were wrong, and evicts suspect cache entries. */
  doubt(step: Step, plan: Plan, error: ServerFields | undefined): TypeStaleness {
    const { params, types, isBound, assumedZone, hasRawStrings: raw } = step;
    const { mode, basis, statement } = plan;
    // 22P02: "invalid input syntax".
    if (error?.code === "22P02" && !isBound && this.#mayHaveMissedJsonDomain(step, plan)) {
      this.types.ownTypes.hasFailedGuess = true;
      return "perhaps";
    }
    if (assumedZone && this.#hasOtherZone(step)) return "perhaps";
    if (basis === "certain" || !statement) return "none";
    if (basis === "guessed") {
      const isWrong = types !== undefined && isGuessWrong(statement.description, params, raw);
      return isWrong ? "perhaps" : "none";
    }
    if (error?.code === undefined || isBound) return "none";
    return this.#doubtCachedTypes(step, mode, statement, error.code);
  }

  /** Whether a read that was sent with the login has values for another zone than the login has reported. */
  #hasOtherZone({ assumedZone, params }: Step): boolean {
    return params.length > 0 && assumedZone?.name !== this.status.reportedZone.name;
  }

  /** Whether a string may have been sent unquoted for a domain over JSON. */
  #mayHaveMissedJsonDomain(
    { params, types, hasRawStrings }: Step,
    { mode, basis, statement }: Plan,
  ): boolean {
    if (hasRawStrings) return false;
    const isGuess = basis === "guessed" || mode === "checked";
    return (types ?? statement?.description.types ?? []).some((type, i) =>
      typeof params[i] === "string" &&
      (isGuess ? isUserDefinedType(type) : this.types.missingFor(type) !== undefined)
    );
  }

  /** Judges the SQLSTATE with which the server has rejected the Parse or Bind of a statement with cached types. */
  #doubtCachedTypes(
    { params }: Step,
    mode: ExecMode,
    statement: Statement,
    code: string,
  ): TypeStaleness {
    if (mode === "unnamed" && params.length === 0) return "none";
    // The statement's Parse was part of another caller's request, which failed.
    if (code === "26000" && mode === "prepared" && statement.name === "") return "outdated";
    if (OUTDATED.test(code)) {
      // Other cached descriptions may be outdated too.
      this.descriptions.clear();
      this.types.ownTypes.forget();
      // The pooler no longer keeps prepared statements.
      if (this.status.isPooled && code === "26000") this.descriptions.keepsStatements = false;
      return "outdated";
    }
    if (mode === "prepared" || params.length === 0 || !PARAMETER_ERROR.test(code)) return "none";
    this.cache.delete(statement.key);
    this.descriptions.delete(statement.key);
    return "perhaps";
  }
}
