/**
 * Topics about the state of a session: what sets it, and what shows it.
 *
 * @module
 */

import { type Fragment, fragment, MARK, type Trait } from "../program.ts";
import { all, type Topic, withEach } from "./topic.ts";

export const LEAVES_NOTHING: readonly Trait[] = ["session", "leavesNothing"];
const CARRIED: readonly Trait[] = ["session", "carried"];

/** Every way to change a setting. */
export function setters(name: string, ...values: readonly string[]): Fragment[] {
  const sets: readonly Trait[] = /^default_|encoding|conforming/.test(name) ? ["session"] : CARRIED;
  return values.flatMap((value) => [
    fragment(`set ${name} = '${value}'`, sets),
    fragment(`set local ${name} = '${value}'`, ["local"]),
    fragment(`select set_config('${name}', ¤, false)`, sets, value),
    fragment(`select set_config('${name}', ¤, true)`, ["local"], value),
    fragment("select shop.run(¤)", ["hidden"], `set ${name} = '${value}'`),
  ]).concat(fragment(`reset ${name}`, LEAVES_NOTHING));
}

// An unset custom setting is NULL or '', depending on the history of the connection. `tenant()` makes both NULL.
const customSettings: Topic = {
  expressions: [
    ...all([], "shop.tenant()", "nullif(current_setting('app.tenant', true), '')"),
    ...withEach("set_config('app.tenant', ¤, false)", CARRIED, "north"),
    ...withEach("shop.enter(¤)", ["hidden"], "north", "south"),
    ...all(
      ["hidden"],
      "shop.enter_nested('south')",
      "lower(1)",
      "(select shop.enter_all('north'))",
      "1::shop.mood",
      "query_to_xml('select shop.enter(''xml'')', false, true, '')",
      "(operator(shop.<<<) 'north')",
      "'south'::shop.tenant_name",
      "(select i.entered from shop.item i where id = 1)",
    ),
  ],
  sources: [
    fragment("shop.mine"),
    ...all(["hidden"], "shop.entering", "shop.entering_twice_removed", "shop.guarded"),
    fragment("shop.enter('south')", ["hidden"]),
  ],
  statements: [
    ...setters("app.tenant", "north"),
    ...all([], "select body from shop.doc order by 1", "table shop.mine", "select * from mine"),
    ...all([], "select body from doc order by 1", "select count(*) from shop.doc"),
    ...["login", "parted", "ruled", "checked"].map((table) =>
      fragment(`insert into shop.${table} values (¤)`, ["hidden", "writes"], table)
    ),
    ...all(
      ["hidden", "writes"],
      "insert into shop.stamped default values",
      "update shop.parent set id = -id",
    ),
    ...all(LEAVES_NOTHING, "reset all", "discard all"),
  ],
};

const rolesAndSchemas: Topic = {
  expressions: [
    ...all([], "current_user", "current_schema()", "label()"),
    fragment("(select relnamespace::regnamespace from pg_class where oid = 'item'::regclass)"),
  ],
  statements: [
    ...setters("search_path", "north", "south"),
    ...all(CARRIED, "set role north", "set role south", "set schema 'north'"),
    fragment("reset role", LEAVES_NOTHING),
    fragment("set local role south", ["local"]),
    ...all([], "show search_path", "select body from shop.doc order by 1"),
    // `code` has another type in each schema, and so has the parameter.
    ...withEach("select * from item where code = ¤", ["parsed"], "7", "07", "8.0"),
    ...withEach("select name from item where code < ¤ order by id", ["parsed"], "10", 10),
    ...withEach(
      "update item set code = ¤ where id = 2",
      ["parsed", "writes", "ordered"],
      "09",
      1.5,
    ),
  ],
};

const time: Topic = {
  expressions: [
    ...all(
      ["parsed"],
      ...["'now'", "' NOW() '", "$t$now$t$", "E'n\\157w'", "'no'\n'w'"].map((literal) =>
        `(now() = ${literal})`
      ),
      "(timestamp 'now' = localtimestamp)",
      "(now() = any('{now}'))",
      "(lower('[now,)'::tstzrange) = now())",
      "('today'::date - current_date)",
      "('tomorrow 10:00'::timestamp::date - current_date)",
      "extract(epoch from timestamptz '2026-01-01 10:00')",
      "extract(epoch from 'Jan 5 2026'::timestamptz)",
      "extract(epoch from '20260105'::timestamptz)",
      "'10:00'::timetz",
      "extract(month from '01/02/2026'::date)",
      "extract(epoch from interval '-1 2:00:00')",
    ),
    ...all([], "to_timestamp(0)", "make_date(2026, 2, 1)", "make_interval(days => 1)"),
    ...withEach("extract(epoch from ¤::timestamptz)", [], new Date(0)),
    fragment("extract(epoch from ¤::timestamptz)", ["converted"], "2026-01-01 10:00"),
    ...withEach("(¤::timestamptz = now())", ["converted"], "now"),
  ],
  statements: [
    ...setters("timezone", "Pacific/Kiritimati", "Pacific/Pago_Pago"),
    ...setters("datestyle", "ISO, DMY", "German"),
    ...setters("intervalstyle", "sql_standard"),
  ],
};

const formats: Topic = {
  expressions: [
    ...all([], "'\\x00ff'::bytea", "(1 / 3::float8)", "'é'::text", "(null = null)"),
    ...all(["parsed"], "length('a\\\\b')", "'{NULL}'::text[]"),
  ],
  statements: [
    ...setters("bytea_output", "escape"),
    ...setters("extra_float_digits", "-3"),
    ...setters("array_nulls", "off"),
    ...setters("standard_conforming_strings", "off"),
    ...setters("client_encoding", "LATIN1"),
    fragment("set session characteristics as transaction read only", ["session"]),
    ...setters("application_name", "mine"),
    ...setters("default_transaction_read_only", "on"),
    ...setters("default_transaction_isolation", "repeatable read"),
    fragment("show transaction_isolation"),
    fragment("show transaction_read_only", ["server"]),
  ],
};

const advisoryLocks: Topic = {
  expressions: [
    ...withEach("pg_try_advisory_lock(¤)", ["session"], 1, 2),
    ...withEach("pg_advisory_unlock(¤)", LEAVES_NOTHING, 1, 2),
    ...all(["session"], "pg_advisory_lock(1)::text", "pg_try_advisory_lock_shared(1)"),
    ...all(["ordered"], "pg_try_advisory_xact_lock(1)", "pg_advisory_xact_lock(2)::text"),
    ...withEach("shop.claim(¤)", ["hidden"], 1, 2),
  ],
  sources: [fragment("shop.claiming", ["hidden"])],
  statements: all(LEAVES_NOTHING, "select pg_advisory_unlock_all()", "discard all"),
};

const notifications: Topic = {
  expressions: [
    ...withEach("pg_notify('news', ¤)::text", ["writes"], "", "é"),
    fragment("shop.run('listen news')", ["hidden"]),
    fragment("shop.shout(¤)", [], "hello"),
  ],
  sources: [fragment("shop.shouting")],
  statements: [
    ...all(["session"], "listen news", 'listen "News"', "listen news"),
    ...all(
      LEAVES_NOTHING,
      "unlisten news",
      "unlisten *",
      "select pg_listening_channels() order by 1",
    ),
    fragment("drop table if exists missing", ["ordered"]),
    ...all(["writes"], "notify news", "notify \"News\", 'a'"),
  ],
  outside: all([], "notify news, 'from outside'"),
};

const sessionObjects: Topic = {
  expressions: [
    fragment("shop.run('create temp table if not exists scratch (n int)')", ["hidden"]),
    fragment("(to_regclass('scratch') is null)"),
    fragment("setseed(0.5)::text", ["session"]),
    // The first number after that seed.
    fragment("(random() = 0.9851677175347999)", ["ordered"]),
  ],
  statements: [
    ...all(
      ["session"],
      "create temp table scratch (n int)",
      "select 1 as n into temp scratch",
      "create table pg_temp.scratch (n int)",
      "create temp table item as select 1 as id, 'temporary' as name, 1 as code, 1 as amount",
      "prepare mine as select 1 as one",
      "declare held cursor with hold for select generate_series(1, 3)",
    ),
    ...all(LEAVES_NOTHING, "discard temp", "execute mine", "deallocate all", "close all"),
    ...all(
      ["ordered"],
      "insert into scratch values (1)",
      "select * from scratch",
      "fetch 2 from held",
      "move 1 in held",
    ),
    ...all(
      ["local"],
      "create temp table scratch (n int) on commit drop",
      "declare held cursor for select generate_series(1, 3)",
    ),
  ],
};

const ADVANCES: readonly Trait[] = ["ordered", "writes", "nextval"];

const sequences: Topic = {
  expressions: [
    fragment("nextval('shop.ticket_id_seq')", ADVANCES),
    ...all(["session", "leavesNothing", "currval"], "currval('shop.ticket_id_seq')", "lastval()"),
  ],
  statements: [
    ...withEach("insert into shop.ticket (item) values (¤)", ADVANCES, 1, 99),
    fragment("insert into shop.ticket (item) values (1) returning id", ADVANCES),
  ],
};

const transactionControl: Topic = {
  statements: [
    ...all(
      ["control"],
      "begin",
      "commit",
      "begin",
      "rollback",
      "start transaction isolation level repeatable read",
      "begin read only",
      "end",
      "abort",
      "commit and chain",
      "savepoint mine",
      "rollback to mine",
      "release mine",
    ),
    ...all(["ordered", "local"], "set constraints all immediate", "set transaction read only"),
    fragment("insert into shop.ticket (item) values (99)", ADVANCES),
    ...all(["ordered"], "vacuum (truncate off) item", "do 'begin commit; perform from item; end'"),
    fragment("lock table shop.entry in exclusive mode", ["ordered"]),
    fragment("lock table shop.item", ["ordered", "blocksReads"]),
    ...[1, 0].map((divisor) => fragment("call shop.commit_then(¤, ¤)", ["ordered"], MARK, divisor)),
  ],
};

export const SESSION_TOPICS: readonly Topic[] = [
  customSettings,
  rolesAndSchemas,
  time,
  formats,
  advisoryLocks,
  notifications,
  sessionObjects,
  sequences,
  transactionControl,
];
