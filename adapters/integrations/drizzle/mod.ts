/**
 * `holdfast/drizzle`: a Drizzle ORM driver that runs queries through a holdfast client. The client routes reads to
 * replicas, and writes and read-write transactions to the primary.
 *
 * @module
 */

export { drizzle, HoldfastPgDatabase, type PgCodecs } from "./postgres.ts";
export { drizzleMySql, HoldfastMySqlDatabase, type MySqlCodecs } from "./mysql.ts";
export type { DrizzleArguments, Given } from "./config.ts";
export type { ByRelease, NoSchema, RawRowOf, Schema } from "./release.ts";
export { migrate } from "./migrate.ts";
export type { HoldfastPgResultHKT, PgRows } from "./pg-result.ts";
export type { HoldfastMySqlResultHKT, MySqlHeader, MySqlRows } from "./mysql-result.ts";
