/**
 * What a server says of its version and its limits, and of the role that asks.
 *
 * @module
 */

import type { Settings } from "../facts.ts";
import { FUNCTIONS, PARAMETERS } from "../../../postgres/admin/privileges.ts";

/** Asks one question; resolves to the one value of its one row. */
export type AskOne = (text: string) => Promise<unknown>;

/** Roles that only one platform has. */
const PLATFORMS: Readonly<Record<string, string>> = {
  rds_superuser: "Amazon RDS",
  cloudsqlsuperuser: "Cloud SQL",
  alloydbsuperuser: "AlloyDB",
  azure_pg_admin: "Azure Database",
  neon_superuser: "Neon",
  supabase_admin: "Supabase",
  avnadmin: "Aiven",
  doadmin: "DigitalOcean",
};

const SETTINGS = `select json_build_object(
  'version', current_setting('server_version'),
  'versionNumber', current_setting('server_version_num')::int,
  'database', current_database(),
  'user', current_user,
  'roleLimit', (select rolconnlimit from pg_roles where rolname = current_user),
  'databaseLimit', (select datconnlimit from pg_database where datname = current_database()),
  'isPaused', case when pg_is_in_recovery() then pg_is_wal_replay_paused() else false end,
  'applyDelay', current_setting('recovery_min_apply_delay', true),
  'canFollow', case when pg_has_role('pg_read_all_settings', 'usage')
    then current_setting('primary_conninfo', true) <> '' end,
  'platform', (select rolname from pg_roles
    where rolname in (${Object.keys(PLATFORMS).map((role) => `'${role}'`).join(", ")}) limit 1)
)::text as settings`;

/** As the question builds it. */
type Told = Omit<Settings, "platform"> & { readonly platform: string | null };

export async function settingsOf(ask: AskOne): Promise<Settings> {
  const { platform, ...told } = JSON.parse(String(await ask(SETTINGS))) as Told;
  return { ...told, platform: PLATFORMS[platform ?? ""] };
}

/** Of a server that does not know all of that: its version, and nothing that a finding would be made of. */
export async function plainSettingsOf(ask: AskOne): Promise<Settings> {
  const version = String(await ask("show server_version"));
  return {
    version,
    versionNumber: 0,
    database: "",
    user: "",
    roleLimit: -1,
    databaseLimit: -1,
    isPaused: false,
    applyDelay: null,
    canFollow: null,
    platform: undefined,
  };
}

/** Since then a role can be granted the settings that a failover changes. */
const GRANTS_SINCE = 150_000;

/** What the role may, in the order of the lists above. */
interface Rights {
  readonly role: string;
  readonly isSuperuser: boolean;
  readonly monitors: boolean;
  readonly functions: readonly boolean[];
  readonly parameters: readonly boolean[];
}

/** The statements that let the role carry out a failover; none: it may. */
export async function missingGrants(
  ask: AskOne,
  { versionNumber }: Settings,
): Promise<readonly string[]> {
  const parameters = versionNumber >= GRANTS_SINCE ? PARAMETERS : [];
  const text = `select json_build_object(
    'role', quote_ident(rolname),
    'isSuperuser', rolsuper,
    'monitors', pg_has_role('pg_monitor', 'usage'),
    'functions', json_build_array(${
    FUNCTIONS.map((name) => `has_function_privilege('${name}', 'execute')`).join()
  }),
    'parameters', json_build_array(${
    parameters.map((name) => `has_parameter_privilege('${name}', 'alter system')`).join()
  }))::text as rights from pg_roles where rolname = current_user`;
  const rights = JSON.parse(String(await ask(text))) as Rights; // as the question builds it
  if (rights.isSuperuser) return [];
  if (parameters.length === 0) return [`alter role ${rights.role} superuser;`];
  const lacks = (names: readonly string[], has: readonly boolean[]): string =>
    names.filter((_, i) => has[i] !== true).join(", ");
  const functions = lacks(FUNCTIONS, rights.functions);
  const settings = lacks(PARAMETERS, rights.parameters);
  return [
    ...rights.monitors ? [] : [`grant pg_monitor to ${rights.role};`],
    ...functions === "" ? [] : [`grant execute on function ${functions} to ${rights.role};`],
    ...settings === ""
      ? []
      : [`grant alter system on parameter`, `  ${settings}`, `  to ${rights.role};`],
  ];
}
