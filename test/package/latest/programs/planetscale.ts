import assert from "node:assert/strict";
import { cast, connect } from "@planetscale/database";
import { createHoldfast } from "holdfast";
import { Client, DatabaseError } from "holdfast/compat/planetscale";
import { planetscale } from "holdfast/planetscale";
import { setting } from "./database.ts";

const url = setting("PLANETSCALE_URL");
const text = "select 1 as i, 9223372036854775807 as big, 1.50 as d, 'ü?' as s, x'00ff' as b";
const { rows } = await connect({ url }).execute(text);
for (const connector of [planetscale(url), planetscale({ url, cast })]) {
  await using db = createHoldfast({ endpoints: [{ id: "a", connector }] });
  assert.deepEqual((await db.query(text)).rows, rows);
}

const client = new Client({ url });
assert.deepEqual((await client.execute(text)).rows, rows);
assert.deepEqual((await client.transaction((tx) => tx.execute(text))).rows, rows);
await assert.rejects(client.execute("selec"), DatabaseError);
