/**
 * Queries the system catalog for the functions, views and tables that may leave session state, either directly or
 * through the functions, triggers, rules, policies, defaults and casts that they use.
 *
 * The query locks no user table, so a migration cannot block it. It searches the stored expression trees, because
 * `pg_get_viewdef()` takes such locks and `pg_depend` omits built-in functions.
 *
 * @module
 */

import { LOCKING, SETTING, UNLOCKING } from "../../../src/statement/functions/effects.ts";
import { patterns } from "../../../src/statement/session/code.ts";

/**
 * One row of the catalog query's result. `kind` determines the meaning of `name`:
 *
 * - `version`: a fingerprint of the catalog. If it equals the argument of `catalogQuery`, no other rows are returned.
 * - `function`: a user-defined function, whether or not it leaves session state.
 * - `operator`: an operator whose function leaves session state.
 * - `write`: a table or view that leaves session state only when written to, for example through a trigger.
 * - `read`: an object that may leave session state in any statement that names it, even in a read.
 *
 * A `read` object is a table, a view, a type (through a cast or constraint), or a function with a row argument, which
 * can be called without parentheses as `row.name`.
 *
 * `state` is `sets` if the object may change a setting, and `holds` if it may acquire a resource such as an advisory
 * lock. It is `compiled` for a volatile C function, whose source cannot be searched, and `null` if no state was found.
 */
export type CatalogRow = readonly [
  kind: "version" | "function" | "operator" | "read" | "write",
  name: string,
  state: "sets" | "holds" | "compiled" | null,
];

/** Selects objects created after `initdb` (FirstNormalObjectId in PostgreSQL's `transam.h`). */
const USER_DEFINED = "oid >= 16384";

const { comment: COMMENT, dynamic: DYNAMIC, holds: HOLDS, sets: SETS } = patterns();
const FUNCTIONS = `set_config ${SETTING} ${LOCKING} ${UNLOCKING}`.split(" ").map(literal).join();

const VERSIONS = [
  `pg_proc where ${USER_DEFINED}`,
  `pg_rewrite where ${USER_DEFINED}`,
  `pg_operator where ${USER_DEFINED}`,
  `pg_cast where ${USER_DEFINED}`,
  "pg_constraint where contypid <> 0",
  "pg_trigger",
  "pg_policy",
  "pg_attrdef",
  "pg_class where relhasrules or relhastriggers or relrowsecurity",
].map((rows) => `(select sum(xmin::text::int8) from ${rows})`);

/** Builds the catalog query. `version` is the fingerprint from the previous result. */
export const catalogQuery = (version: string): string =>
  `with recursive
version as (select concat_ws(' ', ${VERSIONS.join(", ")}) as version),
routine as (
  select p.oid, proname, provolatile = 'v' as is_volatile, lanname in ('c', 'internal') as is_compiled,
    lanname in ('sql', 'plpgsql') as is_readable,
    lower(prosrc || ';' || regexp_replace(prosrc, ${pattern(COMMENT)}, ' ', 'g')) as source,
    case when prosrc = '' then to_jsonb(p) ->> 'prosqlbody' end as tree
  from pg_proc p join pg_language l on l.oid = prolang where p.${USER_DEFINED}),
part (class, id, owner, on_read, tree) as (
  select 'pg_proc'::regclass, oid, oid, true, tree from routine
  union all select 'pg_rewrite', oid, ev_class, ev_type = '1', ev_action::text from pg_rewrite
    where ${USER_DEFINED} and (select relkind from pg_class where oid = ev_class) <> 'm'
  union all select 'pg_operator', oid, oid, true, '' from pg_operator where ${USER_DEFINED}
  union all select 'pg_policy', oid, polrelid, true, concat(polqual, polwithcheck) from pg_policy
  union all select 'pg_trigger', oid, tgrelid, false, '' from pg_trigger where not tgisinternal
  union all select 'pg_attrdef', oid, adrelid, false, adbin::text from pg_attrdef
  union all select 'pg_constraint', oid, greatest(conrelid, contypid), contypid <> 0, conbin::text
    from pg_constraint where contype = 'c'
  union all select 'pg_cast', oid, greatest(castsource, casttarget), true, '' from pg_cast where ${USER_DEFINED}),
uses (owner, used, on_read) as (
  select owner, refobjid, on_read from part join pg_depend on classid = class and objid = id
  union all select confrelid, conrelid, false from pg_constraint
    where confdeltype in ('c', 'n', 'd') or confupdtype in ('c', 'n', 'd')
  union all select objid, refobjid, true from pg_depend
    where classid = 'pg_class'::regclass and refclassid = 'pg_type'::regclass and deptype = 'n'
  union all select inhparent, inhrelid, false from pg_inherits),
name (id, name) as (
  select oid, proname from routine union all select oid, relname from pg_class where ${USER_DEFINED}
  union all select oid, typname from pg_type where ${USER_DEFINED} and typrelid = 0),
stateful (id, on_read, state) as (
  select oid, true, 'sets' from routine
    where not is_compiled and (source ~ ${pattern(SETS)} or is_volatile and (source ~ ${
    pattern(DYNAMIC)
  } or not is_readable))
  union select oid, true, 'holds' from routine where not is_compiled and source ~ ${pattern(HOLDS)}
  union select owner, on_read, case when proname like '%advisory%' then 'holds' else 'sets' end
    from part join pg_proc f on strpos(tree, ':funcid ' || f.oid || ' ') > 0
    where proname in (${FUNCTIONS})
  union select next.id, next.on_read, s.state from stateful s, lateral (
    select owner, s.on_read and uses.on_read or owner in (select oid from routine) from uses
      where used = s.id
    union all select r.oid, true from name n, routine r
      where n.id = s.id and not is_compiled and (s.on_read or is_volatile)
        and case when strpos(source, lower(n.name)) > 0
          then source ~ (E'(?<!\\\\w)' || regexp_replace(lower(n.name), E'\\\\W', '.', 'g') || E'(?!\\\\w)') end
  ) next (id, on_read))
select 'version', version, null from version
union all select * from (
  select 'function', proname::text,
    case when is_compiled and is_volatile then 'compiled' else state end
  from routine left join stateful on id = oid
  union select case when on_read then 'read' else 'write' end, relname, state
  from stateful join pg_class on id = oid
  union select 'read', typname, state from stateful join pg_type on id = oid
  union select 'operator', oprname, state from stateful join pg_operator on id = oid
  union select 'read', proname, state from stateful join pg_proc p on id = p.oid
    join pg_type t on t.oid = proargtypes[0] where typtype in ('c', 'p')
) objects where (select version from version) <> ${literal(version)}`;

/** Converts a JavaScript pattern to an SQL literal. PostgreSQL writes a word boundary as \y. */
function pattern(source: string): string {
  return literal(source.replaceAll("\\b", "\\y"));
}

function literal(text: string): string {
  return `E'${text.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;
}
