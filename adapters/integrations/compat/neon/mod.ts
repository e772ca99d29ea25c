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
export { types } from "./parsers.ts";
export { type ParameterizedQuery, SqlTemplate, UnsafeRawSql } from "./template.ts";
export type * from "./types.ts";

const OTHER_ENTRY =
  'Change the import to "holdfast/compat/neon-serverless", and keep the package @neondatabase/serverless. Under Drizzle ' +
  'use that or "holdfast/drizzle": drizzle-orm/neon-serverless mixes the transactions of any other pool';

/** Throws: import it from `holdfast/compat/neon-serverless`. This entry has to load without Neon's package. */
export const Pool: new (...config: unknown[]) => never = /* @__PURE__ */ leftOut(
  "Pool in this entry",
  OTHER_ENTRY,
) as never;
/** Throws: import it from `holdfast/compat/neon-serverless`. */
export const Client: typeof Pool = /* @__PURE__ */ leftOut(
  "Client in this entry",
  OTHER_ENTRY,
) as never;
