/**
 * `holdfast/kysely`: Kysely over a holdfast. Reads go to replicas, writes and transactions to the primary.
 *
 * @module
 */

export { HoldfastDialect, type HoldfastDialectOptions } from "./dialect.ts";
export type { PgTypes } from "../postgres/types/pg-values.ts";
