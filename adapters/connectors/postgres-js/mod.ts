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
 * `holdfast/postgres` needs no other package, and can do more: docs/connectors.md lists what this one lacks.
 *
 * @module
 */

import postgres from "postgres";
import type { Connector } from "../../../src/ports.ts";
import { connectorOver } from "./connector.ts";
import type { PostgresJsOptions } from "./instance.ts";

export type { PostgresJsOptions };

/**
 * Makes a connector from what `postgres()` of postgres.js takes. It opens nothing and never throws: what is wrong with
 * the options is listed in `problems`, and `connect` rejects because of it.
 */
export function postgresJs(
  url: string | URL | PostgresJsOptions,
  options: PostgresJsOptions = {},
): Connector {
  return typeof url === "string" || url instanceof URL
    ? connectorOver({ driver: postgres, url: String(url), options })
    : connectorOver({ driver: postgres, url: undefined, options: url });
}
