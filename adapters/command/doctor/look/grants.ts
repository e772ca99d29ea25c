/**
 * What a role lacks to carry out a failover.
 *
 * @module
 */

import { FUNCTIONS, PARAMETERS } from "../../../postgres/admin/privileges.ts";
import type { Settings } from "../facts.ts";
import type { AskOne } from "./questions.ts";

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
