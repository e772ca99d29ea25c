/**
 * Queries the system catalog for the functions that some names may run: directly, or through rules, policies, triggers,
 * defaults, constraints, casts, partitions and cascading foreign keys. Each step uses an index.
 *
 * The query locks no user table, so a migration cannot block it. It searches the stored expression trees, because
 * `pg_get_viewdef()` takes such locks and `pg_depend` omits built-in functions.
 *
 * @module
 */

/**
 * A function that the name at `position` (from 1) may run. A built-in or compiled one has no `source`. `targets` has the
 * tables and the arguments of the triggers that run it.
 */
export type CatalogRow = readonly [
  position: string,
  name: string,
  volatility: string,
  language: string,
  source: string | null,
  targets: string | null,
];

/**
 * Builds the query for names from `names.ts`.
 *
 * - OIDs from 16384 are those of objects created after `initdb` (FirstNormalObjectId in PostgreSQL's `transam.h`).
 * - A condition such as `n + 0 = n` is always true, but the planner expects few rows from it. With its usual estimate
 *   for a recursive query, it would scan whole catalogs and spend seconds on JIT compilation.
 * - The functions 1646 to 1653 carry out a foreign key's CASCADE, SET NULL and SET DEFAULT.
 * - `offset 0` keeps a subquery from becoming a join.
 */
export const catalogQuery = (names: readonly string[]): string =>
  `with recursive used (n, class, id, writes, target) as (
select n, class, id, kind in ('w', 'p'), '' collate "C" from (
  select n, left(key, 1) kind, substr(key, 2)::name as name
  from unnest((select array[${
    names.map(literal).join()
  }])) with ordinality k (key, n) where n + 0 = n offset 0
) k, lateral (
  select tableoid, oid from pg_class where kind in ('r', 'w') and relname = name
  union all select tableoid, oid from pg_class where kind = 'p'
    and relname > name and relname < (name || '~')::name and relkind <> 'i' and not relispartition
  union all select tableoid, oid from pg_type where kind in ('r', 'w') and typname = name
    and (typrelid = 0 or oid in (select greatest(castsource, casttarget) from pg_cast))
  union all select tableoid, oid from pg_operator where kind = 'r' and oprname = name
  union all select tableoid, oid from pg_proc where proname = name and prorettype <> 'trigger'::regtype
    and (kind < 'p' or (select typtype in ('c', 'p') from pg_type where oid = proargtypes[0])) offset 0
) root (class, id) where (id >= 16384 or class = 'pg_type'::regclass) and id::int8 = id and class::int8 = class
union select n, next.* from used, lateral (
  select next.*, part.writes, part.target from (
    select class, id, null, false, '' where class <> 'pg_proc'::regclass
    union all select class, id, case when prosrc = '' then to_jsonb(p) ->> 'prosqlbody' end, provolatile = 'v', ''
      from pg_proc p where class = 'pg_proc'::regclass and id >= 16384 and oid = id
    union all select tableoid, oid, conbin::text, false, '' from pg_constraint
      where class = 'pg_type'::regclass and contypid = id and conrelid = 0
    union all select tableoid, oid, null, false, '' from pg_cast
      where class = 'pg_type'::regclass and oid >= 16384 and greatest(castsource, casttarget) = id
    union all select part.* from pg_class, lateral (
      select tableoid, oid, ev_action::text, writes, '' from pg_rewrite
        where relhasrules and relkind <> 'm' and ev_class = id and (writes or ev_type = '1')
      union all select tableoid, oid, concat(polqual, polwithcheck), false, '' from pg_policy
        where relrowsecurity and polrelid = id
      union all select tableoid, oid, tgqual::text, false,
        concat(case when not relispartition then quote_ident(relname) end, ' ', encode(tgargs, 'escape'))
        from pg_trigger where writes and tgrelid = id and tgfoid >= 16384
      union all select tableoid, oid, adbin::text, false, '' from pg_attrdef where writes and adrelid = id
      union all select tableoid, oid, conbin::text, false, '' from pg_constraint
        where writes and conrelid = id and contype = 'c' offset 0
    ) part (class, id, tree, writes, target) where used.class = 'pg_class'::regclass and oid = used.id offset 0
  ) part (class, id, tree, writes, target), lateral (
    select refclassid, refobjid from pg_depend where classid = part.class and objid = part.id
      and deptype <> 'a' and refobjid <> used.id and refclassid <> 'pg_namespace'::regclass
    union all select 'pg_proc'::regclass, split_part(call, ' ', 1)::oid
      from unnest((string_to_array(tree, ':funcid '))[2:]) call offset 0
  ) next where part.id::int8 = part.id
  union all select class, tgconstrrelid, true, '' from pg_trigger
    where writes and tgrelid = id and tgfoid in (1646, 1647, 1650, 1651, 1652, 1653)
  union all select class, unnest(array(select inhrelid from pg_inherits where inhparent = id)), true, ''
    from pg_class where writes and oid = id and relhassubclass
) next)
select n, p.*, string_agg(distinct nullif(target, ''), ' ') from used, lateral (
  select proname, provolatile, (select lanname from pg_language where oid = prolang),
    case when oid >= 16384 and prolang > 13 then prosrc end
  from pg_proc where oid = id offset 0
) p where class = 'pg_proc'::regclass group by 1, 2, 3, 4, 5`;

/** Leaves no quote inside the literal, so that no setting or encoding can end it early. */
function literal(text: string): string {
  return `E'${text.replaceAll("\\", "\\x5c").replaceAll("'", "\\x27")}'`;
}
