/** An invocation with the bare driver: it reads from a random replica, and writes to the configured primary. */

import process from "node:process";
import pg from "pg";
import { callOnce, type Invocation } from "./invocation.ts";

/** By default `pg` would wait for a frozen server without end. */
const TIMEOUT_MS = 5_000;

const invocation: Invocation = JSON.parse(process.argv[2] ?? "");
const { urls, primaryUrl, key } = invocation;
const choices = key === undefined ? urls.filter((url) => url !== primaryUrl) : [primaryUrl];
const pool = new pg.Pool({
  connectionString: choices[Math.floor(Math.random() * choices.length)],
  connectionTimeoutMillis: TIMEOUT_MS,
  query_timeout: TIMEOUT_MS,
});
console.log(JSON.stringify(await callOnce(invocation, (text, params) => pool.query(text, params))));
process.exit(0);
