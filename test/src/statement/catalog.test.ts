/**
 * Every function of PostgreSQL's own: a read if it changes nothing, and none if it does. One that a new version brings
 * has to be put into one of the lists here, with what speaks for it, when the server calls it volatile.
 */

import { expect, test } from "vitest";
import { classify } from "../../../src/statement/classify.ts";
import { FUNCTIONS } from "./catalog.ts";

/** They are called volatile for another reason than that they change something. */
const READING: Readonly<Record<string, RegExp>> = {
  "gives another value each time":
    /^(?:clock_timestamp|timeofday|random(?:_normal)?|array_(?:sample|shuffle)|gen_random_uuid|uuidv[47])$/,
  "looks at what no snapshot holds: files, shared memory, other sessions, the place in the log":
    /^pg_(?:(?:get|stat_get|ls|read|control|stat_file|show)(?:_\w+)?|\w+_size|(?:is|last)_\w+|current_logfile|(?:safe_snapshot_)?blocking_pids|lock_status|prepared_xact|stat_have_stats|available_wal_summaries|wal_summary_contents|notification_queue_usage|sequence_last_value|hba_file_rules|ident_file_mappings|jit_available|partition_\w+|x(?:act|id)_\w+|(?:database_)?collation_actual_version)$/,
  "the same of a transaction, a row or the statement itself":
    /^(?:txid_status|currtid2?|current_query|amvalidate|timezone)$/,
  "waits, which does no harm twice": /^pg_sleep(?:_\w+)?$/,
};

/** They change something, or a replica refuses them, or what they tell belongs to one session. */
const ACTING: Readonly<Record<string, RegExp>> = {
  "is there for pg_upgrade, or for initdb":
    /^(?:binary_upgrade_\w+|pg_nextoid|pg_stop_making_pinned_objects|pg_import_system_collations|pg_extension_config_dump)$/,
  "reads or writes large objects": /^lo(?:_\w+|read|write)$/,
  "advances a sequence, or tells how this session did": /^(?:(?:next|set|curr|last)val)$/,
  "runs a text": /^(?:query_to_xml\w*|ts_stat|ts_rewrite)$/,
  "hangs on a cursor": /^cursor_to_xml\w*$/,
  "changes an index or its statistics":
    /^(?:brin_\w+|gin_clean_pending_list|pg_(?:clear|restore)_\w+_stats)$/,
  "takes or gives a lock": /^pg_(?:try_)?advisory_\w+$/,
  "sets for the session, or for the server's random numbers": /^(?:set_config|setseed)$/,
  "acts on the server or on other sessions":
    /^pg_(?:(?:cancel|terminate)_backend|notify|promote|reload_conf|rotate_logfile(?:_old)?|log_\w+|switch_wal|create_restore_point|(?:start|stop)_backup|backup_st(?:art|op)|wal_replay_(?:pause|resume)|export_snapshot|sync_replication_slots)$/,
  "resets or flushes counters": /^pg_stat_(?:reset\w*|clear_snapshot|force_next_flush)$/,
  "changes a replication slot or origin, or may":
    /^pg_(?:(?:copy|create)_(?:logical|physical)_replication_slot|drop_replication_slot|replication_(?:slot|origin)_\w+|logical_(?:slot_\w+|emit_message))$/,
  "takes a transaction number": /^(?:txid_current|pg_current_xact_id)$/,
  "is refused by a replica": /^pg_(?:current_wal_\w*lsn|walfile_name(?:_offset)?)$/,
  "belongs to its session, a trigger or a test of the server":
    /^pg_(?:listening_channels|my_temp_schema|event_trigger_\w+|isolation_test_session_is_blocked|backup_start_time)$/,
};

const reasons = (lists: Readonly<Record<string, RegExp>>, name: string): string[] =>
  Object.entries(lists).filter(([, names]) => names.test(name)).map(([reason]) => reason);

test("classify() treats a PostgreSQL built-in as a read exactly if it has no side effects", () => {
  const wrong: string[] = [];
  for (const { name, volatile } of FUNCTIONS) {
    const acts = reasons(ACTING, name);
    const reads = acts.length === 0 && (!volatile || reasons(READING, name).length > 0);
    if (volatile && !reads && acts.length === 0) wrong.push(`${name}: in none of the lists`);
    for (const text of [`select ${name}(1)`, `select pg_catalog.${name}(1)`]) {
      const { intent, callsUnknown } = classify(text);
      if ((intent === "read") !== reads || callsUnknown === true) wrong.push(`${text}: ${intent}`);
    }
  }
  expect(wrong).toEqual([]);
});

test("classify() recognises operator and type support functions only with the pg_catalog prefix", () => {
  for (const name of ["charge", "point_add", "record_out", "path_add", "json_send"]) {
    expect(classify(`select ${name}(1)`).intent).toBe("write");
    expect(classify(`select pg_catalog.${name}(1)`).intent).toBe("read");
  }
});
