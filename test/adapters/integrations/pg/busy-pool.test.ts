/** A session's timeout and signal under the ORMs, while every connection or every client is in use. */

import { drizzle } from "drizzle-orm/node-postgres";
import knex from "knex";
import { Kysely, PostgresDialect } from "kysely";
import pg from "pg";
import { Sequelize } from "sequelize";
import { describe, expect, test, vi } from "vitest";
import { Client, Pool } from "../../../../adapters/integrations/pg/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { ground } from "./ground.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

function sequelize(db: Holdfast): Sequelize {
  const dialectModule = { ...pg, Client: Client.bind(null, db) };
  return new Sequelize({ dialect: "postgres", logging: false, dialectModule, pool: { max: 1 } });
}

const work = () => Promise.resolve();
const TRANSACTIONS: Record<string, (pool: Pool) => Promise<unknown>> = {
  Drizzle: (pool) => drizzle({ client: pool }).transaction(work),
  Kysely: (pool) =>
    new Kysely({ dialect: new PostgresDialect({ pool }) }).transaction().execute(work),
  Knex: (pool) =>
    knex({ client: "pg", connectionPool: pool, log: { warn() {} } }).transaction(work),
  async pg(pool) {
    const client = await pool.connect();
    try {
      await client.query("begin");
    } finally {
      await client.query("rollback");
      client.release();
    }
  },
};

describe.skipIf(missing)(`holdfast/pg with a busy pool ${missing ?? ""}`, () => {
  const at = ground("select 1");

  describe.each(Object.entries(TRANSACTIONS))("%s", (_, transaction) => {
    test.each(["connection", "client", "first connection"])(
      "the timeout and the signal end the wait for a %s, and nothing leaks",
      async (busy) => {
        const db = at.holdfast({ pool: { max: 1 }, execution: { timeout: { queryMs: 600_000 } } });
        const errors: unknown[] = [];
        const pool = new Pool(db, { max: 1 }).on("error", (error) => errors.push(error));
        if (busy !== "first connection") await transaction(pool);
        const holder = await (busy === "client" ? pool.connect() : db.reserve());
        const codeOf = (limits: object) =>
          db.withSession(() => transaction(pool), limits).catch((error) =>
            error.code ?? error.cause.code
          );
        expect(await codeOf({ timeoutMs: 50 })).toBe("DEADLINE");
        expect(await codeOf({ signal: AbortSignal.timeout(50) })).toBe("ABORTED");
        await holder.release();
        await transaction(pool);
        await pool.end();
        await vi.waitFor(() => expect(db.stats().endpoints[0]?.pool.inUse).toBe(0));
        expect(errors).toEqual([]);
      },
    );
  });

  test("a checkout that connectionTimeoutMillis ended is not served later", async () => {
    const db = at.holdfast();
    const pool = new Pool(db, { max: 1 });
    const holder = await pool.connect();
    pool.options.connectionTimeoutMillis = 20;
    const query = () => db.withSession(() => pool.query("select 1"), { timeoutMs: 60_000 });
    await expect(query()).rejects.toThrow(/timeout exceeded/);
    const next = query();
    holder.release();
    expect((await next).rowCount).toBe(1);
  });

  test.each(["query", "transaction", "aborted BEGIN"])(
    "under Sequelize a failed %s fails no call that waits",
    async (kind) => {
      const db = at.holdfast();
      const orm = sequelize(db);
      await orm.query("select 1");
      const text = "select pg_sleep(600)";
      const slow = db.withSession(
        () =>
          kind === "query"
            ? orm.query(text)
            : orm.transaction((transaction) => orm.query(text, { transaction })),
        kind === "aborted BEGIN" ? { signal: AbortSignal.abort() } : { timeoutMs: 200 },
      );
      const calls = await Promise.allSettled([slow, orm.query("select 1"), orm.query("select 2")]);
      expect(calls.map(({ status }) => status)).toEqual(["rejected", "fulfilled", "fulfilled"]);
      await orm.close();
    },
  );
});
