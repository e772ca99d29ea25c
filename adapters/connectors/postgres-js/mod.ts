/**
 * `holdfast/postgres-js`: PostgreSQL over the package `postgres` (postgres.js), version 3 or 4.
 *
 * `holdfast/postgres` needs no other package, and has more features: {@link postgresJs} lists the differences.
 *
 * @module
 */

import postgres from "postgres";
import type { Connector } from "../../../src/ports/connector.ts";
import {
  type HyperdriveBinding,
  isBinding,
  withEscapedPassword,
} from "../../shared/postgres/config/hyperdrive.ts";
import { connectorOver } from "./connector.ts";
import type { PostgresJsOptions } from "./instance.ts";

export type { HyperdriveOptions } from "./instance.ts";
export type { PostgresJsOptions };

/**
 * Creates a connector from the arguments of postgres.js's `postgres()`, or from a Hyperdrive binding. It opens no
 * connection and never throws: invalid options are listed in `problems` and make `connect` reject.
 *
 * The usual way is `connect(url)`, with holdfast's own driver. Use `postgresJs` if you need a feature of the package
 * `postgres` (version 3 or 4), such as its `socket` option.
 *
 * Options and defaults are those of postgres.js: **without `ssl`, `sslmode` or `PGSSLMODE` nothing is encrypted**.
 * libpq's certificate files and `PGOPTIONS` apply with both versions. Its pool options (`max`,
 * `idle_timeout` and others) are refused, and results have holdfast's types (docs/reference/types.md). Its limits are:
 *
 * - Nothing is pipelined. Parameters cost a second round trip without `prepare: true`, which your pooler must
 *   support.
 * - Behind a pooler, a statement that timed out keeps running. Set the role's `statement_timeout`.
 * - holdfast follows a failover, but promotes no replica.
 * - A text of several statements gives one result, and `holdfast/pg` refuses it.
 * - Idle connections keep the process alive, and health checks wake a sleeping database.
 * - It has no option `fresh` for a second Hyperdrive binding.
 * - With version 3, arrays of your own types are strings. `fetch_types`, or `target_session_attrs` with a single
 *   host, can crash the process.
 * - With version 3, `require_auth` and `query_timeout` are refused, and `channel_binding=require` means `verify-full`.
 * - With version 4, an invalid parameter fails the open transaction.
 *
 * @example
 * ```ts
 * import { connect } from "holdfast/postgres";
 * import { postgresJs } from "holdfast/postgres-js";
 *
 * const db = connect(postgresJs("postgres://app:secret@db-a/shop"));
 * console.log((await db.query("select name from users")).rows.length); // → 2
 * ```
 */
export function postgresJs(
  url: string | URL | HyperdriveBinding | PostgresJsOptions,
  options: PostgresJsOptions = {},
): Connector {
  if (typeof url === "string" || url instanceof URL) {
    return connectorOver({ driver: postgres, url: withEscapedPassword(String(url)), options });
  }
  if (isBinding(url)) {
    return connectorOver({ driver: postgres, url: undefined, options, binding: url });
  }
  // postgres.js would ignore `connectionString` and connect to localhost.
  const { connectionString, ...others }: PostgresJsOptions & Partial<HyperdriveBinding> = {
    ...url as object,
  };
  const isObject = typeof url === "object" && url !== null;
  return typeof connectionString === "string"
    ? postgresJs(connectionString, { ...options, ...others })
    : connectorOver({
      driver: postgres,
      url: undefined,
      options: isObject ? { ...options, ...url } : url,
    });
}
