import { expect, test } from "vitest";
import { columnValues } from "../../../../../adapters/shared/postgres/sql/column-values.ts";

test.each<[string, number[]]>([
  ["insert into t values ($1)", [1]],
  ["INSERT INTO t (a, b) VALUES ($1, $2), ($3, 'x, $9'), (default, $4)", [1, 2, 3, 4]],
  ["insert into t (a) values (md5($1)), ($2 || 'x'), ($3::text), (-$4), (($5))", []],
  ["with new as (insert into t values ($1) returning a) select $2 from new where b = $3", [1]],
  ["insert into t values ($1) on conflict (a) do update set b = $2, c = $3 where t.d = $4", [
    1,
    2,
    3,
  ]],
  ["update t set a = $1, b = f($2), c = $3 where d = $4", [1, 3]],
  ["update t set (a, b) = ($1, $2) from (values ($3)) v (c)", [1, 2]],
  ["update t set a = $1", [1]],
  ["update t set a = b = $1 or $2", []],
  [
    "merge into t using s on t.a = $1 when matched then update set b = $2 when not matched then insert values ($3)",
    [2, 3],
  ],
  ["insert into t select $1", []],
  ["insert into t select a from (values ($1)) v (a)", []],
  ["select $1, length($2)", []],
  ["insert into t values (e'\\'', '''', $$ ( $$, $x$ $1 $x$, \"a)\", $1) -- $2", [1]],
  ["/* values ( */ insert into t /* ( */ values ( /* the first */ $1 /* of two */, $2)", [1, 2]],
  ["do $$ begin end $$", []],
  ["", []],
])("columnValues() finds the parameters that are column values in: %s", (text, places) => {
  expect([...columnValues(text)]).toEqual(places);
});
