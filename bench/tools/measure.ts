/**
 * Figure (m): what tools that take a `pg.Pool` get from `holdfast/pg`, beside the real one.
 *
 * @module
 */

import { eq } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { integer, pgTable } from "drizzle-orm/pg-core";
import { Kysely, PostgresDialect } from "kysely";
import pg from "pg";
import { postgres } from "../../adapters/postgres/mod.ts";
import { Pool } from "../../adapters/pg/mod.ts";
import { createHoldfast } from "../../mod.ts";
import { startCluster } from "../../test/cluster/mod.ts";
import { type AccountRow, fillAccounts } from "../accounts.ts";
import { type Callers, callersOf } from "../contestants/callers.ts";
import { type Figure, figureBeside, figureOf } from "../figure.ts";
import { gather, interleave } from "../rounds.ts";
import { CONNECTIONS } from "../throughput/load.ts";
import { asked, rate, together } from "../work.ts";

/** How many ask at once. */
export const TOOLS_CALLERS = 32;

/** How much is measured. */
export interface ToolsEffort {
  readonly rounds: number;
  /** In each round everybody has so many turns. */
  readonly turns: number;
  readonly turnMs: number;
}

/** One tool's figures. */
export interface ToolResult {
  readonly name: string;
  /** Answers a second over each pool. */
  readonly holdfast: Figure;
  readonly pg: Figure;
  /** The first over the second, in the same round. */
  readonly ratio: Figure;
}

/** Not counted: connections are opened, statements prepared, code compiled. */
const WARM_UP_TURNS = 6;

const accounts = pgTable("accounts", {
  aid: integer("aid").primaryKey(),
  abalance: integer("abalance").notNull(),
});

/** By the tool's name, its callers over a pool. */
const TOOLS: ReadonlyMap<string, (pool: pg.Pool) => Callers> = new Map([
  ["Kysely", (pool) => {
    const db = new Kysely<{ accounts: { aid: number; abalance: number } }>({
      dialect: new PostgresDialect({ pool }),
    });
    return callersOf(
      (aid) => db.selectFrom("accounts").select("abalance").where("aid", "=", aid).execute(),
      balanceIn,
    );
  }],
  ["Drizzle", (pool) => {
    const db = drizzle(pool);
    return callersOf(
      (aid) =>
        db.select({ abalance: accounts.abalance }).from(accounts).where(eq(accounts.aid, aid)),
      balanceIn,
    );
  }],
]);

function balanceIn(rows: readonly AccountRow[]): number | undefined {
  return rows[0]?.abalance;
}

/** Measures each tool over both pools, in turns. */
export async function measureTools(
  { rounds, turns, turnMs }: ToolsEffort,
): Promise<readonly ToolResult[]> {
  await using cluster = await startCluster({ replicas: 0 });
  await fillAccounts(cluster.primary);
  const url = cluster.primary.url();
  await using db = createHoldfast({
    endpoints: [{ id: "only", role: "primary", connector: postgres(url) }],
    pool: { max: CONNECTIONS },
  });
  const pools = {
    holdfast: new Pool(db, { max: CONNECTIONS }),
    pg: new pg.Pool({ connectionString: url, max: CONNECTIONS }),
  };
  try {
    const results: ToolResult[] = [];
    for (const [name, callers] of TOOLS) {
      const contestants = Object.entries(pools).map(([pool, over]) =>
        asked({ name: pool, callers: callers(over) }, TOOLS_CALLERS, turnMs)
      );
      await interleave(contestants, WARM_UP_TURNS);
      const tally = gather(await interleave(contestants, rounds * turns), turns, together);
      results.push({
        name,
        holdfast: figureOf(tally, "holdfast", rate),
        pg: figureOf(tally, "pg", rate),
        ratio: figureBeside(
          tally,
          "holdfast",
          ["pg"],
          (own, [other]) => other === undefined ? Number.NaN : rate(own) / rate(other),
        ),
      });
    }
    return results;
  } finally {
    await Promise.all([pools.holdfast.end(), pools.pg.end()]);
  }
}
