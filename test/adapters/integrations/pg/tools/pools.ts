/**
 * What each tool is tried over: the `pg.Pool` it was made for, and `holdfast/pg` with a replica 50 ms behind.
 *
 * @module
 */

import process from "node:process";
import pg from "pg";
import { inject } from "vitest";
import { Pool } from "../../../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../../../mod.ts";
import { ask } from "../../../../support/cluster/admin.ts";
import { until } from "../../../../support/cluster/mod.ts";
import { ORDINARY, SUPERUSER } from "../../../../support/cluster/roles.ts";

/** What a tool's test is given. Its end closes the pool and what lies under it. */
export interface ToolDatabase extends AsyncDisposable {
  readonly pool: pg.Pool;
  /**
   * Reads again and again until the replica has answered a statement with this in its text; over `pg.Pool`, which has
   * no replica, once.
   */
  readonly readByReplica: (part: string, read: () => Promise<unknown>) => Promise<void>;
}

const [primary = 0, replica = 0] = inject("toolPorts");
export const isWithoutServers: boolean = primary === 0;
/** What no replica may have been asked for. */
const NO_READ = /^\s*(insert|update|delete|merge|create|alter|drop|listen)\b/i;

/** Each opens a pool on a new database. */
export const POOLS: readonly (readonly [string, () => Promise<ToolDatabase>])[] = [
  ["pg.Pool", onPg],
  ["holdfast/pg", onHoldfast],
];

async function onPg(): Promise<ToolDatabase> {
  const pool = new pg.Pool({ connectionString: urlOf(primary, await makeDatabase()) });
  return {
    pool: pool.on("error", ignore),
    readByReplica: async (_part, read) => {
      await read();
    },
    [Symbol.asyncDispose]: () => endOf(pool),
  };
}

async function onHoldfast(): Promise<ToolDatabase> {
  const database = await makeDatabase();
  const db = createHoldfast({
    endpoints: [
      { id: "a", connector: postgres(urlOf(primary, database)) },
      { id: "b", connector: postgres(urlOf(replica, database)) },
    ],
    readPreference: "secondaryPreferred",
  });
  const pool = new Pool(db);
  return {
    pool: pool.on("error", ignore),
    readByReplica: async (part, read) => {
      const texts = await until(async () => {
        await read();
        const ran = await ranByReplica(database);
        return ran.some((text) => text.includes(part)) && ran;
      }, { what: `the replica to answer ${part}` });
      const wrong = texts.filter((text) => NO_READ.test(text));
      if (wrong.length > 0) throw new Error(`The replica was sent ${wrong.join("; ")}`);
    },
    [Symbol.asyncDispose]: async () => {
      await endOf(pool);
      await db.close();
    },
  };
}

/** Without a listener, a connection that dies while idle would end the process. */
function ignore(): void {}

/** Some tools end the pool that they were given. */
async function endOf(pool: pg.Pool): Promise<void> {
  if (!pool.ending) await pool.end();
}

/** The texts of the statements that the replica ran in a database. */
async function ranByReplica(database: string): Promise<string[]> {
  const rows = await onServer<{ query: string }>(
    replica,
    `select query from pg_stat_statements
       where dbid = (select oid from pg_database where datname = $1)`,
    [database],
  );
  return rows.map(({ query }) => query);
}

let databases = 0;

/** Makes a database and waits until the replica has it too. */
async function makeDatabase(): Promise<string> {
  const name = `tool_${process.pid}_${++databases}`;
  await onServer(primary, `create database ${name} owner ${ORDINARY}`);
  await until(
    async () =>
      (await onServer(replica, "select from pg_database where datname = $1", [name])).length > 0,
    { what: `the replica to have ${name}` },
  );
  return name;
}

function onServer<R extends Record<string, unknown>>(
  port: number,
  text: string,
  params: readonly unknown[] = [],
): Promise<R[]> {
  return ask<R>(
    { port, database: "postgres", user: SUPERUSER, password: undefined },
    text,
    params,
  );
}

function urlOf(port: number, database: string): string {
  return `postgres://${ORDINARY}@127.0.0.1:${port}/${database}`;
}
