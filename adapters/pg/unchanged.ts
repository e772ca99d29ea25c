/**
 * The exports of `pg` that holdfast passes on. They are read from its default export, because an ES module cannot import
 * them by name before `pg` 8.15.
 *
 * @module
 */

import pg from "pg";
import type * as Pg from "pg";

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
