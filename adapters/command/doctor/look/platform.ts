/**
 * Who runs the servers, by signs that every role can see.
 *
 * @module
 */

import type { Platform } from "../facts.ts";

/** Roles that only one provider has. */
const PROVIDERS: Readonly<Record<string, string>> = {
  rds_superuser: "Amazon RDS",
  cloudsqlsuperuser: "Cloud SQL",
  alloydbsuperuser: "AlloyDB",
  azure_pg_admin: "Azure Database",
  neon_superuser: "Neon",
  supabase_admin: "Supabase",
  avnadmin: "Aiven",
  doadmin: "DigitalOcean",
};

/** Patroni's own sessions; newer versions have the last two. */
const PATRONI_SESSIONS = ["Patroni", "Patroni heartbeat", "Patroni restapi"];
/**
 * Patroni starts the server with these as arguments, also where they have their default values (`CMDLINE_OPTIONS`,
 * `patroni/postgresql/config.py`). That shows while Patroni itself is down.
 */
const PATRONI_ARGUMENTS = [
  "cluster_name",
  "hot_standby",
  "max_locks_per_transaction",
  "max_prepared_transactions",
  "track_commit_timestamp",
  "wal_level",
];

const listOf = (names: readonly string[]): string => names.map((name) => `'${name}'`).join(", ");

/** An SQL expression for {@link Signs}. CloudNativePG writes the hash of each configuration into that configuration. */
export const PLATFORM_SIGNS: string = `json_build_object(
  'isPatroni', exists (select from pg_stat_activity where application_name in (${
  listOf(PATRONI_SESSIONS)
}))
    or (select count(*) = ${PATRONI_ARGUMENTS.length} from pg_settings
      where source = 'command line' and name in (${listOf(PATRONI_ARGUMENTS)})),
  'isCloudNativePg', current_setting('cnpg.config_sha256', true) is not null,
  'providerRole', (select min(rolname::text) from pg_roles
    where rolname in (${listOf(Object.keys(PROVIDERS))})),
  'allowsAlterSystem', current_setting('allow_alter_system', true) is distinct from 'off')`;

export interface Signs {
  readonly isPatroni: boolean;
  readonly isCloudNativePg: boolean;
  readonly providerRole: string | null;
  readonly allowsAlterSystem: boolean;
}

/** A provider's role counts least: it moves with a dump. */
export function platformOf(signs: Signs, cluster: string): Platform | undefined {
  if (signs.isPatroni) return { kind: "patroni", name: "Patroni", cluster };
  if (signs.isCloudNativePg) return { kind: "cloudNativePg", name: "CloudNativePG", cluster };
  const provider = PROVIDERS[signs.providerRole ?? ""];
  if (provider !== undefined) return { kind: "hosted", name: provider, cluster };
  return signs.allowsAlterSystem ? undefined : { kind: "unnamed", name: "unknown", cluster };
}
