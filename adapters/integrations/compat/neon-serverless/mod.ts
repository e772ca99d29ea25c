/**
 * `holdfast/compat/neon-serverless`: all of `holdfast/compat/neon`, with the `Pool` and the `Client` of
 * `@neondatabase/serverless`. They extend that package's classes, for which Drizzle tests, so it stays installed.
 *
 * ```ts
 * import { Pool } from "holdfast/compat/neon-serverless"; // was: "@neondatabase/serverless"
 *
 * const pool = new Pool({ connectionString: "postgres://app@ep-main.eu-central-1.aws.neon.tech/shop" });
 * export const findUser = (id: number) => pool.query("select name from users where id = $1", [id]);
 * ```
 *
 * @module
 */

import * as driver from "@neondatabase/serverless";

export * from "../neon/mod.ts";
export { Client, type ClientConfig, Pool, type PoolConfig } from "./classes.ts";
export { prismaAdapter, type PrismaNeonFactory } from "./prisma.ts";
export { type PrismaExtension, prismaSessions } from "../../pg/prisma-sessions.ts";
export type * from "./types.ts";

/** The class of the server's errors on a `Pool` or a `Client`. */
export const DatabaseError: typeof driver.DatabaseError = driver.DatabaseError;
/** An instance of `DatabaseError`. */
export type DatabaseError = driver.DatabaseError;
/** The driver's defaults for the configuration of a `Pool` or a `Client`. */
export const defaults: typeof driver.defaults = driver.defaults;
/** Quotes a name. */
export const escapeIdentifier: typeof driver.escapeIdentifier = driver.escapeIdentifier;
/** Quotes a text. */
export const escapeLiteral: typeof driver.escapeLiteral = driver.escapeLiteral;

/** The driver's parsers, which `neon()`, Drizzle and Prisma read too. */
export const types: typeof driver.types = { ...driver.types }; // a copy, because the wrapper for `require` replaces a method
