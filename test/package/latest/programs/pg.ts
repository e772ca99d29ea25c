import assert from "node:assert/strict";
import { Pool } from "holdfast/pg";
import pg from "pg";
import { open, setting } from "./database.ts";

await using db = open();
const ours = new Pool(db);
const theirs = new pg.Pool({ connectionString: setting("PRIMARY_URL") });
const text = "select $1::int8 as big, to_timestamp(0) as at, '1 day'::interval as span";
assert.deepEqual((await ours.query(text, [7])).rows, (await theirs.query(text, [7])).rows);
await assert.rejects(ours.query("select 1 / 0"), pg.DatabaseError);

const client = await ours.connect();
await client.query("begin");
await client.query("insert into notes (text) values ('undone')");
await client.query("rollback");
client.release();
assert.equal((await theirs.query("select from notes where text = 'undone'")).rowCount, 0);
await Promise.all([ours.end(), theirs.end()]);
