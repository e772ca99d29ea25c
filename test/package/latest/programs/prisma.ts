import assert from "node:assert/strict";
import { PrismaPg } from "@prisma/adapter-pg";
import { Pool } from "holdfast/pg";
import { open } from "./database.ts";

await using db = open();
const pool = new Pool(db);
const adapter = await new PrismaPg(pool).connect();
// With a second copy of pg the adapter would take the pool for options, and connect to whatever they default to.
assert.equal(adapter.underlyingDriver(), pool);

const statement = (sql: string) => ({ sql, args: [], argTypes: [] });
const tx = await adapter.startTransaction();
assert.equal(await tx.executeRaw(statement("insert into notes (text) values ('Prisma')")), 1);
await tx.executeRaw(statement("commit"));
await tx.commit();
const { rows } = await adapter.queryRaw(statement("select text from notes where text = 'Prisma'"));
assert.deepEqual(rows, [["Prisma"]]);
