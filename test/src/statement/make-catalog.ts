/**
 * `node test/src/statement/make-catalog.ts postgres://…`: writes `catalog.txt`, the functions and keywords that PostgreSQL
 * brings along, from the catalogs of running servers, one of each major version.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import pg from "pg";

/**
 * All that somebody may call, and not what only stands behind an operator, a type, an aggregate or an index: the server
 * says so in its descriptions.
 */
const FUNCTIONS = `
  with parts (part) as (
    select unnest(array[typinput, typoutput, typreceive, typsend, typmodin, typmodout]::oid[]) from pg_type
    union select unnest(array[aggtransfn, aggfinalfn, aggcombinefn, aggserialfn, aggdeserialfn, aggmtransfn,
                              aggminvtransfn, aggmfinalfn]::oid[]) from pg_aggregate
    union select unnest(array[lanplcallfoid, laninline, lanvalidator]) from pg_language
    union select unnest(array[rngcanonical, rngsubdiff]::oid[]) from pg_range
  )
  select proname as name, max(case provolatile when 'v' then 'volatile' else '' end) as kind
  from pg_proc p
  where pronamespace = 'pg_catalog'::regnamespace
    and not exists (select 1 from parts where part = p.oid)
    and not exists (
      select 1 from unnest(proargtypes || prorettype) a join pg_type t on t.oid = a
      where typname in ('internal', 'cstring', 'trigger', 'event_trigger') or typname like '%\\_handler'
    )
    and coalesce(obj_description(p.oid, 'pg_proc'), '') !~
      '^(implementation of|I/O|\\(internal\\)|hash|less-equal-greater|equal image|(GIN|GiST|SP-GiST|BRIN) |window RANGE|sort support)'
  group by 1`;

const KEYWORDS = "select word as name, 'keyword' as kind from pg_get_keywords()";

interface Found {
  kind: string;
  readonly versions: number[];
}

const found = new Map<string, Found>();
for (const connectionString of process.argv.slice(2)) {
  const client = new pg.Client({ connectionString });
  await client.connect();
  const { rows: [server] } = await client.query<{ version: number }>(
    "select current_setting('server_version_num')::int / 10000 as version",
  );
  for (const text of [FUNCTIONS, KEYWORDS]) {
    const { rows } = await client.query<{ name: string; kind: string }>(text);
    for (const { name, kind } of rows) {
      const key = kind === "keyword" ? `${name} ${kind}` : name;
      const entry = found.get(key) ?? { kind, versions: [] };
      entry.kind ||= kind;
      entry.versions.push(server?.version ?? 0);
      found.set(key, entry);
    }
  }
  await client.end();
}
const versions = [...found.values()].flatMap((entry) => entry.versions);
const all = `${Math.min(...versions)}-${Math.max(...versions)}`;
const lines = [...found].map(([key, { kind, versions }]) => {
  const span = `${Math.min(...versions)}-${Math.max(...versions)}`;
  return [key.split(" ")[0], kind, span === all ? "" : span].filter((part) => part !== "").join(
    " ",
  );
});
writeFileSync(
  join(import.meta.dirname, "catalog.txt"),
  `# PostgreSQL ${all}, pg_proc and pg_get_keywords(); made by make-catalog.ts\n${
    lines.sort((one, other) => one < other ? -1 : 1).join("\n")
  }\n`,
);
