/** Drizzle over a primary and its replicas: one client and one ORM for the process. */

import { attachDatabasePool } from "@vercel/functions";
import { drizzle } from "holdfast/drizzle";
import { connect } from "holdfast/postgres";
import * as schema from "./schema";

/** One or more URLs, separated by spaces: the primary, then its replicas. */
export const db = connect((process.env.DATABASE_URLS ?? "").trim().split(/\s+/), {
  readPreference: "secondaryPreferred",
  pool: { max: 3 },
  deferUrlCheck: true, // `next build` loads this module, perhaps without the variable
});
// On Vercel the connections are closed before the instance is suspended. Elsewhere this does nothing.
attachDatabasePool(db);

export const orm = drizzle(db, { schema });
