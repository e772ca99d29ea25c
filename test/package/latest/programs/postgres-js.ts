import assert from "node:assert/strict";
import { createHoldfast } from "holdfast";
import { postgresJs } from "holdfast/postgres-js";
import { setting } from "./database.ts";

await using db = createHoldfast({
  endpoints: [{ id: "a", connector: postgresJs(setting("PRIMARY_URL")) }],
});
const { rows } = await db.transaction((tx) => tx.query("select $1::int as n", [7]));
assert.deepEqual(rows, [{ n: 7 }]);
await assert.rejects(db.query("select 1 / 0"), { sqlState: "22012" });
// This write fails only at its commit.
await db.query("create table if not exists late (id int unique deferrable initially deferred)");
await assert.rejects(db.query("insert into late values ($1), ($1)", [1]), { sqlState: "23505" });
