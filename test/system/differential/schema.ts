/**
 * The database that every program starts with.
 *
 * @module
 */

/** The highest mark that the view `audited` can store. */
export const MAX_MARK = 5_000;

/** Run once, by the superuser. `app` is an ordinary role. */
export const ROLES: string = `
create role north; create role south;
create role app login in role north, south;
alter role app set search_path = shop, public;
grant create on database postgres to app;
create extension citext;
create table public.numbers as select generate_series(1, ${MAX_MARK}) as n;
alter table public.numbers add primary key (n);
grant select on public.numbers to public;
create table public.descending as select generate_series(5000, 1, -1) as n, 'row' as filler;
alter table public.descending add primary key (n);
grant select on public.descending to public;
analyze public.numbers, public.descending`;

const plpgsql = (head: string, body: string): string =>
  `create ${head} language plpgsql as $$ begin ${body}; end $$;`;

/** The same names in each schema, with other types. */
const tenant = (name: string, codeType: string): string => `
create schema ${name};
grant usage on schema ${name} to public;
create table ${name}.item (
  id int primary key, name text not null unique, code ${codeType}, amount int check (amount >= 0)
) with (autovacuum_enabled = off);
grant all on ${name}.item to public;
create function ${name}.label() returns text language sql immutable as $$ select '${name}' $$;`;

/** Run again after every program that changed the schema. */
export const SCHEMA: string = `
drop schema if exists shop, north, south cascade;
set role app;
${tenant("shop", "int")} ${tenant("north", "text")} ${tenant("south", "numeric")}
set search_path = shop, public;
create table entry (mark int, note text) with (autovacuum_enabled = off);
create table ticket (id serial, item int references item deferrable initially deferred)
  with (autovacuum_enabled = off);
create table member (email text, deleted bool default false, team int, logins int default 1)
  with (autovacuum_enabled = off);
create unique index on member (email) where deleted = false;
create unique index on member (team) where team > 0;
create table doc (tenant text, body text);
create table guarded (id int);
create table login (tenant text);
create table stamped (tenant text default set_config('app.tenant', 'default', false));
create table parent (id int primary key);
create table child (id int references parent on update cascade, tenant text default 'cascade');
create table parted (tenant text) partition by list (tenant);
create table part partition of parted default;
create table ruled (tenant text);
create table checked (tenant text);
create unlogged table unlogged as select 1 as n;
create type mood as enum ('sad', 'ok');
create type pair as (n int, t text);
create domain positive as int check (value > 0);

${plpgsql("function note(n int) returns int", "insert into shop.entry values (n); return n")}
${
  plpgsql(
    "function enter(t text) returns text",
    "perform set_config('app.tenant', t, false); return t",
  )
}
${
  plpgsql(
    "function run(command text) returns text",
    "execute command; return 'done'",
  )
}
create function enter_nested(t text) returns text language sql return enter(t);
create function claim(k int) returns bool language sql as 'select pg_try_advisory_lock(k)';
create function tenant() returns text language sql stable
  as $$ select nullif(current_setting('app.tenant', true), '') $$;
create function lower(n int) returns text language sql return enter(n::text);
create function entered(item) returns text language sql return enter('attribute');
create operator <<< (rightarg = text, function = enter);
create domain tenant_name as text check (enter(value) is not null);
${plpgsql("function shout(t text) returns text", "raise notice 'heard %', t; return t")}
${
  plpgsql(
    "function fail(state text, t text) returns text",
    `raise exception 'failed for %', t using errcode = state, detail = 'about ' || t,
       hint = 'try later', column = 'c', datatype = 'd', constraint = 'k'`,
  )
}
${
  plpgsql(
    "procedure commit_then(n int, divisor int)",
    "perform shop.note(n); commit; perform 1 / divisor",
  )
}
${plpgsql("function on_login() returns trigger", "perform shop.enter(new.tenant); return new")}
create trigger on_login before insert on login for each row execute function on_login();

create trigger on_login before update on child for each row execute function on_login();
create constraint trigger on_login after insert on part initially deferred
  for each row execute function on_login();
create rule on_login as on insert to ruled do instead insert into login values (new.tenant);
alter table checked add check (enter(tenant) is not null);
create function enter_next(state text, t text) returns text language sql return enter(t);
create aggregate enter_all(text) (sfunc = enter_next, stype = text);
create function as_mood(n int) returns mood language sql
  return case when enter('cast') is not null then 'ok'::mood end;
create cast (int as mood) with function as_mood;
insert into parent values (1); insert into child values (1);

create view shouting as select shout('view') as said;
create view audited as select n, note(n) as seen from numbers;
create view audited_twice_removed as select * from audited;
create view entering as select enter('view') as entered;
create view entering_twice_removed as select * from entering;
create view claiming as select pg_try_advisory_lock(2) as claimed;
create view mine as select tenant() as tenant;
create view replaceable as select 'plain'::text as said;

insert into doc values ('north', 'of north'), ('south', 'of south'), ('view', 'of the view');
insert into guarded values (1);
alter table doc enable row level security, force row level security;
create policy own on doc using (tenant in (tenant(), current_user));
alter table guarded enable row level security, force row level security;
create policy entering on guarded using (enter('policy') is not null);
grant all on all tables in schema shop to public;
grant all on all sequences in schema shop to public;
reset role; reset search_path`;

const ITEMS: readonly string[] = ["shop.item", "north.item", "south.item"];

/** The tables that programs write to. */
export const TABLES: readonly string[] = [
  ...ITEMS,
  "shop.entry",
  "shop.ticket",
  "shop.member",
  "shop.login",
  "shop.stamped",
  "shop.parted",
  "shop.checked",
];

/** Run before every program. No program deletes item 1. */
export const ROWS: string = `truncate ${TABLES.join(", ")} restart identity;` +
  ITEMS.map((table) => `insert into ${table} values (1, 'Ann', 7, 10), (2, '${table}', 8, 20);`)
    .join("");
