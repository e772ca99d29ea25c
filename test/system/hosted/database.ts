/** What a run asks the database before its checks, and what it removes after them. */

import { setTimeout as sleep } from "node:timers/promises";
import type { Row } from "../../../src/model/result.ts";
import type { Connection, Connector } from "../../../src/ports/connector.ts";

/** When an abandoned statement ends by itself, for services that ignore a cancel request. */
export const SLEEP_SECONDS = 30;
/** A DROP may have to wait for such a statement's lock. */
const TIMEOUT_MS = (SLEEP_SECONDS + 15) * 1_000;
const MAX_REMOVAL_ATTEMPTS = 3;
const REMOVAL_PAUSE_MS = 1_000;

export interface Facts {
  readonly version: string;
  /** Whether the role can find and end its own sessions. */
  readonly mayTerminate: boolean;
  /** Whether a connection certainly keeps its session between transactions. */
  readonly keepsSession: boolean;
  /** A publication can include new tables, and a subscriber that lacks one of them stops replicating. */
  readonly hasPublications: boolean;
}

type Query = (text: string, params?: readonly unknown[]) => Promise<readonly Row[]>;

async function connected<T>(
  connector: Connector,
  work: (query: Query, connection: Connection) => Promise<T>,
): Promise<T> {
  const connection = await connector.connect({ timeoutMs: TIMEOUT_MS });
  const timer = setTimeout(() => connection.destroy(), TIMEOUT_MS);
  const query: Query = async (text, params = []) =>
    (await connection.run(text, params, { prepare: false })).rows;
  try {
    return await work(query, connection);
  } finally {
    await connection.close();
    clearTimeout(timer);
  }
}

const POSTGRES_FACTS =
  `select current_setting('server_version') as version, pg_backend_pid() as pid,
  exists (select from pg_publication) as publishes,
  current_setting('track_activities')::bool and pg_has_role(session_user, 'usage')
    and has_table_privilege('pg_stat_activity', 'select')
    and exists (select from pg_proc
      where proname = 'pg_terminate_backend' and has_function_privilege(oid, 'execute')) as terminates`;

export function readFacts(connector: Connector): Promise<Facts> {
  return connected(connector, async (query, connection) => {
    const isMysql = connector.dialect === "mysql";
    const [row = {}] = await query(isMysql ? "select version() as version" : POSTGRES_FACTS);
    const number = /^[\d.]+/.exec(String(row["version"]))?.[0] ?? "of an unknown version";
    return {
      version: `${isMysql ? "MySQL" : "PostgreSQL"} ${number}`,
      mayTerminate: row["terminates"] === true,
      // A pooler makes up the process ID that it announces at the login.
      keepsSession: connection.processId !== undefined && connection.processId === row["pid"],
      hasPublications: row["publishes"] === true,
    };
  });
}

/** Drops the tables and functions whose names begin with the run's random prefix. */
export async function removeObjects(connector: Connector, prefix: string): Promise<void> {
  const listDrops = connector.dialect === "mysql" ? mysqlDrops : postgresDrops;
  for (let attempt = 1;; attempt++) {
    try {
      return await connected(connector, async (query) => {
        for (const drop of await listDrops(query, prefix)) await query(drop);
        const left = await listDrops(query, prefix);
        if (left.length > 0) throw new Error(`These had no effect: ${left.join("; ")}`);
      });
    } catch (error) {
      if (attempt === MAX_REMOVAL_ATTEMPTS) throw error;
      await sleep(REMOVAL_PAUSE_MS);
    }
  }
}

async function mysqlDrops(query: Query, prefix: string): Promise<string[]> {
  const names = (await query("show tables")).map((row) => String(Object.values(row)[0]));
  return names.filter((name) => name.startsWith(prefix) && /^\w+$/.test(name)).map((name) =>
    `drop table if exists ${name}`
  );
}

/** Tables come first, because their triggers depend on the functions. */
async function postgresDrops(query: Query, prefix: string): Promise<string[]> {
  const rows = await query(
    `select 1 as step, 'drop table if exists ' || oid::regclass::text as text
      from pg_class where relkind = 'r' and starts_with(relname, $1)
    union all select 2, 'drop function if exists ' || oid::regprocedure::text
      from pg_proc where starts_with(proname, $1)
    order by step`,
    [prefix],
  );
  return rows.map(({ text }) => String(text));
}
