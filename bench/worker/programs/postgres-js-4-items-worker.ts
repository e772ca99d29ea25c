/**
 * The `features` benchmark's Worker over postgres.js 4.
 *
 * @module
 */

import postgres from "postgres-4";
import { READ_ITEMS } from "../../features/data.ts";
import { type ItemsWorker, itemsWorker } from "../../features/items-worker.ts";
import { overPostgresJs } from "./over-postgres-js.ts";

const worker: ItemsWorker = itemsWorker(async (size, url, ctx) => {
  const database = overPostgresJs(postgres as never, url);
  const rows = await database.query(READ_ITEMS, [size]);
  if (database.end !== undefined) ctx.waitUntil(database.end());
  return rows;
});

export default worker;
