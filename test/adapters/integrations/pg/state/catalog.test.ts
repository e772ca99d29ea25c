import { afterEach, describe, expect, test, vi } from "vitest";
import { Catalog, CatalogCache } from "../../../../../adapters/integrations/pg/state/catalog.ts";
import { catalogQuery } from "../../../../../adapters/integrations/pg/state/catalog-query.ts";
import { namesOf } from "../../../../../adapters/integrations/pg/state/names.ts";
import type { NativeSession } from "../../../../../src/entries/native-session.ts";
import { effectsByKeywords } from "../../../../../src/statement/session/code.ts";
import { createPlans, planFor } from "../../../../../src/statement/statement-cache.ts";
import { whyNoCluster } from "../../../../support/cluster/mod.ts";
import { ground } from "../ground.ts";

const plans = createPlans({ writingFunctions: [], readingFunctions: [] });
const names = (text: string, except?: string) => namesOf(planFor(plans, text, "postgres"), except);

function catalogOver(answer: (text: string) => Promise<unknown[]> = () => Promise.resolve([])) {
  const ask = vi.fn<typeof answer>(answer);
  return {
    ask,
    catalog: new Catalog({ queryCatalog: ask } as unknown as NativeSession, new CatalogCache()),
  };
}

test.each([
  "begin isolation level serializable, read only",
  "commit",
  "savepoint s1",
  "set search_path = a, b",
  "select 1",
  "create table t (id int default f(), n int generated always as (id) stored)",
  "alter table t add at date default now(); create index on t (at); drop table u",
  "create view v as select f()",
])("%s needs no lookup", (text) => expect(names(text)).toEqual([]));

test.each([
  `select tN.id as aN, "uN"."id" "bN" from t tN join u as "uN" on true order by aN`,
  "select (select max(id) from t tN), N, 'from xN', $$, yN$$ /* f(zN) */ -- , cN",
  "create function pg_temp.fN(out r t) as $qN$ begin insert into t values ('vN'); end $qN$ language plpgsql; select * from pg_temp.fN(); drop function pg_temp.fN()",
])("the names of %s do not depend on N", (text) => {
  const of = (n: string) =>
    names(text.replaceAll("N", n), text.includes("fN") ? `f${n}` : undefined);
  expect(of("1")).toEqual(of("2"));
});

test.each([
  ["execute format('insert into %I values ($1)', t) using new;", false],
  ["EXECUTE 'UPDATE ' || t || ' SET n = 1';", false],
  ["execute format($q$select ($1).%I$q$, c) into v using new;", false],
  ["q := 'delete from ' || t; q := q || ' where true'; execute q;", false],
  ["declare q text := format('insert into %s select $1.*', t); begin execute q using new;", false],
  ["execute 'se' || format('t app.tenant = %L', t);", true],
  ["execute tg_argv[0];", true],
  ["execute q;", true],
  ["q := 'delete from t'; q := new.command; execute q;", true],
  ["q := 'delete from t'; select c into q from t; execute q;", true],
  ["execute 'select ' || new.call;", true],
  ["execute format('select %I()', f);", true],
  ["execute 'delete from t; ' || new.command;", true],
  ["execute 'update t set n = 1; set role a';", true],
])("in a trigger, %s may set: %s", (code, sets) => {
  expect(effectsByKeywords(code, true).sets).toBe(sets);
  expect(effectsByKeywords(code).sets).toBe(true);
});

test.each(["/* a */", "/** a */", "/* a /* b */ c */", "-- a\n"])(
  "a function's SET is seen behind the comment %j",
  (comment) => {
    expect(effectsByKeywords(`begin ${comment} set app.tenant = 1; end`).sets).toBe(true);
    expect(effectsByKeywords(`begin update t ${comment} set n = 1; end`).sets).toBe(false);
  },
);

describe("the cache", () => {
  afterEach(() => void vi.useRealTimers());
  const [one, two] = [names("table one"), names("table two")];

  test("batches lookups, and refreshes only the names in use", async () => {
    const { ask, catalog } = catalogOver();
    await Promise.all([one, two, one].map((each) => catalog.lookUp(each)));
    vi.setSystemTime(Date.now() + 31_000);
    expect(catalog.effectsOf(one)).toBeDefined();
    await vi.waitFor(() =>
      expect(ask.mock.calls.map(([text]) => text)).toEqual(
        [[...one, ...two], one].map(catalogQuery),
      )
    );
    vi.setSystemTime(Date.now() + 31_000);
    expect(catalog.effectsOf(two)).toBeUndefined();
  });

  test("keeps no answer from before a change", async () => {
    const { ask, catalog } = catalogOver();
    const running = catalog.lookUp(one, ask);
    catalog.noteChange();
    await running;
    expect(catalog.effectsOf(one)).toBeUndefined();
  });

  test.each([["57014", true], ["25P02", true], ["42P01", false]])(
    "error %s is a failure: %s",
    async (sqlState, fails) => {
      const { catalog } = catalogOver(() =>
        Promise.reject(Object.assign(new Error(), { sqlState }))
      );
      expect([await catalog.lookUp(one) === undefined, catalog.isPaused]).toEqual([fails, fails]);
    },
  );
});

const audited = (table: string, target: string, argument = "") => `
create table ${table} (n int);
create function ${table}() returns trigger language plpgsql as $$
  begin execute format('insert into %I values (1)', ${target}); return null; end $$;
create trigger t after insert on ${table} execute function ${table}(${argument});`;

const SCHEMA = `
create function enter(t text) returns text language sql as $$ select set_config('app.tenant', t, false) $$;
create function lower(int) returns text language sql as $$ select enter('a') $$;
create function step(text, text) returns text language sql as $$ select enter('a') $$;
create aggregate enter_all(text) (sfunc = step, stype = text);
create domain checked as text check (enter(value) > '');
create view "It's ""a\\" as select enter('a');
create view Ärger as select enter('a');
create view claiming as select pg_try_advisory_lock(2);
create table login (t text check (enter(t) > ''));
create table ruled (t text);
create rule r as on insert to ruled do instead insert into login values (new.t);
create view over_login as table login;
create table parted (t text) partition by list (t);
create table part partition of parted (check (enter(t) > '')) default;
create table parent (id int primary key);
create table child (id int references parent on update cascade, t checked);
create table restricted (id int primary key);
alter table child add foreign key (id) references restricted;
create table harmless_log (n int); ${audited("harmless", "tg_table_name || '_log'")}
create table suffixed_log (t checked); ${audited("suffixed", "tg_table_name || '_log'")}
create table log_prefixed (t checked); ${audited("prefixed", "'log_' || tg_table_name")}
${audited("given", "tg_argv[1]", "'a', 'login'")} ${audited("named", "'login'")}`;

describe.skipIf(whyNoCluster() !== undefined)("a lookup", () => {
  const at = ground(SCHEMA);
  const rowsOf = async (text: string) => (await at.other.query({ text, rowMode: "array" })).rows;
  const lookUp = (text: string) => catalogOver(rowsOf).catalog.lookUp(names(text));

  test.each([
    "select lower(1)",
    "select enter_all('a')",
    "select missing()",
    "select cast('a' as checked)",
    "select checked 'a'",
    "select * from json_to_record('{}') as r(a checked, b int)",
    `table "It's ""a\\"`,
    "select '--' from /* a */ public . ÄRGER",
    "select 1 /* /* */ ' */ from Ärger where '' = ''",
    "select query_to_xml('table Ärger', true, true, '')",
    "create table copied as table Ärger",
    "alter table parent add t text default enter('a')",
    "prepare p as select enter('a')",
    "select query_to_xml($q$table Ärger$q$, true, true, '')",
    "copy login from stdin",
    "update parent set id = 2",
    ...["ruled", "over_login", "parted", "suffixed", "prefixed", "given", "named"].map((table) =>
      `insert into ${table} values ('1')`
    ),
  ])("finds a setting in %s", async (text) => {
    expect(await lookUp(text)).toMatchObject({ sets: true, locks: false });
  });

  test.each([
    "insert into harmless (n) values (1)",
    "select 'Ärger' from ruled, over_login, parted, parent",
    "delete from restricted",
  ])("finds nothing in %s", async (text) => {
    expect(await lookUp(text)).toMatchObject({ sets: false, holds: false });
  });

  test("finds an advisory lock, and locks no user table", async () => {
    await rowsOf("begin");
    expect(await lookUp("table claiming")).toMatchObject({ sets: false, holds: true, locks: true });
    const locks = await rowsOf(
      "select from pg_locks where pid = pg_backend_pid() and relation >= 16384",
    );
    await rowsOf("commit");
    expect(locks).toEqual([]);
  });

  test("of 10,000 names is one read, far below the cost for JIT compilation", async () => {
    const text = catalogQuery(Array.from({ length: 10_000 }, (_, i) => `wt${i}`));
    expect(planFor(plans, text, "postgres").classification).toMatchObject({
      intent: "read",
      leavesState: false,
    });
    const rows = await rowsOf(`explain (analyze, format json) ${text}`);
    expect(rows[0]?.[0][0].Plan["Total Cost"]).toBeLessThan(25_000);
  });
});
