/**
 * The Drizzle database class for PostgreSQL and its factory, `drizzle()`.
 *
 * @module
 */

import type { BatchItem, BatchResponse } from "drizzle-orm/batch";
import * as core from "drizzle-orm/pg-core";
import * as proxy from "drizzle-orm/pg-proxy";
import { type Holdfast, type Session, UsageError } from "../../../mod.ts";
import { connectorTypes } from "../../shared/query-builders/connector-types.ts";
import { parametersOf, rawOptions } from "../../shared/query-builders/pg-rows.ts";
import { sessionOf } from "../../shared/query-builders/session.ts";
import {
  createInternals,
  type DrizzleArguments,
  type DrizzleInternals,
  readArguments,
  withCache,
} from "./config.ts";
import { pgCodecs } from "./pg-codecs.ts";
import { encodeInUtc } from "../../shared/postgres/types/pg-values.ts";
import { readingUtc } from "./pg-dates.ts";
import { DATES_AS_TEXT, type HoldfastPgResultHKT, pgRows, pgValues } from "./pg-result.ts";
import { exportOf, isV1 } from "./release.ts";
import type { ByRelease, ExportOf, NoSchema, Schema } from "./release.ts";
import { type HoldfastSession, sessionClass } from "./session.ts";

const PgSession = /* @__PURE__ */ sessionClass({
  core,
  remoteSession: proxy.PgRemoteSession,
  transactionNames: ["PgTransaction", "PgAsyncTransaction"],
  extraTransactionArgs: [],
  options: /* @__PURE__ */ rawOptions("exceptDates"),
  // Drizzle's columns store UTC, so a `Date` of a template or a placeholder is written in UTC too.
  parameters: (params) => parametersOf(params, encodeInUtc),
  convertResult(result, method, [, mode, , mapper], client) {
    // Drizzle's own drivers leave parsing to their client and its `types` only in 1.x, and only for a result that is not
    // mapped to declared columns.
    const isUnmapped = isV1(core) && (mapper === undefined || mode === "call");
    const types = isUnmapped ? readingUtc(connectorTypes(sessionOf(client))) : DATES_AS_TEXT;
    return method === "all" ? pgValues(result, types) : pgRows(result, types);
  },
  rows: (executed) => executed,
});

type PgDatabaseClass = ExportOf<typeof core, ByRelease<"PgDatabase", "PgAsyncDatabase">>;

// The proxy driver's class serves as the base class because its name is the same in Drizzle 0.x and 1.x. It differs
// from Drizzle's generic database class only in its result type.
const PgDatabase: PgDatabaseClass = /* @__PURE__ */ exportOf(proxy, "PgRemoteDatabase") as never;

/** The `codecs` option of Drizzle 1.x. With Drizzle 0.x this type is empty. */
export type PgCodecs = Pick<
  NonNullable<Parameters<typeof proxy.drizzle>[1]>,
  "codecs" & keyof NonNullable<Parameters<typeof proxy.drizzle>[1]>
>;

/** The Drizzle database object that {@link drizzle} returns. It adds `batch()` to Drizzle's usual methods. */
export class HoldfastPgDatabase<F extends Schema = NoSchema>
  extends PgDatabase<HoldfastPgResultHKT, F> {
  readonly #session: HoldfastSession;
  /** The holdfast client or session that was passed to {@link drizzle}. Its queries run outside Drizzle's transactions. */
  readonly $client: Holdfast | Session;

  /** @internal Called by {@link drizzle}. */
  constructor(client: Holdfast | Session, internals: DrizzleInternals) {
    const session = new PgSession(() => sessionOf(client), internals);
    // The casts are needed because the constructor's parameter types differ between Drizzle 0.x and 1.x.
    super(internals.dialect as never, session as never, internals.schema as never);
    this.#session = session;
    this.$client = client;
  }

  /** Runs several queries atomically in one transaction. They are sent together if the connector supports that. */
  async batch<U extends BatchItem<"pg">, T extends Readonly<[U, ...U[]]>>(
    queries: T,
  ): Promise<BatchResponse<T>> {
    return await this.#session.batch(queries) as BatchResponse<T>; // one result for each query
  }
}

/**
 * Creates a Drizzle database object that queries PostgreSQL through a holdfast client or session. Supports Drizzle 0.36
 * to 1.0, and accepts the options of the installed version.
 *
 * The client's current session is looked up for each statement. The database object can therefore be created once at
 * module level, and its reads see the writes that other libraries made in the same session.
 *
 * @example
 * ```ts
 * const orm = drizzle(db, { schema }); // Drizzle 1.0: { relations }
 * await orm.query.users.findMany({ with: { posts: true } });
 * ```
 */
export function drizzle<F extends Schema = NoSchema>(
  ...args: DrizzleArguments<F, ByRelease<unknown, PgCodecs>>
): HoldfastPgDatabase<F> {
  const [client, config] = readArguments(args);
  if (client.dialect !== "postgres") {
    throw new UsageError("The client is for MySQL: use drizzleMySql() in place of drizzle()");
  }
  const internals = createInternals(
    client,
    proxy.drizzle,
    config,
    isV1(core) ? { defaultCodecs: () => pgCodecs(core) } : {},
  );
  return withCache(new HoldfastPgDatabase<F>(client, internals), config);
}
