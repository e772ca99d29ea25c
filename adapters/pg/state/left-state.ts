/**
 * What a client's statements may have left on its connection. While there is any, the client keeps that connection, also
 * in the pool, as a client of `pg` does.
 *
 * @module
 */

import type { Needs } from "./needs.ts";

/** Whether the session holds anything that `Leaves.holds` stands for. */
export const STILL_HOLDS: string = `select
  exists (select from pg_locks where locktype = 'advisory' and pid = pg_backend_pid())
  or exists (select from pg_listening_channels())
  or exists (select from pg_depend
    where refclassid = 'pg_namespace'::regclass and refobjid = pg_my_temp_schema())
  or exists (select from pg_cursors where is_holdable)
  or exists (select from pg_prepared_statements where from_sql)`;

/** Of one connection. */
export class LeftState {
  sets = false;
  holds = false;
  /** The server is worth asking whether `holds` is still true. */
  mayHaveLetGo = false;
  /** A statement of the client may have advanced a sequence. Until then, all values that the session remembers are others'. */
  hasSequences = false;
  /** Counts the statements that may have taken something: an answer of before the last one says nothing. */
  takes = 0;
  /** The client has made a function, view or trigger that the catalog's answer cannot know yet. */
  #hasDefinedState = false;

  get isThere(): boolean {
    return this.sets || this.holds;
  }

  /** Before a statement. `isControl`: it only begins or ends a transaction. */
  note(
    { leaves, mayLetGo, isPlainRead, changesSchema, definesState }: Needs,
    isControl: boolean,
  ): void {
    if (leaves.holds) this.takes++;
    this.holds ||= leaves.holds;
    this.sets ||= leaves.sets || this.#hasDefinedState && !changesSchema && !isControl;
    this.mayHaveLetGo ||= this.holds && mayLetGo;
    this.hasSequences ||= !isPlainRead && !isControl;
    this.#hasDefinedState ||= definesState;
  }
}
