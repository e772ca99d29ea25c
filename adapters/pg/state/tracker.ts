/**
 * Tracks the session state that a client's statements may have left on its connection. While any state remains, the
 * client keeps the connection even after its release, as a real `pg` client does.
 *
 * @module
 */

import type { SessionNeeds } from "./needs.ts";

/** Queries whether the session still holds any of the resources listed at `StateEffects.holds`. */
export const STILL_HOLDS: string = `select
  exists (select from pg_locks where locktype = 'advisory' and pid = pg_backend_pid())
  or exists (select from pg_listening_channels())
  or exists (select from pg_depend
    where refclassid = 'pg_namespace'::regclass and refobjid = pg_my_temp_schema())
  or exists (select from pg_cursors where is_holdable)
  or exists (select from pg_prepared_statements where from_sql)`;

/** The accumulated `StateEffects` of the statements on one connection. */
export class SessionStateTracker {
  sets = false;
  holds = false;
  /** Whether a statement may have freed a resource, so that `holds` is worth checking on the server. */
  mayHaveFreedResources = false;
  /**
   * Whether this client may have advanced a sequence. If not, any `currval()` in the session belongs to another client.
   */
  hasSequences = false;
  /**
   * Counts the statements that may have acquired a resource. The result of `STILL_HOLDS` is ignored if this count
   * changed while that query ran.
   */
  acquisitions = 0;
  /**
   * Whether the client has defined a function, view or trigger that may leave session state. The cached list of such
   * objects may lack the new object, so later statements are assumed to leave state.
   */
  #hasDefinedState = false;

  get isPresent(): boolean {
    return this.sets || this.holds;
  }

  /** Records a statement's effects before it runs. `isControl` is true for transaction control statements. */
  note(
    { effects, mayFreeResources, isPlainRead, changesSchema, definesState }: SessionNeeds,
    isControl: boolean,
  ): void {
    if (effects.holds) this.acquisitions++;
    this.holds ||= effects.holds;
    this.sets ||= effects.sets || this.#hasDefinedState && !changesSchema && !isControl;
    this.mayHaveFreedResources ||= this.holds && mayFreeResources;
    this.hasSequences ||= !isPlainRead && !isControl;
    this.#hasDefinedState ||= definesState;
  }
}
