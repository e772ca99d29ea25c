/**
 * Topics about rows, values, errors and the schema.
 *
 * @module
 */

import { fragment, MARK } from "../program.ts";
import { all, type Topic, withEach } from "./topic.ts";
import { castValues } from "./values.ts";

/** Every program has it. */
export const TABLES_TOPIC: Topic = {
  expressions: [fragment("1"), fragment("shop.note(¤)", [], MARK)],
  sources: [
    fragment("item where id = ¤", [], 1),
    fragment("shop.audited where n = ¤", [], MARK),
  ],
  statements: [
    fragment("select * from item order by id"),
    fragment("select count(*) from shop.entry", ["ordered"]),
    fragment("insert into shop.entry values (¤)", [], MARK),
    fragment("update item set amount = amount + ¤ where id = 1", ["writes", "ordered"], 1),
  ],
};

const writes: Topic = {
  expressions: [fragment("(select count(*) from shop.entry)", ["ordered"])],
  sources: [
    fragment("shop.audited_twice_removed where n = ¤", [], MARK),
    fragment("shop.note(¤)", [], MARK),
    fragment("shop.unlogged"),
    fragment("item where id = 1 for update", ["ordered"]),
  ],
  statements: [
    ...all(
      ["writes", "ordered"],
      "delete from item where id > 1 returning id",
      "insert into item values (3, 'Cy', 9, 0) on conflict (id) do update set amount = item.amount + 1",
      "merge into item using (values (2)) as s (id) on item.id = s.id when matched then delete",
      "update item set amount = 0 where false returning *",
    ),
    fragment(
      "with w as (insert into shop.entry values (¤) returning mark) select * from w",
      [],
      MARK,
    ),
    fragment(
      "explain (analyze, costs off, timing off, summary off, buffers off) select shop.note(¤)",
      [],
      MARK,
    ),
    fragment("analyze shop.login", ["ordered"]),
    fragment("select mark from shop.entry order by 1 desc limit 2", ["ordered"]),
  ],
  outside: all([], "update shop.item set amount = amount + 100"),
};

const values: Topic = { generated: castValues };

const shapes: Topic = {
  expressions: all([], `('{"a":1}'::jsonb ? 'a')`, "'?; $1'::text", "row(1, 'a')", "null::text"),
  statements: [
    ...all(["script"], "", ";", "-- nothing"),
    ...all(
      [],
      "select",
      "select from item",
      "select 1 as a, 2 as a",
      'select 1 as "__proto__", 2 as "constructor", 3 as "0"',
      "select n from public.numbers where n <= 1500 order by n",
      "select * from item where false",
      "show server_encoding",
    ),
    ...withEach("select ¤ as untyped", [], "a", null),
    ...withEach("select ¤ as untyped", ["converted"], 1, true),
    ...withEach("select id from item where id = any(¤) order by id", [], [1, 2], []),
    ...withEach("select id from item order by id limit ¤", [], 1, null),
  ],
};

/** Codes from which holdfast concludes something about a server, a connection or a prepared statement. */
const TELLING_CODES = ["40001", "40P01", "55P03", "57014", "25006", "0A000", "26000", "42883"];

const errors: Topic = {
  expressions: [
    ...withEach("(1 / ¤::int)", [], 0),
    ...withEach("¤::int", [], "one", "in", "99999999999"),
    ...all([], "missing", "missing(1)", "(-1)::shop.positive", "shop.run('select missing')"),
    ...["P0001", ...TELLING_CODES].map((code) => fragment("shop.fail(¤, ¤)", [], code, "ail")),
  ],
  statements: [
    ...all([], "selec 1", "select 'é', from from", "select * from missing", "select 'open"),
    ...all([], "select $1::int", "select * from pg_authid"),
    ...withEach("insert into item values (4, ¤, 1, 1)", ["writes", "ordered"], "Ann", null, "e"),
    ...withEach("update item set amount = ¤ where id = 1", ["writes", "ordered"], -1),
    ...withEach("insert into shop.ticket (item) values (¤)", ["writes", "ordered"], 99),
  ],
};

const MIGRATIONS = all(
  ["ddl"],
  "alter table shop.item alter name type public.citext",
  "alter table shop.item alter code type text",
  "alter table shop.item alter amount type numeric",
  "alter table shop.item add column if not exists extra int default 5",
  "alter table shop.item drop column if exists code",
  "alter type shop.mood rename to old_mood; create type shop.mood as enum ('ok', 'sad', 'new')",
  "drop function shop.label; create function shop.label() returns int language sql return 1",
);

const migrations: Topic = {
  expressions: [fragment("label()"), ...withEach("¤::shop.mood", [], "ok", "new")],
  statements: [
    ...withEach("select id from item where name = ¤", [], "ann", "ann"),
    ...withEach("select id from item where code = ¤", [], "07", 7),
    ...withEach("update item set amount = ¤ where id = 2", ["writes", "ordered"], 3, "1.5"),
    ...withEach("select * from item where id = ¤", [], 1),
    ...MIGRATIONS.slice(0, 4),
  ],
  outside: MIGRATIONS,
};

// Never from outside: holdfast/pg learns of a view that another session has changed only after some time.
const newViews: Topic = {
  sources: [fragment("shop.replaceable", ["ordered"])],
  statements: [
    ...all(
      ["ddl", "hidden"],
      "create or replace view shop.replaceable as select shop.enter('replaced') as said",
      "create or replace function shop.label() returns text language sql return shop.enter('label')",
      "alter table shop.entry alter note set default shop.enter('default')",
    ),
    ...all(["ordered"], "table shop.replaceable", "table shop.mine", "select shop.label()"),
  ],
};

const copy: Topic = {
  statements: [
    fragment("copy item to stdout", ["copy"]),
    fragment("copy (select shop.note(¤)) to stdout", ["copy"], MARK),
    fragment("copy (insert into shop.entry values (¤) returning mark) to stdout", ["copy"], MARK),
  ],
};

export const DATA_TOPICS: readonly Topic[] = [
  writes,
  values,
  shapes,
  errors,
  migrations,
  newViews,
  copy,
];
