/**
 * Detects the cluster manager or cloud provider, from indicators that need no privileges to read.
 *
 * @module
 */

import type { DatabasePlatform } from "../database-platform.ts";

/** Maps each provider-specific role name to its provider. */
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

/** The `application_name` of Patroni's connections. Newer versions use the last two names. */
const PATRONI_SESSIONS = ["Patroni", "Patroni heartbeat", "Patroni restapi"];
/**
 * Patroni passes these settings on the server's command line, even at their default values (`CMDLINE_OPTIONS` in
 * `patroni/postgresql/config.py`). The settings therefore reveal a Patroni-managed server even while the Patroni
 * process is down.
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

/**
 * An SQL expression that returns {@link PlatformIndicators}. CloudNativePG is recognised by the setting in which it
 * stores the configuration's hash.
 */
export const PLATFORM_INDICATORS: string = `json_build_object(
  'isPatroni', exists (select from pg_stat_activity where application_name in (${
  listOf(PATRONI_SESSIONS)
}))
    or (select count(*) = ${PATRONI_ARGUMENTS.length} from pg_settings
      where source = 'command line' and name in (${listOf(PATRONI_ARGUMENTS)})),
  'isCloudNativePg', current_setting('cnpg.config_sha256', true) is not null,
  'providerRole', (select min(rolname::text) from pg_roles
    where rolname in (${listOf(Object.keys(PROVIDERS))})),
  'allowsAlterSystem', current_setting('allow_alter_system', true) is distinct from 'off')`;

export interface PlatformIndicators {
  readonly isPatroni: boolean;
  readonly isCloudNativePg: boolean;
  readonly providerRole: string | null;
  readonly allowsAlterSystem: boolean;
}

/**
 * Identifies the platform. Patroni and CloudNativePG are tested first, because a provider-specific role such as
 * `rds_superuser` may merely have been restored from a dump.
 */
export function platformOf(
  indicators: PlatformIndicators,
  cluster: string,
): DatabasePlatform | undefined {
  if (indicators.isPatroni) return { kind: "patroni", name: "Patroni", cluster };
  if (indicators.isCloudNativePg) return { kind: "cloudNativePg", name: "CloudNativePG", cluster };
  const provider = PROVIDERS[indicators.providerRole ?? ""];
  if (provider !== undefined) return { kind: "hosted", name: provider, cluster };
  return indicators.allowsAlterSystem ? undefined : { kind: "unnamed", name: "unknown", cluster };
}
