/**
 * Side effects of built-in functions: the functions with which a `SELECT` is not a read.
 *
 * @module
 */

import { lazy } from "../../model/lazy.ts";
import type { Dialect } from "../../model/statement.ts";
import { type Finding, session, writing } from "../finding.ts";
import { byWord } from "../word-table.ts";

const SEQUENCE = writing("advances a sequence");
const LARGE_OBJECT = writing("works on large objects");
/** The effect of `query_to_xml()` and its like. */
export const RUNS_TEXT: Finding = writing("runs a text as SQL, which may write");
const OTHER_SERVER = writing("runs statements on another server");
const ACTS = writing("acts on the server, or is not known not to");
const LOCK_IN_TRANSACTION = writing("takes a lock that counts on one server only");
const LOCK_ON_CONNECTION = session("takes a lock on its connection", true);
const LOCK_RELEASE = session("releases a lock of its connection");
const ON_CONNECTION = session("changes its connection", true);
const MEMORY = session("reads what its connection remembers");

/** PostgreSQL's functions that take a lock of the session, release one, and set something for later statements. */
export const LOCKING =
  "pg_advisory_lock pg_advisory_lock_shared pg_try_advisory_lock pg_try_advisory_lock_shared";
export const UNLOCKING = "pg_advisory_unlock pg_advisory_unlock_shared pg_advisory_unlock_all";
export const SETTING =
  "setseed set_limit isn_weak dblink_connect dblink_connect_u dblink_open pg_replication_origin_session_setup";

const postgresEffects = lazy((): ReadonlyMap<string, Finding> =>
  byWord([
    ["nextval setval", SEQUENCE],
    ["currval lastval", session("reads what its connection remembers of a sequence")],
    ["loread lowrite", LARGE_OBJECT],
    [
      "query_to_xml query_to_xmlschema query_to_xml_and_xmlschema ts_stat ts_rewrite connectby " +
      "crosstab crosstab2 crosstab3 crosstab4 crosstabn xpath_table",
      RUNS_TEXT,
    ],
    [
      "brin_summarize_new_values brin_summarize_range brin_desummarize_range gin_clean_pending_list",
      writing("changes an index"),
    ],
    ["txid_current pg_current_xact_id", writing("takes a transaction number")],
    ["cursor_to_xml cursor_to_xmlschema pg_listening_channels pg_my_temp_schema", MEMORY],
    [
      `set_config ${SETTING} pg_create_logical_replication_slot ` +
      "pg_create_physical_replication_slot pg_copy_logical_replication_slot " +
      "pg_copy_physical_replication_slot",
      ON_CONNECTION,
    ],
    [LOCKING, LOCK_ON_CONNECTION],
    ["pg_advisory_xact_lock pg_advisory_xact_lock_shared", LOCK_IN_TRANSACTION],
    ["pg_try_advisory_xact_lock pg_try_advisory_xact_lock_shared", LOCK_IN_TRANSACTION],
    [UNLOCKING, LOCK_RELEASE],
  ])
);

/**
 * The `pg_` functions that only read: those of PostgreSQL 18's catalog, each tried on a real standby
 * (`test/src/statement/standby.test.ts`). Any other one, also one of a later version, may act on the server.
 */
const READ_ONLY_FUNCTIONS =
  /^pg_(?:(?:get|stat_get|stat_have|ls|read|size|control|timezone|index|indexam|partition|show_all|is|has|encoding|snapshot|lsn|identify|input|relation|tablespace|available|blocking|safe_snapshot|prepared|extension_update|hba_file|ident_file|settings_get|stat_statements|column|last_wal|last_xact|last_committed_xact|mcv_list_items|show_replication_origin_status|wal_summary_contents|sequence|buffercache_(?:pages|summary|usage))(?:_\w+|s)?|\w+_is_visible|\w+_size|typeof|backend_pid|basetype|char_to_encoding|client_encoding|collation_for|collation_actual_version|database_collation_actual_version|conf_load_time|config|postmaster_start_time|current_snapshot|current_xact_id_if_assigned|visible_in_snapshot|describe_object|jit_available|numa_available|lock_status|wal_lsn_diff|split_walfile_name|options_to_table|filenode_relation|sleep|sleep_for|sleep_until|trigger_depth|xact_status|xact_commit_timestamp|xact_commit_timestamp_origin|current_logfile|notification_queue_usage|cursor|stat_file|freespace)$/;

const mysqlEffects = lazy((): ReadonlyMap<string, Finding> =>
  byWord([
    ["get_lock", LOCK_ON_CONNECTION],
    ["release_lock release_all_locks", LOCK_RELEASE],
    ["is_free_lock is_used_lock", LOCK_IN_TRANSACTION],
    ["last_insert_id found_rows row_count lastval", MEMORY],
    ["nextval setval", SEQUENCE],
  ])
);

const MYSQL_ACTING =
  /^(?:group_replication_|asynchronous_connection_failover_|keyring_key_|version_tokens_|service_|audit_log_|set_firewall_|mysql_firewall_)/;

/** The side effect of a built-in function; `undefined`: none is known. */
export function effectOf(name: string, dialect: Dialect): Finding | undefined {
  if (dialect === "mysql") {
    const folded = name.toLowerCase();
    return mysqlEffects().get(folded) ?? (MYSQL_ACTING.test(folded) ? ACTS : undefined);
  }
  const known = postgresEffects().get(name);
  if (known) return known;
  if (name.startsWith("pg_")) {
    return READ_ONLY_FUNCTIONS.test(name) && !name.endsWith("_reset") ? undefined : ACTS;
  }
  if (name.startsWith("lo_")) return LARGE_OBJECT;
  if (name.startsWith("dblink") || name.startsWith("postgres_fdw_")) return OTHER_SERVER;
  return /^(?:binary_upgrade_|heap_force_|autoprewarm_)/.test(name) ? ACTS : undefined;
}

/** What a built-in function does to its session. A replication `slot` belongs to the session only if it is temporary. */
export function stateOf(
  name: string,
  dialect: Dialect,
): "lock" | "setting" | "slot" | "other" | undefined {
  const effect = effectOf(name, dialect);
  if (effect === LOCK_ON_CONNECTION) return "lock";
  if (effect !== ON_CONNECTION) return undefined;
  return name === "set_config" ? "setting" : name.endsWith("_slot") ? "slot" : "other";
}
