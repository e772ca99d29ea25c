/**
 * `holdfast/compat/planetscale`: `@planetscale/database` 1 or 2, which stays installed, with holdfast's retries and waits.
 * It also has the driver's other exports, such as `cast`, `format`, `hex` and `DatabaseError`.
 *
 * ```ts
 * import { Client } from "holdfast/compat/planetscale"; // was: "@planetscale/database"
 *
 * const client = new Client({ url: "mysql://user:password@aws.connect.psdb.cloud/shop" });
 * export const findUser = (id: number) => client.execute("select name from users where id = ?", [id]);
 * ```
 *
 * @module
 */

// Version 2 has no `format`, so a list of names could not serve both versions.
export * from "@planetscale/database";
export type { Config } from "./clients.ts";
export { Client, connect, Connection, type ValueConfig } from "./connection.ts";
export { createFetch } from "./fetch.ts";
