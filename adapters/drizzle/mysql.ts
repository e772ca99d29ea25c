/**
 * Drizzle's database for MySQL.
 *
 * @module
 */

import type { entityKind } from "drizzle-orm";
import * as core from "drizzle-orm/mysql-core";
import {
  drizzle as overProxy,
  MySqlRemoteDatabase,
  MySqlRemoteSession,
} from "drizzle-orm/mysql-proxy";
import { type Holdfast, type Session, UsageError } from "../../mod.ts";
import { sessionOf } from "../query-builders/session.ts";
import { type Given, type Parts, partsOf, readGiven, withCache } from "./config.ts";
import { mysqlCodecs } from "./mysql-codecs.ts";
import { type HoldfastMySqlResultHKT, mysqlRows, mysqlValues } from "./mysql-result.ts";
import { type ByRelease, type ExportOf, isV1, type NoSchema, type Schema } from "./release.ts";
import { sessionClass } from "./session.ts";

/** For 0.x: PlanetScale has no lateral joins. */
const MODE = "planetscale";

const MySqlSession = /* @__PURE__ */ sessionClass({
  core,
  remoteSession: MySqlRemoteSession,
  transactionNames: ["MySqlTransaction", "MySqlAsyncTransaction"],
  lastArguments: [MODE],
  options: { raw: true },
  parameters: (params) => params.map((value) => value ?? null),
  read: (result, method) => method === "all" ? mysqlValues(result) : mysqlRows(result),
  rows: ([rows]) => rows,
});

/** Stands for the class of the release that is not installed. */
type Absent = new <_A, _B, _C = never>() => never;

// The class of 0.x has three type parameters, that of 1.x two. Only a value's type can be given them without naming the class.
declare const DatabaseV0: ByRelease<ExportOf<typeof core, "MySqlDatabase">, Absent>;
declare const DatabaseV1: ByRelease<Absent, ExportOf<typeof core, "MySqlAsyncDatabase">>;

/** The second type argument of 0.x: the type of prepared queries, which is the proxy's. */
type PreparedQueries = ReturnType<MySqlRemoteDatabase["select"]> extends infer Builder
  ? Builder extends core.MySqlSelectBuilder<infer _Selection, infer Kind> ? Kind : never
  : never;

interface DatabaseClass {
  readonly [entityKind]: string;
  new <F extends Schema>(...parts: readonly unknown[]): ByRelease<
    InstanceType<typeof DatabaseV0<HoldfastMySqlResultHKT, PreparedQueries, F>>,
    InstanceType<typeof DatabaseV1<HoldfastMySqlResultHKT, F>>
  >;
}

// The proxy's class has one name in both releases, and adds only the type of its results.
const MySqlDatabase: DatabaseClass = MySqlRemoteDatabase as never;

/** The option `codecs`, in the release that has it. */
export type MySqlCodecs = Pick<
  NonNullable<Parameters<typeof overProxy>[1]>,
  "codecs" & keyof NonNullable<Parameters<typeof overProxy>[1]>
>;

/** What {@link drizzleMySql} makes: Drizzle's own database. */
export class HoldfastMySqlDatabase<F extends Schema = NoSchema> extends MySqlDatabase<F> {
  /** What Drizzle was given. */
  readonly $client: Holdfast | Session;

  /** @internal Made by {@link drizzleMySql}. */
  constructor(client: Holdfast | Session, parts: Parts) {
    super(parts.dialect, new MySqlSession(() => sessionOf(client), parts), parts.schema, MODE);
    this.$client = client;
  }
}

/** As `drizzle`, over a holdfast for MySQL at PlanetScale. */
export function drizzleMySql<F extends Schema = NoSchema>(
  ...given: Given<F, ByRelease<unknown, MySqlCodecs>>
): HoldfastMySqlDatabase<F> {
  const [client, config] = readGiven(given);
  if (client.dialect !== "mysql") {
    throw new UsageError(
      "This holdfast speaks PostgreSQL: use drizzle() in place of drizzleMySql()",
    );
  }
  const parts = partsOf(overProxy, config, () => isV1(core) ? mysqlCodecs(core) : undefined);
  return withCache(new HoldfastMySqlDatabase<F>(client, parts), config);
}
