/**
 * Remembers which of holdfast's internal queries a server refuses as unsupported or not permitted. All connections of a
 * connector share the record.
 *
 * Each refused query logs an error on the server and may trigger an alert, so function privileges are looked up in the
 * system catalog first. Restrictions that the catalog does not show (Aurora's stub functions, the syntax of
 * PostgreSQL-compatible servers) are learned from the first error, and the query is not sent again.
 *
 * @module
 */

import { Failure } from "../../../../src/model/failure.ts";
import { firstRow, isRefusal, jsonArray, type RunQuery } from "./internal-query.ts";
import { TransactionBlocks } from "./transaction-blocks.ts";
import { evictOldest } from "../protocol/evict-oldest.ts";
import { CATALOG_VALID_MS, MAX_REFUSED } from "./limits.ts";
import { epochMs } from "../../runtimes/prerender.ts";

/**
 * The functions in internal queries that a server may lack, or deny to a role. They must have no overloads, because
 * `to_regproc` looks them up by name alone.
 */
const FUNCTIONS = [
  "pg_backend_pid",
  "pg_conf_load_time",
  "pg_control_checkpoint",
  "pg_control_recovery",
  "pg_control_system",
  "pg_current_wal_flush_lsn",
  "pg_current_wal_insert_lsn",
  "pg_current_wal_lsn",
  "pg_get_replication_slots",
  "pg_is_in_recovery",
  "pg_last_wal_receive_lsn",
  "pg_last_wal_replay_lsn",
  "pg_last_xact_replay_timestamp",
  "pg_ls_waldir",
  "pg_postmaster_start_time",
  "pg_show_all_settings",
  "pg_sleep",
  "pg_stat_get_activity",
  "pg_stat_get_backend_dbid",
  "pg_stat_get_backend_idset",
  "pg_stat_get_db_tuples_deleted",
  "pg_stat_get_db_tuples_inserted",
  "pg_stat_get_db_tuples_updated",
  "pg_stat_get_tuples_deleted",
  "pg_stat_get_tuples_inserted",
  "pg_stat_get_tuples_updated",
  "pg_stat_get_wal_receiver",
  "pg_stat_get_wal_senders",
  "pg_walfile_name",
  "txid_current",
  "txid_current_snapshot",
  "txid_snapshot_xmax",
  "txid_snapshot_xmin",
  "txid_status",
];

/** With tables, of which only an error tells that they are refused. */
const NAMES = [...FUNCTIONS, "pg_subscription", "pg_db_role_setting", "pg_database"];

/** A FROM clause whose column `denied` lists the functions that the role cannot call. */
const CATALOG = `from (select array(
    select name from unnest('{${FUNCTIONS.join()}}'::text[]) as name
    where has_function_privilege(to_regproc(name)::oid, 'execute') is not true
  ) as denied offset 0) as privileges`;
/** The select list for {@link CATALOG}. `random()` bypasses query caches (Hyperdrive caches reads for a minute). */
const DENIED = "select array_to_string(denied, ',') as denied, random() as uncached";

/** SQLSTATEs that the catalog can explain: insufficient privilege, undefined function. */
const IN_CATALOG = ["42501", "42883"];
/**
 * SQLSTATE classes of transient errors, which do not depend on the query: connection, transaction state, authorization,
 * rollback, resources, operator intervention, system; and `lock_not_available`.
 */
const TRANSIENT = /^(?:08|25|28|40|53|57|58|55P03)/;

/** The queries and functions that are refused at one address. */
export class Refusals {
  readonly transactionBlocks: TransactionBlocks = new TransactionBlocks();
  /** Whether a proxy was seen to split the statements before one Sync. It may do so on any later connection. */
  splitsPipelines = false;
  /** The functions that, according to the catalog, do not exist or may not be called by the role. */
  #denied: readonly string[] = [];
  #catalogReadAt = -Infinity;
  /** Function names and query texts that were refused although the catalog does not deny them. */
  readonly #refused = new Set<string>();

  /** Whether the query may be sent: neither its text nor any of its functions is known to be refused. */
  allows(text: string): boolean {
    return !this.#refused.has(text) &&
      !functionsIn(text).some((name) => this.#denied.includes(name) || this.#refused.has(name));
  }

  /** Whether the privileges have never been looked up. */
  get isNew(): boolean {
    return this.#catalogReadAt === -Infinity;
  }

  /** Whether the privileges are to be looked up, for the first time or again. */
  get isExpired(): boolean {
    return epochMs() - this.#catalogReadAt >= CATALOG_VALID_MS;
  }

  /** Reloads the privileges from the catalog, if they have expired. */
  async refresh(runQuery: RunQuery): Promise<void> {
    if (this.isExpired) await this.#queryCatalog(runQuery);
  }

  /**
   * Combines a query with the catalog lookup, to save a round trip. The query runs only if the lookup
   * permits all its functions.
   *
   * A plain CASE cannot guard the query, because PostgreSQL checks function privileges even in a branch that is not
   * taken (`ExecInitFunc`, execExpr.c). The query is therefore passed as a string to the text search function
   * `ts_stat`, which runs it as dynamic SQL and returns the JSON result as a single lexeme. `query_to_xml` could do the
   * same, but does not exist in every build.
   */
  firstQuery(columns: string, from: string): string {
    const query = `select array_to_tsvector(array[json_build_array(${columns})::text]) ${from}`;
    return `${DENIED}, case when not denied && '{${functionsIn(query).join()}}'
      then (select word from ts_stat('${query.replaceAll("'", "''")}')) end as answer ${CATALOG}`;
  }

  /** Reads the row of {@link firstQuery}, and returns the column values, or `undefined` if a privilege is missing. */
  readFirstResult(row: readonly unknown[]): readonly unknown[] | undefined {
    this.#storeDenied(row);
    const values = jsonArray(row[2]);
    return values.length === 0 ? undefined : values;
  }

  /** Runs a query and returns its first row, or `undefined` if the query is refused now or was refused earlier. */
  row(runQuery: RunQuery, text: string): Promise<readonly unknown[] | undefined> {
    // `prepare` is true, because Neon's connector would otherwise open a WebSocket.
    return this.attempt(runQuery, text, async () => firstRow(await runQuery(text, true)));
  }

  /**
   * Runs `work`, which sends `text`. Returns `undefined` if the query is refused now or was refused earlier, and
   * remembers the refusal. Rejects with any other `Failure`.
   */
  async attempt<T>(
    runQuery: RunQuery,
    text: string,
    work: () => Promise<T>,
  ): Promise<T | undefined> {
    if (!this.allows(text)) return undefined;
    try {
      return await work();
    } catch (error) {
      if (!mayBeRefusal(error)) throw error;
      if (isRefusal(error)) await this.#explain(runQuery, text, error);
      else {
        // Some servers refuse with a generic code (XX000, P0001, QuestDB's 00000), which a proxy also uses when it has
        // no server. The error counts as a refusal if `select 1` succeeds and the query then fails again.
        await runQuery("select 1", true).catch(() => Promise.reject(error));
        try {
          return await work();
        } catch (again) {
          if (!mayBeRefusal(again) || again.message !== error.message) throw again;
        }
      }
      this.note(text, error);
      return undefined;
    }
  }

  /**
   * Remembers a refusal. If the error message names exactly one of the query's functions, all queries with that
   * function are blocked. Otherwise only this query text is blocked.
   */
  note(text: string, { code, message }: Failure): void {
    if (!this.allows(text)) return;
    const named = functionsIn(text).filter((name) => message.split(/\W/).includes(name));
    // A syntax error may quote a function name that is merely near the error.
    const [refused = text] = named.length === 1 && code !== "42601" ? named : [];
    this.#refused.add(refused);
    evictOldest(this.#refused, MAX_REFUSED);
  }

  /**
   * Rereads the catalog if a recently revoked privilege could explain the error. A denial found in the catalog expires,
   * unlike an entry of `#refused`, so a later GRANT is noticed.
   */
  async #explain(runQuery: RunQuery, text: string, error: Failure): Promise<void> {
    if (isRefusal(error, IN_CATALOG) && !text.endsWith(CATALOG)) await this.#queryCatalog(runQuery);
  }

  async #queryCatalog(runQuery: RunQuery): Promise<void> {
    this.#storeDenied(await this.row(runQuery, `${DENIED} ${CATALOG}`) ?? []);
  }

  #storeDenied([denied]: readonly unknown[]): void {
    this.#denied = typeof denied === "string" ? denied.split(",") : [];
    this.#catalogReadAt = epochMs();
  }
}

/** Whether the server is a standby. */
export const IN_RECOVERY = "pg_is_in_recovery()";
/**
 * Detects a standby from settings, which need no privilege: `in_hot_standby`, or before PostgreSQL 14
 * `transaction_read_only`.
 */
const BY_SETTINGS = `(coalesce(current_setting('in_hot_standby', true),
  current_setting('transaction_read_only')) = 'on')`;

/** Replaces `pg_is_in_recovery()` with {@link BY_SETTINGS} if the user may not call the function. */
export function withStandbyTest(text: string, refusals: Refusals): string {
  return refusals.allows(IN_RECOVERY) ? text : text.replaceAll(IN_RECOVERY, BY_SETTINGS);
}

function functionsIn(text: string): readonly string[] {
  return NAMES.filter((name) => text.includes(`${name}(`) || text.includes(` ${name}`));
}

/** Whether the error comes from the server, is not transient, and has left the connection usable. */
export function mayBeRefusal(error: unknown): error is Failure {
  return error instanceof Failure && error.origin === "server" && error.connection === "usable" &&
    !TRANSIENT.test(error.code ?? "");
}
