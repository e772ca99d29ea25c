/**
 * The `features` benchmark's Worker over holdfast: one client at module scope, and a session for each request.
 *
 * @module
 */

import { env } from "cloudflare:workers";
import { connect } from "holdfast/postgres";
import { READ_ITEMS } from "../../features/data.ts";
import { type ItemsWorker, itemsWorker } from "../../features/items-worker.ts";
import type { DriverSettings } from "../../workloads/drivers.ts";

const db = connect((env["target"] as DriverSettings).url);

const worker: ItemsWorker = itemsWorker(async (size, _, ctx) =>
  (await db.session({ ctx }).query(READ_ITEMS, [size])).rows
);

export default worker;
