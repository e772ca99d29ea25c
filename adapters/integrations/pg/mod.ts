/**
 * The module `pg`, with a `Pool` and a `Client` that run their queries through holdfast. It also exports all types
 * of `pg`. See docs/pg.md.
 *
 * @module
 */

import pg from "pg";
import type * as Pg from "pg";

export type * from "pg";
export type { ClientConfig, HoldfastConfig, PoolConfig } from "./config/config.ts";
// oxlint-disable-next-line import/no-default-export -- as `pg` has one
export { pg as default } from "./module.ts";
export { type PgModule, Pool, withHoldfast } from "./module.ts";
export { Client } from "./client.ts";
export type { ClientOptions } from "./client-class.ts";
export type { HoldfastPgOptions } from "./client-group.ts";
export type { PoolOptions } from "./pool.ts";
export { type PrismaExtension, prismaSessions } from "./prisma-sessions.ts";

// These are read from the default export, because an ES module cannot import them by name before `pg` 8.15.
/** `pg.Connection`. */
export const Connection: typeof pg.Connection = pg.Connection;
/** An instance of `pg.Connection`. */
export type Connection = Pg.Connection;
/** `pg.DatabaseError`. */
export const DatabaseError: typeof pg.DatabaseError = pg.DatabaseError;
/** An instance of `pg.DatabaseError`. */
export type DatabaseError = Pg.DatabaseError;
/** `pg.defaults`. */
export const defaults: typeof pg.defaults = pg.defaults;
/** `pg.escapeIdentifier`. */
export const escapeIdentifier: typeof pg.escapeIdentifier = pg.escapeIdentifier;
/** `pg.escapeLiteral`. */
export const escapeLiteral: typeof pg.escapeLiteral = pg.escapeLiteral;
/** `pg.Query`. */
export const Query: typeof pg.Query = pg.Query;
/** An instance of `pg.Query`. */
export type Query<
  R extends pg.QueryResultRow = Pg.QueryResultRow[string],
  I extends Pg.QueryResultRow[string][] = Pg.QueryResultRow[string],
> = InstanceType<typeof pg.Query<R, I>>;
/** `pg.Result`. */
export const Result: typeof pg.Result = pg.Result;
/** An instance of `pg.Result`. */
export type Result<R extends pg.QueryResultRow = Pg.QueryResultRow[string]> = InstanceType<
  typeof pg.Result<R>
>;
/** `pg.TypeOverrides`. */
export const TypeOverrides: typeof pg.TypeOverrides = pg.TypeOverrides;
/** An instance of `pg.TypeOverrides`. */
export type TypeOverrides = Pg.TypeOverrides;
/** `pg.types`. */
export const types: typeof pg.types = pg.types;
