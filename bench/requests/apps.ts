/**
 * A database behind HTTP, two ways: `holdfast/hono`, and a bare route of Hono that hands the statement to postgres.js.
 *
 * @module
 */

import { Hono } from "hono";
import type { Sql } from "postgres-4";
import { holdfastApp } from "../../adapters/http/mod.ts";
import type { Holdfast } from "../../mod.ts";

/** Who asks: by what they may do. The hashes are of the names, which will do where nobody listens but this machine. */
export const TOKENS = [
  {
    name: "write",
    hash: "sha256:10fd874b68dad080ed706762c8e163dabb20514bddae38fb159c56f714a3b143",
    scopes: ["write"],
  },
  {
    name: "read",
    hash: "sha256:3316348dbadfb7b11c7c2ea235949419e23f9fa898ad2c198f999617912a9925",
    scopes: ["read"],
  },
] as const;

/** With limits that a load of one caller does not meet. */
export function edgeApp(db: Holdfast): Pick<Hono, "fetch"> {
  return holdfastApp(db, { tokens: TOKENS, limits: { maxPerSecond: 1_000_000 } });
}

/** What somebody writes in five minutes: no tokens, no limits, one server. */
export function bareApp(open: () => Sql, done: (sql: Sql) => void): Pick<Hono, "fetch"> {
  const app = new Hono();
  app.post("/query", async (c) => {
    const { statement, params } = await c.req.json<{ statement: string; params: number[] }>();
    const sql = open();
    const rows = await sql.unsafe(statement, params, { prepare: true });
    done(sql);
    return c.json({ rows });
  });
  return app;
}
