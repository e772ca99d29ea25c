/**
 * Queries a server's version, connection limits and replication settings. The query needs no privileges, so it causes
 * no permission error in the server's log.
 *
 * @module
 */

import { foldName, readQuorum } from "../../../../shared/postgres/admin/standby-names.ts";
import type { ServerSettings } from "../facts.ts";
import { PLATFORM_INDICATORS, type PlatformIndicators, platformOf } from "./platform.ts";
import type { ScalarQuery } from "./queries.ts";

/**
 * Lists the WAL senders, and distinguishes replicas from backup tools and logical subscribers. The `state` column would
 * reveal a base backup, but is null without `pg_read_all_stats`. Backup tools are therefore also recognised by their
 * default `application_name`, which every role can read.
 */
const SENDERS = `select coalesce(json_agg(json_build_object(
    'name', application_name,
    'streams', coalesce(state, 'streaming') = 'streaming',
    'isReplica', coalesce(state, 'streaming') in ('streaming', 'catchup')
      and application_name !~ '^(pg_basebackup|pg_receivewal|barman_.*)$'
      and not exists (select from pg_replication_slots where active_pid = pid and slot_type = 'logical')
  )), '[]') from pg_stat_replication`;

/** The volatile `random()` keeps a caching proxy from serving a stored result. */
const SETTINGS = `select json_build_object(
  'version', current_setting('server_version'),
  'versionNumber', current_setting('server_version_num')::int,
  'database', current_database(),
  'user', current_user,
  'ownAddress', case when inet_server_port() is not null
    then json_build_object('host', host(inet_server_addr()), 'port', inet_server_port()) end,
  'clusterName', current_setting('cluster_name'),
  'roleLimit', (select rolconnlimit from pg_roles where rolname = current_user),
  'databaseLimit', (select datconnlimit from pg_database where datname = current_database()),
  'roleConnections', (select count(*) from pg_stat_activity where usename = current_user),
  'databaseConnections', (select count(*) from pg_stat_activity where datname = current_database()),
  'applyDelay', current_setting('recovery_min_apply_delay', true),
  'hasPrimaryConninfo', case when pg_has_role('pg_read_all_settings', 'usage')
    then current_setting('primary_conninfo', true) <> '' end,
  'readsAllStats', pg_has_role('pg_read_all_stats', 'usage'),
  'standbyNames', current_setting('synchronous_standby_names'),
  'synchronousCommit', (select json_build_object('value', setting, 'source', source)
    from pg_settings where name = 'synchronous_commit'),
  'senders', (${SENDERS}),
  'indicators', ${PLATFORM_INDICATORS}
)::text as settings, random() as uncached`;

/** The JSON that the `SETTINGS` query returns. */
type SettingsJson = Omit<ServerSettings, "platform" | "quorum"> & {
  readonly indicators: PlatformIndicators;
  readonly standbyNames: string;
};

export async function settingsOf(query: ScalarQuery): Promise<ServerSettings> {
  const { indicators, standbyNames, senders, ...settings } = JSON.parse(
    String(await query(SETTINGS)),
  ) as SettingsJson;
  return {
    ...settings,
    quorum: readQuorum(standbyNames),
    senders: senders.map((sender) => ({ ...sender, name: foldName(sender.name) })),
    platform: platformOf(indicators, settings.clusterName),
  };
}

/** The fallback for a server that rejects the `SETTINGS` query: its version, and neutral values for the rest. */
export async function fallbackSettingsOf(query: ScalarQuery): Promise<ServerSettings> {
  const version = String(await query("show server_version"));
  return {
    version,
    versionNumber: 0,
    database: "",
    user: "",
    ownAddress: null,
    clusterName: "",
    roleLimit: -1,
    databaseLimit: -1,
    roleConnections: 0,
    databaseConnections: 0,
    applyDelay: null,
    hasPrimaryConninfo: null,
    readsAllStats: true,
    quorum: readQuorum(""),
    synchronousCommit: { value: "on", source: "default" },
    senders: [],
    platform: undefined,
  };
}
