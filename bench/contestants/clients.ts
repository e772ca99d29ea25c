/**
 * The primary-key lookup through holdfast and through other popular drivers, behind one interface.
 *
 * @module
 */

import pg from "pg";
import postgresJs from "postgres-4";
import { postgres } from "../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../mod.ts";
import { type AccountRow, SLOW_TEXT, TEXT } from "../accounts.ts";

/** A driver with an open pool. */
export interface LookupClient {
  readonly name: string;
  /** A description of the configuration, for the report. */
  readonly consistsOf: string;
  /** Looks up an account's balance. */
  balanceOf(aid: number): Promise<number | undefined>;
  /** Looks up an account's balance through the slow view. */
  slowBalanceOf(aid: number): Promise<number | undefined>;
  close(): Promise<void>;
}

type Lookups = Pick<LookupClient, "balanceOf" | "slowBalanceOf">;

function lookups<A>(
  query: (aid: number) => PromiseLike<A>,
  querySlow: (aid: number) => PromiseLike<A>,
  balanceIn: (result: A) => number | undefined,
): Lookups {
  return {
    balanceOf: async (aid) => balanceIn(await query(aid)),
    slowBalanceOf: async (aid) => balanceIn(await querySlow(aid)),
  };
}

type Tag = (
  strings: TemplateStringsArray,
  aid: number,
) => PromiseLike<readonly Partial<AccountRow>[]>;

function lookupsByTag(sql: Tag): Lookups {
  return lookups(
    (aid) => sql`select abalance from accounts where aid = ${aid}`,
    (aid) => sql`select abalance from slow_accounts where aid = ${aid}`,
    (rows) => rows[0]?.abalance,
  );
}

/** holdfast over one endpoint. */
export function holdfast(url: string, connections: number): LookupClient {
  const db = createHoldfast({
    endpoints: [{ id: "only", role: "primary", connector: postgres(url) }],
    pool: { max: connections },
  });
  return {
    name: "holdfast",
    consistsOf: `createHoldfast over one endpoint, pool.max ${connections}`,
    ...lookups(
      (aid) => db.query<AccountRow>(TEXT, [aid]),
      (aid) => db.query<AccountRow>(SLOW_TEXT, [aid]),
      ({ rows }) => rows[0]?.abalance,
    ),
    close: () => db.close(),
  };
}

/** postgres.js with its defaults, which include pipelining. */
export function postgresJsDefault(url: string, connections: number): LookupClient {
  const sql = postgresJs(url, { max: connections });
  return {
    name: "postgres.js",
    consistsOf: `postgres(url, { max: ${connections} })`,
    ...lookupsByTag(sql),
    close: () => sql.end({ timeout: 5 }),
  };
}

/** postgres.js with one query at a time on each connection. */
export function postgresJsUnpipelined(url: string, connections: number): LookupClient {
  const sql = postgresJs(url, { max: connections, max_pipeline: 1 });
  return {
    name: "postgres.js max_pipeline 1",
    consistsOf: `postgres(url, { max: ${connections}, max_pipeline: 1 })`,
    ...lookupsByTag(sql),
    close: () => sql.end({ timeout: 5 }),
  };
}

/** The bench is type-checked with Node's globals only. */
declare const Bun: {
  readonly SQL: new (options: { url: string; max: number }) => Tag & { close(): Promise<void> };
};

/** Bun's built-in client with its defaults: prepared statements and pipelining. Runs only on Bun. */
export function bunSql(url: string, connections: number): LookupClient {
  const sql = new Bun.SQL({ url, max: connections });
  return {
    name: "Bun.sql",
    consistsOf: `new Bun.SQL({ url, max: ${connections} })`,
    ...lookupsByTag(sql),
    close: () => sql.close(),
  };
}

/** pg's pool with a named, and so prepared, statement. */
export function pgNamed(url: string, connections: number): LookupClient {
  const pool = new pg.Pool({ connectionString: url, max: connections });
  // Without a listener a connection that dies while idle ends the process.
  pool.on("error", () => {});
  return {
    name: "pg named",
    consistsOf: `new pg.Pool({ max: ${connections} }), named statement`,
    ...lookups(
      (aid) => pool.query<AccountRow>({ name: "by-key", text: TEXT, values: [aid] }),
      (aid) => pool.query<AccountRow>({ name: "slow", text: SLOW_TEXT, values: [aid] }),
      ({ rows }) => rows[0]?.abalance,
    ),
    close: () => pool.end(),
  };
}
