/**
 * The clients whose round trips are counted, behind one interface. Each has its defaults, but for the pool's size.
 *
 * @module
 */

import pg from "pg";
import postgres3 from "postgres";
import postgres4 from "postgres-4";
import { connect } from "../../adapters/connectors/postgres/mod.ts";
import dropIn from "../../adapters/integrations/compat/postgres/mod.ts";
import { Pool } from "../../adapters/integrations/pg/mod.ts";

/** Runs a statement that has one parameter. */
export type Tag = (text: TemplateStringsArray, value: number) => PromiseLike<unknown>;

/** A client with a pool. */
export interface CountedClient {
  readonly sql: Tag;
  /** Runs the statements, which start together, in a transaction. */
  transaction(statements: (sql: Tag) => PromiseLike<unknown>[]): PromiseLike<unknown>;
  end(): Promise<unknown>;
}

type Open = (url: string, max: number) => CountedClient;

export type ClientName =
  | "pg"
  | "holdfast/pg"
  | "postgres.js 3"
  | "postgres.js 4"
  | "compat/postgres"
  | "connect()";

export const CLIENTS: Readonly<Record<ClientName, Open>> = {
  pg: likePg(pg.Pool),
  "holdfast/pg": likePg(Pool as unknown as typeof pg.Pool),
  "postgres.js 3": likePostgresJs(postgres3),
  "postgres.js 4": likePostgresJs(postgres4 as unknown as typeof postgres3),
  "compat/postgres": likePostgresJs(dropIn as unknown as typeof postgres3),
  "connect()": (url, max) => {
    const db = connect(url, { pool: { max } });
    return {
      sql: (text, value) => db.sql(text, value),
      transaction: (statements) =>
        db.transaction((tx) => Promise.all(statements((text, value) => tx.sql(text, value)))),
      end: () => db.close(),
    };
  },
};

function likePg(PoolClass: typeof pg.Pool): Open {
  const tagOf = (target: pg.Pool | pg.PoolClient): Tag => (text, value) =>
    target.query(text.join("$1"), [value]);
  return (connectionString, max) => {
    const pool = new PoolClass({ connectionString, max });
    return {
      sql: tagOf(pool),
      transaction: async (statements) => {
        const client = await pool.connect();
        try {
          await client.query("begin");
          // `pg` runs a client's statements in turn, and has deprecated its queue for them.
          let last: Promise<unknown> = Promise.resolve();
          const sql = tagOf(client);
          await Promise.all(statements((text, value) => last = last.then(() => sql(text, value))));
          await client.query("commit");
        } finally {
          client.release();
        }
      },
      end: () => pool.end(),
    };
  };
}

function likePostgresJs(postgres: typeof postgres3): Open {
  return (url, max) => {
    const sql = postgres(url, { max });
    return {
      sql,
      transaction: (statements) => sql.begin((tx) => statements(tx)),
      end: () => sql.end(),
    };
  };
}
