/**
 * A Worker over `holdfast/neon`, with one client at module scope. It serves only single statements.
 *
 * @module
 */

import { env } from "cloudflare:workers";
import { connect, neon } from "holdfast/neon";
import { type BenchWorker, singleStatements, workerOver } from "../requests.ts";

const url = String(env["DATABASE_URL"]);
const db = connect(neon({ url, sqlUrl: `https://${new URL(url).host}/sql` }));

const worker: BenchWorker = workerOver(() =>
  singleStatements(async (text, params) => (await db.query(text, params)).rows)
);

export default worker;
