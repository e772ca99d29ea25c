/**
 * The two HTTP applications that are compared: `holdfast/hono`, and a minimal Hono route over postgres.js.
 *
 * @module
 */

import { Hono } from "hono";
import type { Sql } from "postgres-4";
import { holdfastApp } from "../../adapters/apps/http/mod.ts";
import type { Holdfast } from "../../mod.ts";

/** One token per scope. Each token is its own name, which is acceptable only because the servers listen on loopback. */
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

/** holdfast's HTTP API, with a rate limit that the benchmark cannot reach. */
export function edgeApp(db: Holdfast): Pick<Hono, "fetch"> {
  return holdfastApp(db, { tokens: TOKENS, limits: { maxPerSecond: 1_000_000 } });
}

/** The baseline: a route without authentication or limits, over one server. */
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
