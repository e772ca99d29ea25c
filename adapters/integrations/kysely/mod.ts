/**
 * `holdfast/kysely`: a Kysely dialect that runs queries through a holdfast client. The client routes reads to replicas,
 * and writes and read-write transactions to the primary.
 *
 * @module
 */

export { HoldfastDialect, type HoldfastDialectOptions } from "./dialect.ts";
export type { PgTypes } from "../../shared/postgres/types/pg-values.ts";
