import assert from "node:assert/strict";
import { createHoldfast } from "holdfast";
import { neon } from "holdfast/neon";
import { setting } from "./database.ts";

await using db = createHoldfast({
  endpoints: [{ id: "a", connector: neon(JSON.parse(setting("NEON"))) }],
});
// Only a transaction loads Neon's driver.
const { rows } = await db.transaction((tx) => tx.query("select $1::int as n", [7]));
assert.deepEqual(rows, [{ n: 7 }]);
await db.query("create table if not exists late (id int unique deferrable initially deferred)");
await assert.rejects(db.reserve((one) => one.query("insert into late values ($1), ($1)", [1])), {
  sqlState: "23505",
});
