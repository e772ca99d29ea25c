/**
 * Drizzle's database for PostgreSQL.
 *
 * @module
 */

import type { BatchItem, BatchResponse } from "drizzle-orm/batch";
import * as core from "drizzle-orm/pg-core";
import { drizzle as overProxy, PgRemoteDatabase, PgRemoteSession } from "drizzle-orm/pg-proxy";
import { type Holdfast, type Session, UsageError } from "../../mod.ts";
import { parametersOf, rawOptions } from "../query-builders/pg-rows.ts";
import { sessionOf } from "../query-builders/session.ts";
import { type Given, type Parts, partsOf, readGiven, withCache } from "./config.ts";
import { pgCodecs } from "./pg-codecs.ts";
import { DATES_AS_TEXT, type HoldfastPgResultHKT, pgRows, pgValues } from "./pg-result.ts";
import { type ByRelease, type ExportOf, isV1, type NoSchema, type Schema } from "./release.ts";
import { type HoldfastSession, sessionClass } from "./session.ts";

const PgSession = /* @__PURE__ */ sessionClass({
  core,
  remoteSession: PgRemoteSession,
  transactionNames: ["PgTransaction", "PgAsyncTransaction"],
  lastArguments: [],
  options: /* @__PURE__ */ rawOptions("exceptDates"),
  parameters: parametersOf,
  read(result, method, [, mode, , mapper]) {
    // As over `pg`: 1.x leaves values to the driver where no column of its own reads them.
    const isLeft = isV1(core) && (mapper === undefined || mode === "call");
    const types = isLeft ? undefined : DATES_AS_TEXT;
    return method === "all" ? pgValues(result, types) : pgRows(result, types);
  },
  rows: (executed) => executed,
});

type DatabaseClass = ExportOf<typeof core, ByRelease<"PgDatabase", "PgAsyncDatabase">>;

// The proxy's class has one name in both releases, and adds only the type of its results.
const PgDatabase: DatabaseClass = PgRemoteDatabase as never;

/** The option `codecs`, in the release that has it. */
export type PgCodecs = Pick<
  NonNullable<Parameters<typeof overProxy>[1]>,
  "codecs" & keyof NonNullable<Parameters<typeof overProxy>[1]>
>;

/** What {@link drizzle} makes: Drizzle's own database, with `batch`. */
export class HoldfastPgDatabase<F extends Schema = NoSchema>
  extends PgDatabase<HoldfastPgResultHKT, F> {
  readonly #session: HoldfastSession;
  /** What Drizzle was given. */
  readonly $client: Holdfast | Session;

  /** @internal Made by {@link drizzle}. */
  constructor(client: Holdfast | Session, parts: Parts) {
    const session = new PgSession(() => sessionOf(client), parts);
    // Drizzle's types for them differ by release.
    super(parts.dialect as never, session as never, parts.schema as never);
    this.#session = session;
    this.$client = client;
  }

  /** Runs several queries in one transaction, sent in one message where the connector can: all are kept, or none. */
  async batch<U extends BatchItem<"pg">, T extends Readonly<[U, ...U[]]>>(
    queries: T,
  ): Promise<BatchResponse<T>> {
    return await this.#session.batch(queries) as BatchResponse<T>; // one result for each query
  }
}

/**
 * Drizzle over a holdfast for PostgreSQL, for Drizzle 0.45 and 1.0. It takes the options of the release that is installed.
 *
 * Each statement runs in the holdfast's current session, so it may be made at the top level of a module, and its reads see
 * what other tools have written.
 *
 * @example
 * ```ts
 * const orm = drizzle(db, { schema }); // Drizzle 1.0: { relations }
 * await orm.query.users.findMany({ with: { posts: true } });
 * ```
 */
export function drizzle<F extends Schema = NoSchema>(
  ...given: Given<F, ByRelease<unknown, PgCodecs>>
): HoldfastPgDatabase<F> {
  const [client, config] = readGiven(given);
  if (client.dialect !== "postgres") {
    throw new UsageError("This holdfast speaks MySQL: use drizzleMySql() in place of drizzle()");
  }
  const parts = partsOf(overProxy, config, () => isV1(core) ? pgCodecs(core) : undefined);
  return withCache(new HoldfastPgDatabase<F>(client, parts), config);
}
