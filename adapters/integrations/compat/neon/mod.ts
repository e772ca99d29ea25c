/**
 * `holdfast/compat/neon`: the function `neon()` of `@neondatabase/serverless`, with holdfast's retries and waits.
 *
 * ```ts
 * import { neon } from "holdfast/compat/neon"; // was: "@neondatabase/serverless"
 *
 * const sql = neon("postgres://app@ep-main.eu-central-1.aws.neon.tech/shop");
 * export const findUser = (id: number) => sql`select name from users where id = ${id}`;
 * ```
 *
 * @module
 */

import { leftOut } from "../statements.ts";

export type { PgErrorFields } from "../../../shared/query-builders/pg-fields.ts";
export { type NeonConfig, neonConfig } from "./config.ts";
export { NeonDbError } from "./errors.ts";
export { neon } from "./neon.ts";
export { type ParameterizedQuery, SqlTemplate, UnsafeRawSql } from "./template.ts";
export type * from "./types.ts";
export { types } from "./values.ts";

const USE_PG =
  'Under Drizzle use "holdfast/drizzle", and elsewhere that of "holdfast/pg". Both take connect(url) of "holdfast/neon". ' +
  'drizzle-orm/neon-serverless would mix the transactions of a Pool of "holdfast/pg"';

/** Is left out, and throws: use `holdfast/drizzle` under Drizzle, and elsewhere the `Pool` of `holdfast/pg`. */
export const Pool: new (...config: unknown[]) => never = /* @__PURE__ */ leftOut(
  "Pool",
  USE_PG,
) as never;
/** Is left out, and throws: use the `Client` of `holdfast/pg`. */
export const Client: typeof Pool = /* @__PURE__ */ leftOut("Client", USE_PG) as never;
