/**
 * `holdfast/postgres-js`: PostgreSQL over the package `postgres` (postgres.js), version 3 or 4.
 *
 * ```ts
 * import { createHoldfast } from "holdfast";
 * import { postgresJs } from "holdfast/postgres-js";
 *
 * const db = createHoldfast({
 *   endpoints: [
 *     { id: "main", connector: postgresJs("postgres://app:secret@db-a/shop", { ssl: "verify-full" }) },
 *   ],
 * });
 * await db.close();
 * ```
 *
 * `holdfast/postgres` needs no other package, and has more features: docs/connectors.md lists the differences.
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
  return typeof connectionString === "string"
    ? postgresJs(connectionString, { ...options, ...others })
    : connectorOver({ driver: postgres, url: undefined, options: url });
}
