/**
 * The Drizzle database class for MySQL and its factory, `drizzleMySql()`.
 *
 * @module
 */

import type { entityKind } from "drizzle-orm";
import * as core from "drizzle-orm/mysql-core";
import * as proxy from "drizzle-orm/mysql-proxy";
import { type Holdfast, type Session, UsageError } from "../../../mod.ts";
import { isDate } from "../../shared/postgres/types/is-date.ts";
import { sessionOf } from "../../shared/query-builders/session.ts";
import {
  createInternals,
  type DrizzleArguments,
  type DrizzleInternals,
  readArguments,
  withCache,
} from "./config.ts";
import { withBuffers, withBytesDecoder } from "./mysql-bytes.ts";
import { mysqlCodecs } from "./mysql-codecs.ts";
import { type HoldfastMySqlResultHKT, mysqlRows, rowsForCodecs } from "./mysql-result.ts";
import { exportOf, isV1 } from "./release.ts";
import type { ByRelease, ExportOf, NoSchema, Schema } from "./release.ts";
import { sessionClass } from "./session.ts";

/** In this mode Drizzle 0.x builds relational queries without lateral joins, which PlanetScale does not support. */
const MODE = "planetscale";

/** Writes a `Date` as Drizzle's columns do, in UTC. One that MySQL cannot hold is left for the connector to refuse. */
function withDateTexts(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withDateTexts);
  const isStorable = isDate(value) && value.getUTCFullYear() >= 0 && value.getUTCFullYear() <= 9999;
  return isStorable ? value.toISOString().slice(0, -1).replace("T", " ") : value;
}

const MySqlSession = /* @__PURE__ */ sessionClass({
  core,
  remoteSession: proxy.MySqlRemoteSession,
  transactionNames: ["MySqlTransaction", "MySqlAsyncTransaction"],
  extraTransactionArgs: [MODE],
  // The connector decodes the values, so that its `cast` applies.
  options: { rowMode: "array" },
  parameters: (params) => params.map((value) => withDateTexts(value ?? null)),
  convertResult(result, method, [, , mapper]) {
    const rows = isV1(core) && mapper !== undefined ? rowsForCodecs(result) : result.rows;
    return method === "all" ? rows.map(withBuffers) : mysqlRows({ ...result, rows });
  },
  rows: ([rows]) => rows,
});

/** A placeholder for the database class of the Drizzle version that is not installed. */
type MissingClass = new <_A, _B, _C = never>() => never;

// Drizzle's database class cannot be imported, because its name differs between 0.x and 1.x. It also has three type
// parameters in 0.x and two in 1.x. These type-only constants stand for each version's class, so that `typeof
// DatabaseV0<…>` and `typeof DatabaseV1<…>` can apply the matching type arguments.
declare const DatabaseV0: ByRelease<ExportOf<typeof core, "MySqlDatabase">, MissingClass>;
declare const DatabaseV1: ByRelease<MissingClass, ExportOf<typeof core, "MySqlAsyncDatabase">>;

/** The proxy driver's prepared query type, which the database class of Drizzle 0.x takes as second type argument. */
type PreparedQueries = ReturnType<proxy.MySqlRemoteDatabase["select"]> extends infer Builder
  ? Builder extends core.MySqlSelectBuilder<infer _Selection, infer Kind> ? Kind : never
  : never;

interface MySqlDatabaseClass {
  readonly [entityKind]: string;
  new <F extends Schema>(...internals: readonly unknown[]): ByRelease<
    InstanceType<typeof DatabaseV0<HoldfastMySqlResultHKT, PreparedQueries, F>>,
    InstanceType<typeof DatabaseV1<HoldfastMySqlResultHKT, F>>
  >;
}

// The proxy driver's class serves as the base class because its name is the same in Drizzle 0.x and 1.x. It differs
// from Drizzle's generic database class only in its result type.
const MySqlDatabase: MySqlDatabaseClass = /* @__PURE__ */ exportOf(
  proxy,
  "MySqlRemoteDatabase",
) as never;

/** The `codecs` option of Drizzle 1.x. With Drizzle 0.x this type is empty. */
export type MySqlCodecs = Pick<
  NonNullable<Parameters<typeof proxy.drizzle>[1]>,
  "codecs" & keyof NonNullable<Parameters<typeof proxy.drizzle>[1]>
>;

/** The Drizzle database object that {@link drizzleMySql} returns. */
export class HoldfastMySqlDatabase<F extends Schema = NoSchema> extends MySqlDatabase<F> {
  /** The holdfast client or session that was passed to {@link drizzleMySql}. Its queries run outside Drizzle's transactions. */
  readonly $client: Holdfast | Session;

  /** @internal Called by {@link drizzleMySql}. */
  constructor(client: Holdfast | Session, internals: DrizzleInternals) {
    super(
      internals.dialect,
      new MySqlSession(() => sessionOf(client), internals),
      internals.schema,
      MODE,
    );
    this.$client = client;
  }
}

/** Creates a Drizzle database object that queries MySQL at PlanetScale through a holdfast client or session. */
export function drizzleMySql<F extends Schema = NoSchema>(
  ...args: DrizzleArguments<F, ByRelease<unknown, MySqlCodecs>>
): HoldfastMySqlDatabase<F> {
  const [client, config] = readArguments(args);
  if (client.dialect !== "mysql") {
    throw new UsageError(
      "The client is for PostgreSQL: use drizzle() in place of drizzleMySql()",
    );
  }
  const internals = createInternals(
    client,
    proxy.drizzle,
    config,
    isV1(core) ? { defaultCodecs: () => mysqlCodecs(core) } : { decoderV0: withBytesDecoder },
  );
  return withCache(new HoldfastMySqlDatabase<F>(client, internals), config);
}
