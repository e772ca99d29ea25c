/**
 * The driver's types that programs use with a `Pool` or a `Client`.
 *
 * @module
 */

import type * as driver from "@neondatabase/serverless";

// oxlint-disable typescript/no-explicit-any -- the driver's defaults

/** What a `Client` and a `PoolClient` have in common. */
export type ClientBase = driver.ClientBase;
/** The message of a `notification` event. */
export type Notification = driver.Notification;
/** A client that is checked out of a pool. */
export type PoolClient = driver.PoolClient;
/** A statement with its values. */
export type QueryConfig<Values = any[]> = driver.QueryConfig<Values>;
/** A statement whose rows are arrays. */
export type QueryArrayConfig<Values = any[]> = driver.QueryArrayConfig<Values>;
/** The result of a statement. */
export type QueryResult<Row extends driver.QueryResultRow = any> = driver.QueryResult<Row>;
/** A result whose rows are arrays. */
export type QueryArrayResult<Row extends any[] = any[]> = driver.QueryArrayResult<Row>;
/** A result without its rows. */
export type QueryResultBase = driver.QueryResultBase;
/** A query that sends its own messages, such as a cursor. */
export type Submittable = driver.Submittable;
