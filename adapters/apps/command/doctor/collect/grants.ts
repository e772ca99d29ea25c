/**
 * Finds the privileges that the connected role still needs to perform a failover.
 *
 * @module
 */

import { FUNCTIONS, PARAMETERS } from "../../../../shared/postgres/admin/privileges.ts";
import type { ServerSettings } from "../facts.ts";
import type { ScalarQuery } from "./queries.ts";

/** `GRANT ALTER SYSTEM ON PARAMETER` exists since PostgreSQL 15. Older versions need a superuser for a failover. */
const GRANTS_SINCE = 150_000;

/** The role's privileges. The arrays are in the order of `FUNCTIONS` and `PARAMETERS`. */
interface RolePrivileges {
  readonly role: string;
  readonly isSuperuser: boolean;
  readonly monitors: boolean;
  readonly functions: readonly boolean[];
  readonly parameters: readonly boolean[];
}

/** Returns the SQL lines that grant the missing privileges; empty if the role has them all. */
export async function missingGrants(
  query: ScalarQuery,
  { versionNumber }: ServerSettings,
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
  const privileges = JSON.parse(String(await query(text))) as RolePrivileges; // the query builds this shape
  if (privileges.isSuperuser) return [];
  if (parameters.length === 0) return [`alter role ${privileges.role} superuser;`];
  const lacks = (names: readonly string[], has: readonly boolean[]): string =>
    names.filter((_, i) => has[i] !== true).join(", ");
  const functions = lacks(FUNCTIONS, privileges.functions);
  const settings = lacks(PARAMETERS, privileges.parameters);
  return [
    ...privileges.monitors ? [] : [`grant pg_monitor to ${privileges.role};`],
    ...functions === "" ? [] : [`grant execute on function ${functions} to ${privileges.role};`],
    ...settings === ""
      ? []
      : [`grant alter system on parameter`, `  ${settings}`, `  to ${privileges.role};`],
  ];
}
