/**
 * The superuser beside the application: resets the database, looks at it, holds locks and ends statements.
 *
 * @module
 */

import pg from "pg";
import { until } from "../../../support/cluster/mod.ts";
import { type Fragment, has, type Program } from "../program.ts";
import { ROWS, SCHEMA, TABLES } from "../schema.ts";

/** In milliseconds. A statement that waits for no lock needs far less. */
export const LIMITS = { lock_timeout: 30, statement_timeout: 300, query_timeout: 300 } as const;

/** What the application's sessions hold on the primary. */
export interface Held {
  readonly sessions: number;
  readonly transactions: number;
  readonly waiters: number;
  readonly locks: readonly string[];
  /** An open transaction has a lock on a table or view that makes reads wait. */
  readonly blocksReads: boolean;
}

/** One wait of one server process for a lock. */
export interface Wait {
  readonly pid: number;
  readonly since: string;
  /** It waits for the operator, and not only for the application's own sessions. */
  readonly isObstacle: boolean;
}

const OF_APP = "from pg_stat_get_activity(null) where usesysid = 'app'::regrole";
const HELD = `select count(*)::int as sessions,
    count(*) filter (where state <> 'idle')::int as transactions,
    count(*) filter (where wait_event_type = 'Lock')::int as waiters,
    array(select objid || ' ' || mode from pg_locks where locktype = 'advisory' order by 1) as locks,
    exists (select from pg_locks where locktype = 'relation' and mode = 'AccessExclusiveLock') as "blocksReads"
  ${OF_APP}`;
/** Waits for sessions that run nothing. They would never end, because the program waits too. */
const WAITS = `select pid, waitstart::text as since,
    not pg_blocking_pids(pid) <@ array(select pid ${OF_APP}) as "isObstacle"
  from pg_locks l
  where not granted and waitstart is not null and pid in (select pid ${OF_APP})
    and exists (select from pg_stat_get_activity(null) a
      where a.pid = any(pg_blocking_pids(l.pid)) and state like 'idle%')`;
const CONTENTS = `select ${
  TABLES.map((name) => `array(select t::text from ${name} t order by 1) as "${name}"`).join()
}`;

export class Operator implements AsyncDisposable {
  readonly #primary: pg.Client;
  readonly #locker: pg.Client;
  readonly #replica: pg.Client | undefined;
  readonly #lags: boolean;
  #limit: Program["limit"];
  /** The next reset makes the schema anew. */
  isSchemaChanged = true;

  private constructor(
    primary: pg.Client,
    locker: pg.Client,
    replica: pg.Client | undefined,
    lags: boolean,
  ) {
    this.#lags = lags;
    this.#primary = primary;
    this.#locker = locker;
    this.#replica = replica;
  }

  static async connect(
    primary: string,
    replica: string | undefined,
    lags: boolean,
  ): Promise<Operator> {
    const open = async (url: string): Promise<pg.Client> => {
      const client = new pg.Client(url);
      await client.connect();
      return client;
    };
    return new Operator(
      await open(primary),
      await open(primary),
      replica === undefined ? undefined : await open(replica),
      lags,
    );
  }

  async reset(limit: Program["limit"]): Promise<void> {
    await this.disconnect();
    if (this.isSchemaChanged) await this.#primary.query(SCHEMA);
    this.isSchemaChanged = false;
    for (const name of ["lock_timeout", "statement_timeout"] as const) {
      if ((name === limit) === (name === this.#limit)) continue;
      await this.#primary.query(
        `alter role app set ${name} = ${name === limit ? LIMITS[name] : 0}`,
      );
    }
    this.#limit = limit;
    await this.#primary.query(ROWS);
    await this.#catchUp();
  }

  /** Runs a statement as the owner of the schema. Resolves to the SQLSTATE if it fails. */
  async runOutside(statement: Fragment): Promise<unknown> {
    this.isSchemaChanged ||= has(statement, "ddl");
    const code = await this.#primary.query(`set local role app; ${statement.text}`)
      .then(() => undefined, (error: pg.DatabaseError) => error.code);
    // No client promises that a replica shows the writes of others.
    await this.#catchUp();
    return code;
  }

  /** Ends all sessions of the application. */
  async disconnect(): Promise<void> {
    for (const server of [this.#primary, this.#replica]) {
      if (server === undefined) continue;
      await until(
        async () => await countRows(server, `select pg_terminate_backend(pid) ${OF_APP}`) === 0,
        { what: "the application's sessions to end", everyMs: 1 },
      );
    }
  }

  async held(): Promise<Held> {
    return (await this.#primary.query<Held>({ name: "held", text: HELD })).rows[0] as Held;
  }

  async waits(): Promise<Wait[]> {
    return (await this.#primary.query<Wait>({ name: "waits", text: WAITS })).rows;
  }

  async signal(how: "cancel" | "terminate", { pid }: Wait): Promise<void> {
    await this.#primary.query(`select pg_${how}_backend($1)`, [pid]);
  }

  /** Takes a lock, unless the application has one that conflicts. */
  async lock(text: string): Promise<void> {
    // The NOWAIT of a select holds for rows only.
    const first = "lock table shop.item in row share mode nowait";
    await this.#locker.query(`begin; ${first}; ${text} nowait`).catch(() => this.unlock());
  }

  async unlock(): Promise<void> {
    await this.#locker.query("rollback");
  }

  async contents(): Promise<Record<string, string[]>> {
    return (await this.#primary.query<Record<string, string[]>>(CONTENTS)).rows[0] ?? {};
  }

  /** A replica that lags replays what has been written so far, and nothing more until the next call. */
  async #catchUp(): Promise<void> {
    const replica = this.#replica;
    if (replica === undefined || !this.#lags) return;
    const { rows } = await this.#primary.query("select pg_current_wal_flush_lsn() as lsn");
    const waitFor = (condition: string, ...values: unknown[]): Promise<boolean> =>
      until(async () => await countRows(replica, `select where ${condition}`, values) === 1, {
        what: condition,
        everyMs: 1,
      });
    await countRows(replica, "select pg_wal_replay_resume()");
    await waitFor("pg_last_wal_replay_lsn() >= $1", rows[0].lsn);
    await countRows(replica, "select pg_wal_replay_pause()");
    await waitFor("pg_get_wal_replay_pause_state() = 'paused'");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of [this.#primary, this.#locker, this.#replica]) await client?.end();
  }
}

/** Runs a query again if a replica's replay has cancelled it. */
async function countRows(
  server: pg.Client,
  text: string,
  values: unknown[] = [],
): Promise<unknown> {
  for (;;) {
    try {
      return (await server.query(text, values)).rowCount;
    } catch (error) {
      if ((error as pg.DatabaseError).code !== "40001") throw error;
    }
  }
}
