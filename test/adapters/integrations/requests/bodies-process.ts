/** Serves each kind of body on Node, Deno or Bun, and prints what a visitor received. */

import process from "node:process";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { bodies, receive } from "./bodies.ts";
import { serveHono } from "./serve-hono.ts";

const db = connect(process.argv.slice(2), { readPreference: "secondary", alerts: false });
await db.discover();
const received = await receive(`http://127.0.0.1:${await serveHono(bodies(db))}`);
process.stdout.write(JSON.stringify(received), () => process.exit());
