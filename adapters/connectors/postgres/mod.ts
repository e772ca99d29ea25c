/**
 * `holdfast/postgres`: holdfast's own driver for PostgreSQL. It needs no other package.
 *
 * ```ts
 * import { connect } from "holdfast/postgres";
 *
 * const db = connect("postgres://app@db-1.example/shop");
 * ```
 *
 * @module
 */

export { type ClientOptions, connect, type ConnectTarget, type ValueOptions } from "./connect.ts";
export { postgres, type PostgresConnector } from "./postgres.ts";
export type { HyperdriveBinding } from "../../shared/postgres/config/hyperdrive.ts";
export type {
  Credentials,
  CredentialsSource,
  Password,
  User,
} from "../../shared/postgres/config/options.ts";
export type { PostgresNotice, PostgresOptions } from "../../shared/postgres/config/options.ts";
export type {
  TransformColumn,
  TransformFunctions,
  TransformOption,
  TransformPart,
} from "../../shared/postgres/types/transform.ts";
export type { CustomType } from "../../shared/postgres/types/type-map.ts";
export type { TlsMode } from "../../shared/postgres/config/tls.ts";
