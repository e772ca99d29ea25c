/**
 * Finds out from another session which backend processes are running a statement.
 *
 * @module
 */

import { firstRow, jsonArray, type RunQuery, unlessRefused } from "./internal-query.ts";
import type { Backend } from "../../../../src/ports/connector.ts";

/** One process of one server. */
export interface BackendProcess {
  readonly processId: number;
  /** The server's start time. It distinguishes servers behind one address, whose process IDs may coincide. */
  readonly server: string;
}

/** Identifies a server by its start time, on the assumption that no two servers start in the same microsecond. */
export const SERVER = "extract(epoch from pg_postmaster_start_time())::text";

/**
 * Returns the processes in `$1` that have exited, are idle, or wait for their client during a statement. A process
 * whose state the role may not see counts as busy. `pg_stat_get_activity` is called per process ID, because the view
 * `pg_stat_activity` would build a row for every process on the server, at 9 µs each.
 *
 * A function, because a bundler keeps a template at the top level even where only `SERVER` is used.
 */
function idleQuery(): string {
  return `select json_agg(asked)::text as idle
  from unnest($1::text::int[]) as asked
  where ${SERVER} = $2::text and not exists (
    select from pg_stat_get_activity(asked)
    where state is null
      or state not in ('active', 'idle', 'idle in transaction', 'idle in transaction (aborted)')
      or state = 'active' and coalesce(wait_event, '') not in ('ClientRead', 'ClientWrite'))`;
}

/** The backend process of a direct connection (one without a pooler). */
export class PgBackend implements Backend {
  readonly #runQuery: RunQuery;
  readonly #process: BackendProcess;
  readonly #received: () => number;

  constructor(runQuery: RunQuery, process: BackendProcess, received: () => number) {
    this.#runQuery = runQuery;
    this.#process = process;
    this.#received = received;
  }

  get server(): string {
    return this.#process.server;
  }

  get received(): number {
    return this.#received();
  }

  async idleAmong(others: readonly Backend[]): Promise<readonly Backend[]> {
    const { server } = this.#process;
    const own = others.filter((one): one is PgBackend =>
      one instanceof PgBackend && one.#process.server === server
    );
    if (own.length === 0) return [];
    const ids = own.map((one) => one.#process.processId);
    const answer = await unlessRefused(
      this.#runQuery(idleQuery(), true, [`{${ids.join()}}`, server]),
    );
    const found = jsonArray(answer && firstRow(answer)[0]);
    return own.filter((one) => found.includes(one.#process.processId));
  }
}
