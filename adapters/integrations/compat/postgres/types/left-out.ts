/**
 * The names of the types of features that are left out, so that the declarations of a library that mentions them compile.
 *
 * @module
 */

import type { Row } from "./results.ts";

/** For `sql.subscribe()`. No value has this type. */
export type ColumnInfo = Row;
/** For `sql.subscribe()`. No value has this type. */
export type RelationInfo = Row;
/** For `sql.subscribe()`. No value has this type. */
export type TransactionInfo = Row;
/** For `sql.subscribe()`. No value has this type. */
export type ReplicationEvent = Row;
/** For `sql.subscribe()`. No value has this type. */
export type SubscriptionHandle = Row;
/** For `sql.largeObject()`. No value has this type. */
export type LargeObject = Row;
/** For the option `socket`. No value has this type. */
export type SocketLike = Row;
/** For the diagnostics channels of postgres.js 4. No value has this type. */
export type ConnectTrace = Row;
/** For the diagnostics channels of postgres.js 4. No value has this type. */
export type PoolEvent = Row;
/** For the diagnostics channels of postgres.js 4. No value has this type. */
export type NoticeEvent = Row;
