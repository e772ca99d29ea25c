/**
 * Tracks the session state that a client's statements may have left on its connection. While any state remains, the
 * client keeps the connection even after its release, as a real `pg` client does.
 *
 * @module
 */

import type { Answer, RawRow } from "../../../src/model/result.ts";
import type { HiddenEffects } from "./catalog.ts";
import type { SessionNeeds } from "./needs.ts";

/** Queries whether the session has a lock or a channel, and whether it holds any other resource. */
const STILL_HOLDS = `select
  exists (select from pg_locks where locktype = 'advisory' and pid = pg_backend_pid())
  or exists (select from pg_listening_channels()),
  exists (select from pg_depend
    where refclassid = 'pg_namespace'::regclass and refobjid = pg_my_temp_schema())
  or exists (select from pg_cursors where is_holdable)
  or exists (select from pg_prepared_statements where from_sql)`;

/** A session that has used more names counts as having state (our choice). */
const MAX_UNCHECKED = 10_000;

/** The accumulated effects of the statements on one connection. */
export class SessionStateTracker implements HiddenEffects {
  sets = false;
  holds = false;
  locks = false;
  /** Whether a transaction was open after the last response. It keeps its value when the connection is lost. */
  isInTransaction = false;
  /** The names in its statements that the catalog has not been asked about. */
  readonly unchecked: Set<string> = new Set();
  /** Whether a function of the application may be among them. */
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
   * Whether the client has defined a function, view or trigger that may leave session state since its checkout. That may
   * be gone when the catalog is asked, so later statements are assumed to leave state.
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
    this.#add(effects, mayFreeResources);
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

  /** The known effects remain: their statement may be running again on another connection. */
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
