/**
 * The orders application on Vercel's Node.js runtime, with PostgreSQL over TCP. Any other connector works too.
 *
 * @module
 */

import { attachDatabasePool } from "@vercel/functions";
import { sessionPerRequest } from "holdfast";
import { connect } from "holdfast/postgres";
import { type Handler, orders } from "../../orders.ts";

const { DATABASE_URLS = "", HOLDFAST_TOKEN: token = "" } = process.env;
/** One or more URLs, separated by spaces: the primary, then its replicas. */
const urls = DATABASE_URLS.split(/\s+/).filter((url) => url !== "");
if (urls.length === 0 || token === "") {
  throw new Error("Set DATABASE_URLS and HOLDFAST_TOKEN. Make a token: openssl rand -hex 32");
}

// One client serves all requests of an instance.
const db = connect(urls, {
  readPreference: "secondaryPreferred",
  pool: { max: 3 },
});
// Closes the client's connections before Vercel suspends the instance.
attachDatabasePool(db);

const route: Handler = sessionPerRequest(db, orders(db, token));

export { route as GET, route as POST };
