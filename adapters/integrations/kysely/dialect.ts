/**
 * Implements Kysely's `Dialect`: combines holdfast's Kysely driver with Kysely's PostgreSQL or MySQL query compiler.
 *
 * @module
 */

import {
  type DatabaseIntrospector,
  type Dialect,
  type DialectAdapter,
  type Driver,
  type Kysely,
  MysqlAdapter,
  MysqlIntrospector,
  MysqlQueryCompiler,
  PostgresAdapter,
  PostgresIntrospector,
  PostgresQueryCompiler,
  type QueryCompiler,
} from "kysely";
import { type Holdfast, type Session, UsageError } from "../../../mod.ts";
import type { PgTypes } from "../../shared/postgres/types/pg-values.ts";
import { HoldfastDriver } from "./driver.ts";
import { markingMigrations } from "./migrations.ts";
import { assertClientOrSession } from "../../shared/query-builders/session.ts";

/** The options of a {@link HoldfastDialect}. */
export interface HoldfastDialectOptions {
  /**
   * Custom type parsers, in the form of `pg`'s `types` option. PostgreSQL only.
   * @default {the connector's `types`, or the parsers of `pg`}
   */
  readonly types?: PgTypes;
}

/** The options of Kysely's `PostgresDialect` whose job holdfast does without them. */
const NOT_NEEDED = ["cursor", "controlClient"];

/** Kysely's own dialects take hooks such as `onCreateConnection`, with which programs set a role or a schema. */
function refuseUnapplied({ dialect }: Holdfast | Session, options: object): void {
  const known = dialect === "mysql" ? NOT_NEEDED : [...NOT_NEEDED, "types"];
  const [name] =
    Object.entries(options).find(([one, value]) => value !== undefined && !known.includes(one)) ??
      [];
  if (name === undefined) return;
  const advice = name === "types"
    ? "For MySQL, give connect() the option cast"
    : "Give settings to connect(url, { connection }), and a tenant to db.withSession(work, { role, settings })";
  throw new UsageError(`HoldfastDialect cannot apply the option ${name}. ${advice}`);
}

/**
 * A Kysely dialect that runs queries through a holdfast client or session. It generates SQL for PostgreSQL, or for
 * MySQL if the client connects to PlanetScale's MySQL.
 *
 * The client's current session (see `db.withSession`) is looked up for each statement. The Kysely instance can
 * therefore be created once at module level, and its reads see the writes that other libraries made in the same
 * session.
 *
 * A statement that needs a session, such as an advisory lock or a `set`, is refused unless it runs in
 * `kysely.connection()` or in a transaction.
 *
 * The migrations of Kysely's `Migrator` have no default timeout. A session's `timeoutMs` applies to each statement.
 *
 * `kysely.destroy()` leaves the holdfast client open. Close the client with `db.close()`.
 *
 * @example
 * ```ts
 * const kysely = new Kysely<Database>({ dialect: new HoldfastDialect(db) });
 * ```
 */
export class HoldfastDialect implements Dialect {
  readonly #db: Holdfast | Session;
  readonly #options: HoldfastDialectOptions;

  constructor(db: Holdfast | Session, options: HoldfastDialectOptions = {}) {
    assertClientOrSession(db);
    refuseUnapplied(db, options);
    this.#db = db;
    this.#options = options;
  }

  createDriver(): Driver {
    return new HoldfastDriver(this.#db, this.#options.types);
  }

  createQueryCompiler(): QueryCompiler {
    return this.#isMysql ? new MysqlQueryCompiler() : new PostgresQueryCompiler();
  }

  createAdapter(): DialectAdapter {
    return markingMigrations(this.#isMysql ? new MysqlAdapter() : new PostgresAdapter());
  }

  createIntrospector(db: Kysely<unknown>): DatabaseIntrospector {
    return this.#isMysql ? new MysqlIntrospector(db) : new PostgresIntrospector(db);
  }

  get #isMysql(): boolean {
    return this.#db.dialect === "mysql";
  }
}
