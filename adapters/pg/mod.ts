/**
 * The module `pg`, with a `Pool` and a `Client` that run their queries through holdfast.
 *
 * @module
 */

export type * from "pg";
export {
  Connection,
  DatabaseError,
  defaults,
  escapeIdentifier,
  escapeLiteral,
  Query,
  Result,
  TypeOverrides,
  types,
} from "./unchanged.ts";
export type { ClientConfig, HoldfastConfig, PoolConfig } from "./config/types.ts";
// oxlint-disable-next-line import/no-default-export -- as `pg` has one
export { pg as default } from "./module.ts";
export { type PgModule, Pool, withHoldfast } from "./module.ts";
export { Client, type ClientOptions } from "./client.ts";
export type { HoldfastPgOptions } from "./client-group.ts";
export type { PoolOptions } from "./pool.ts";
export { type PrismaExtension, prismaSessions } from "./prisma-sessions.ts";
