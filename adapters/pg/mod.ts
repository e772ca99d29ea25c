/**
 * A `pg.Pool` and a `pg.Client` over a holdfast, for the tools that take one.
 *
 * @module
 */

export { Client, type ClientOptions } from "./client.ts";
export type { HoldfastPgOptions } from "./client-group.ts";
export { Pool, type PoolOptions } from "./pool.ts";
export { type PrismaExtension, prismaSessions } from "./prisma-sessions.ts";
