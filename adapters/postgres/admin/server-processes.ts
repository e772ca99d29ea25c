/**
 * Which of the server's processes work for their clients, as another session sees it.
 *
 * @module
 */

import type { Backend } from "../../../src/model/backend.ts";
import { type Ask, firstRow, unlessRefused } from "./ask.ts";

/** One process of one server. */
export interface ProcessOf {
  readonly processId: number;
  /** When the server started, in its own words: behind one address there may be several, with the same numbers. */
  readonly server: string;
}

/** Identifies a server: no two were started in the same microsecond. */
export const SERVER = "extract(epoch from pg_postmaster_start_time())::text";

/**
 * The processes of `$1` that are gone, idle, or wait for their client in the middle of a statement. Whoever may not see
 * another role's sessions is told no state: such a process counts as working. The function is asked for one process at a
 * time; the view over it would put together all of them, at 9 µs each.
 */
const IDLE = `select coalesce(string_agg(asked::text, ','), '') as idle
  from unnest($1::text::int[]) as asked
  where ${SERVER} = $2::text and not exists (
    select from pg_stat_get_activity(asked) as seen
    where seen.state is null
      or seen.state not in ('active', 'idle', 'idle in transaction', 'idle in transaction (aborted)')
      or seen.state = 'active' and coalesce(seen.wait_event, '') not in ('ClientRead', 'ClientWrite'))`;

/** The one behind a connection that has a session of its own. */
export class PgBackend implements Backend {
  readonly #ask: Ask;
  readonly #process: ProcessOf;
  readonly #received: () => number;

  constructor(ask: Ask, process: ProcessOf, received: () => number) {
    this.#ask = ask;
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
    const answer = await unlessRefused(this.#ask(IDLE, true, [`{${ids.join()}}`, server]));
    if (answer === undefined) return [];
    const found = new Set(String(firstRow(answer)[0]).split(",").map(Number));
    return own.filter((one) => found.has(one.#process.processId));
  }
}
