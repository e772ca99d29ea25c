import assert from "node:assert/strict";
import process from "node:process";
import { attachDatabasePool } from "@vercel/functions";
import { Pool } from "holdfast/pg";
import { open } from "./database.ts";

// What the platform provides: two variables that are only looked at, and the request's waitUntil.
Object.assign(process.env, { VERCEL_URL: "local.invalid", VERCEL_REGION: "dev1" });
const awaited: Promise<unknown>[] = [];
const context = { waitUntil: (promise: Promise<unknown>) => awaited.push(promise) };
Reflect.set(globalThis, Symbol.for("@vercel/request-context"), { get: () => context });

await using db = open();
const pool = new Pool(db, { idleTimeoutMillis: 200 });
attachDatabasePool(db);
attachDatabasePool(pool);
for (const query of [(text: string) => db.query(text), (text: string) => pool.query(text)]) {
  await query("select count(*) from notes");
  assert.notEqual(awaited.length, 0, "The instance is not kept until its connections are closed");
  while (awaited.length > 0) await Promise.all(awaited.splice(0));
}
