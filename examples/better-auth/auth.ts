/**
 * Better Auth over a primary and its replicas. Better Auth takes a `pg.Pool`, which `holdfast/pg` provides.
 *
 * @module
 */

import { betterAuth } from "better-auth";
import { Pool } from "holdfast/pg";
import { connect } from "holdfast/postgres";

/** One or more URLs, separated by spaces: the primary, then its replicas. */
const urls = (process.env["DATABASE_URLS"] ?? "").split(/\s+/).filter((url) => url !== "");

export const db = connect(urls, {
  readPreference: "secondaryPreferred",
});

export const auth = betterAuth({
  // Read from the primary: the request after a sign-in may reach another process, and a replica may lag. Replicas serve
  // reads only while there is no primary.
  database: new Pool(db, { readPreference: "primaryPreferred" }),
  emailAndPassword: { enabled: true },
});
