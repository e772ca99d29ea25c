/**
 * Determines whether a statement needs a reserved connection, and which session state it may leave. While any state
 * remains, the client keeps the connection even after its release, as a real `pg` client does.
 *
 * @module
 */

import type { Plan } from "../../../../src/statement/statement-cache.ts";
import {
  MAY_FREE,
  STILL_HOLDS,
  visibleEffects,
} from "../../../shared/postgres/sql/session-effects.ts";
import { type LockHint, lockHintOf } from "../locks/lock-call.ts";
import { commandsOf } from "../settings/carried-settings.ts";
import type { HiddenEffects } from "./catalog.ts";
import { HAS_CODE, namesOf } from "./names.ts";
import {
  changesOfCode,
  effectsByKeywords,
  hasEffects,
  mergeEffects,
} from "../../../../src/statement/session/code.ts";
import type { Answer, RawRow } from "../../../../src/model/result.ts";

/** The properties of a statement that decide which connection runs it. */
export interface SessionNeeds {
  /** Whether the statement requires a reserved connection, as transaction control, session commands and scripts do. */
  readonly connection: boolean;
  /** Whether the statement is a read that leaves no session state, unless one of its `names` does. */
  readonly isPlainRead: boolean;
  /** The session state that the statement may leave, apart from sequence values. */
  readonly effects: HiddenEffects;
  /** The database objects that the statement may use (`names.ts`). Empty once `effects` includes their effects. */
  readonly names: readonly string[];
  /** Whether it calls a function or a procedure of the application, or is a DO block. */
  readonly runsCode: boolean;
  /** Whether a built-in function may run one of its strings as SQL, so that its needs are not those of its shape. */
  readonly runsStrings: boolean;
  readonly isControl: boolean;
  readonly commands: ReturnType<typeof commandsOf>;
  readonly readsSequence: boolean;
  /** Whether the statement may free a session resource, or fail to acquire one, as `pg_try_advisory_lock` can. */
  readonly mayFreeResources: boolean;
  readonly changesSchema: boolean;
  /** Whether the statement creates or alters a function, view or trigger that may leave session state. */
  readonly definesState: boolean;
  /** Whether the statement mentions `pg_cancel_backend`. */
  readonly cancels: boolean;
  readonly lockHint: LockHint | undefined;
}

const PROCESS = /pg_backend_pid/i;
const SEQUENCE = /\b(?:currval|lastval)"?\s*\(/i;
const CANCELS = /pg_cancel_backend/i;
const LOCKS = /advisory_lock|\blisten\b/i;

const NEEDS = new WeakMap<Plan, SessionNeeds>();

/** Analyses a statement's text. In case of doubt, it is assumed to need a reserved connection and to leave session state. */
export function needsOf(plan: Plan): SessionNeeds {
  const ofShape = plan.ofShape && cachedNeeds(plan.ofShape);
  return ofShape?.runsStrings === false ? ofShape : cachedNeeds(plan);
}

function cachedNeeds(plan: Plan): SessionNeeds {
  let needs = NEEDS.get(plan);
  if (needs === undefined) {
    needs = analyse(plan);
    NEEDS.set(plan, needs);
  }
  return needs;
}

/** Adds the hidden effects of the statement's objects. `hidden` is `undefined` if the catalog has not been asked. */
export function checkedNeeds(needs: SessionNeeds, hidden: HiddenEffects | undefined): SessionNeeds {
  if (hidden === undefined) return needs;
  if (!hasEffects(hidden)) return { ...needs, names: [] };
  return {
    ...needs,
    names: [],
    isPlainRead: false,
    effects: { ...mergeEffects(needs.effects, hidden), locks: needs.effects.locks || hidden.locks },
    mayFreeResources: needs.mayFreeResources || hidden.holds,
  };
}

function analyse(plan: Plan): SessionNeeds {
  const { classification, session, text, effects: each = [] } = plan;
  const { intent, statements, queryType, leavesState, callsUnknown = false } = classification;
  const isUnparsed = intent === "unknown" || each.some(({ verb }) => verb === "do");
  const inline = inlineFunctionOf(plan);
  const { sets, holds } = inline ? effectsByKeywords(inline.code) : visibleEffects(plan);
  // Reading the backend's process ID pins the connection, because the application may later cancel by that ID.
  const effects = { sets: sets || PROCESS.test(text), holds, locks: holds && LOCKS.test(text) };
  const isSelfContained = (intent === "read" || intent === "write") && statements <= 1 &&
    !leavesState &&
    session === undefined && queryType !== "procedure";
  const changesSchema = inline === undefined && (intent === "ddl" || isUnparsed);
  const definesState = changesSchema && intent === "ddl" &&
    each.some(({ verb, start, end }) =>
      verb !== "reset" &&
      hasEffects(
        effectsByKeywords(
          text.slice(start, end),
          /\breturns\s+trigger\b/i.test(text.slice(start, end)),
        ),
      )
    );
  return {
    connection: !isSelfContained,
    isPlainRead: isSelfContained && intent === "read" && !callsUnknown && !hasEffects(effects),
    effects,
    names: namesOf(plan, inline?.name),
    runsCode: callsUnknown || isUnparsed || queryType === "procedure",
    runsStrings: HAS_CODE.test(text),
    isControl: intent === "transaction",
    commands: commandsOf(plan),
    readsSequence: SEQUENCE.test(text),
    mayFreeResources: MAY_FREE.test(text),
    changesSchema,
    definesState,
    cancels: CANCELS.test(text),
    lockHint: lockHintOf(plan),
  };
}

const CREATES_INLINE =
  /^create (?:or replace )?function pg_temp\.(\w+)\((?:out [^(),]+(?:, |(?=\))))*\)/i;

/**
 * Recognises a script that creates a temporary function without DDL, calls it and drops it, as Sequelize's
 * `findOrCreate()` does. Only its `code` can leave state.
 */
function inlineFunctionOf({ text, effects }: Plan): { name: string; code: string } | undefined {
  if (effects?.length !== 3 || effects[1]?.verb !== "select") return undefined;
  const [create = "", call = "", drop = ""] = effects.map(({ start, end }) =>
    text.slice(start, end).toLowerCase()
  );
  const [head, name = ""] = CREATES_INLINE.exec(create) ?? [];
  const signature = `pg_temp.${name}()`;
  if (!head || drop.replace("if exists ", "") !== `drop function ${signature}`) return undefined;
  const code = `${create.slice(head.length)};${call.replace(signature, "")}`;
  return changesOfCode(code).length === 0 ? { name, code } : undefined;
}

/** A session that has used more names counts as having state (our choice). */
const MAX_UNCHECKED = 10_000;

/** The accumulated effects of the statements on one connection. */
export class SessionStateTracker implements HiddenEffects {
  sets = false;
  holds = false;
  locks = false;
  /** Whether a transaction was open after the last response. It keeps its value when the connection is lost. */
  isInTransaction = false;
  /** The objects used on the connection that the catalog has not been asked about. */
  readonly unchecked: Set<string> = new Set();
  /** Whether `unchecked` may include a function of the application. */
  hasUncheckedCalls = false;
  hadState = false;
  /** Whether code has run that holdfast does not parse. */
  needsReset = false;
  /** Whether a statement may have freed a resource, so that `holds` is worth checking on the server. */
  mayHaveFreedResources = false;
  /**
   * Whether this client may have advanced a sequence. If not, any `currval()` in the session belongs to another client.
   */
  hasSequences = false;
  /**
   * Whether, since its checkout, the client has defined a function, view or trigger that may leave session state. The
   * object may be dropped before the catalog is asked, so later statements are assumed to leave state.
   */
  hasDefinedState = false;
  /** Counts the statements that may have acquired a resource. */
  #acquisitions = 0;

  get isPresent(): boolean {
    return this.sets || this.holds;
  }

  /** Whether the client depends on its connection. The values of `currval()` and `lastval()` do not count here. */
  get isNeeded(): boolean {
    return this.sets || this.holds || this.isInTransaction;
  }

  /** Records the known effects of a statement, before it runs. */
  note({ effects, mayFreeResources, changesSchema, definesState, isControl }: SessionNeeds): void {
    this.sets ||= this.hasDefinedState && !changesSchema && !isControl;
    // A rollback undoes a LISTEN.
    this.#add(effects, mayFreeResources || effects.locks && this.isInTransaction);
    this.hasDefinedState ||= definesState;
  }

  /** Records a statement that has run on the connection. */
  noteRun({ names, isPlainRead, isControl, readsSequence, runsCode, effects }: SessionNeeds): void {
    this.locks ||= effects.locks && this.holds;
    this.hasSequences ||= !isPlainRead && !isControl && !readsSequence;
    this.needsReset ||= runsCode;
    this.hasUncheckedCalls ||= runsCode && names.length > 0;
    if (this.unchecked.size + names.length > MAX_UNCHECKED) this.sets = this.hadState = true;
    else for (const name of names) this.unchecked.add(name);
  }

  /** Records what the catalog says of the unchecked names. */
  noteChecked(effects: HiddenEffects): void {
    this.unchecked.clear();
    this.hasUncheckedCalls = false;
    this.locks ||= effects.locks;
    this.#add(effects, true);
  }

  /** Called when the connection is given up. Known effects remain, because their statement may be retried on another one. */
  forgetSession(): void {
    this.unchecked.clear();
    this.hasUncheckedCalls = this.hasSequences = this.needsReset = false;
    this.hadState = this.isPresent;
  }

  /** Queries whether the server session still holds resources, such as advisory locks. Never rejects. */
  async checkResources(ask: (text: string) => Promise<Answer<RawRow>>): Promise<void> {
    const acquisitions = this.#acquisitions;
    this.mayHaveFreedResources = false;
    const row = (await ask(STILL_HOLDS).catch(() => undefined))?.rows[0];
    if (row === undefined || this.#acquisitions !== acquisitions) return;
    this.locks = row[0] === "t";
    this.holds = row.includes("t");
  }

  #add({ sets, holds }: HiddenEffects, mayFree: boolean): void {
    if (holds) this.#acquisitions++;
    this.sets ||= sets;
    this.holds ||= holds;
    this.hadState ||= this.sets || this.holds;
    this.mayHaveFreedResources ||= this.holds && mayFree;
  }
}
