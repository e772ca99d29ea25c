/** A script that runs a statement over a pool and leaves the holdfast open, unless its plan says otherwise. */

import process from "node:process";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { Pool, type PoolOptions } from "../../../../adapters/integrations/pg/mod.ts";
import { createHoldfast } from "../../../../mod.ts";

/** What the script does. */
export interface ExitPlan {
  readonly options: PoolOptions;
  /** The holdfast's option. */
  readonly allowExitOnIdle?: boolean;
  readonly first?: string;
  readonly closes?: "pool" | "holdfast";
}

const [url = "", plan = ""] = process.argv.slice(2);
const { options, allowExitOnIdle = false, first = "select 1", closes } = JSON.parse(
  plan,
) as ExitPlan;
const db = createHoldfast({
  endpoints: [{ id: "a", connector: postgres(url) }],
  // These connections never close, so the exit does not depend on the holdfast's idle timeout.
  pool: { min: 2, idleTimeoutMs: 0, allowExitOnIdle },
});
// Some connections are idle before there is a pool.
await Promise.all([1, 2, 3].map(() => db.query("select 1")));
const pool = new Pool(db, options).on("remove", () => console.log("removed"));
await pool.query(first);
console.log("answered");
if (closes === "pool") await pool.end();
if (closes === "holdfast") await db.close();
