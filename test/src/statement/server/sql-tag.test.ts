/** The functions of the `sql` tag on PostgreSQL, and on MySQL behind PlanetScale's API. */

import * as fc from "fast-check";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast, lazySql, sql, type SqlFragment } from "../../../../mod.ts";
import { startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { planetscaleGround } from "../../../adapters/connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../../adapters/connectors/planetscale/mysql.ts";
import { SYNTAX_TEXTS } from "./tag-texts.ts";

describe.skipIf(whyNoCluster())(`on PostgreSQL ${whyNoCluster() ?? ""}`, () => {
  let db: Holdfast;
  beforeAll(async () => {
    const cluster = await startCluster({ replicas: 0 });
    db = connect(cluster.primary.url());
    return () => cluster.stop();
  });
  inBothDialects(() => db);

  test.each(["uuid", "int[]", "jsonb", "bytea", "bool", "date"])(
    "an empty list works with the type %s",
    async (type) => {
      const value = sql.raw(`null::${type}`);
      const { rows } = await db.sql`select ${value} ${sql.in([])} as a, ${value} ${
        sql.notIn([])
      } as b`;
      expect(rows).toEqual([{ a: false, b: true }]);
    },
  );

  test("every tag sends the backslashes of a pattern", async () => {
    const select = <T>(tag: (strings: TemplateStringsArray, ...values: unknown[]) => T): T =>
      tag`select regexp_replace(${"sales  $12"}, '\s+\$(\d+)', ' \1') as v`;
    const rows = [{ v: "sales 12" }], session = db.session();
    expect(await db.query(select(sql)), "sql").toMatchObject({ rows });
    expect(await select(db.sql.bind(db)), "db.sql").toMatchObject({ rows });
    expect(await select(session.sql.bind(session)), "session.sql").toMatchObject({ rows });
    expect(await db.transaction((tx) => select(tx.sql.bind(tx))), "tx.sql").toMatchObject({ rows });
    expect(await select(lazySql(db)), "lazySql").toEqual(rows);
    expect(await db.sql`${select(db.sql.bind(db))}`, "a nested db.sql").toMatchObject({ rows });
    expect(await db.sql`${select(lazySql(db))}`, "a nested lazySql").toMatchObject({ rows });
  });

  test("a document with the keys of postgres.js' typed values is stored whole", async () => {
    const tags: unknown = JSON.parse('{ "type": 3802, "value": 1, "then": "stop" }');
    const { rows } = await db.sql`insert into people ${sql.insert({ id: 9, tags })} returning tags`;
    expect(rows).toEqual([{ tags }]);
  });
});

describe.skipIf(whyNoMysql())(`on PlanetScale ${whyNoMysql() ?? ""}`, () => {
  const ground = planetscaleGround();
  let db: Holdfast;
  beforeAll(() => {
    const connector = planetscale(ground.double.url());
    db = createHoldfast({ endpoints: [{ id: "db", role: "primary", connector }] });
  });
  inBothDialects(() => db);

  test("a pattern whose backslash MySQL would drop is refused, and the advice works", async () => {
    await expect(db.sql`select regexp_replace('sales  a', '\s+', ' ')`).rejects.toThrow(
      String.raw`write \\\\s`,
    );
    const { rows } = await db.sql`select regexp_replace('sales  a', '\\\\s+', ' ') as v`;
    expect(rows).toEqual([{ v: "sales a" }]);
  });

  test("a null in an array of sql.notIn() is refused", async () => {
    await expect(db.sql`select 1 ${sql.notIn([[2, null]])}`).rejects.toThrow("has a null");
  });
});

function inBothDialects(db: () => Holdfast): void {
  const read = async (value: SqlFragment, rest = sql`order by id`): Promise<unknown[]> =>
    (await db().sql`select ${value} as v from people ${rest}`).rows.map((row) => row["v"]);
  const ids = (condition: SqlFragment) => read(sql`id`, sql`where ${condition} order by id`);

  beforeAll(async () => {
    await db()
      .sql`create table people (id int primary key, name varchar(20) default 'none', tags json)`;
  });
  beforeEach(async () => {
    await db().sql`delete from people`;
    const rows = [{ id: 1, name: sql`upper(${"a"})` }, { name: null, id: 2 }, { id: 3 }];
    await db().sql`insert into people ${sql.insert(rows)}`;
  });
  afterAll(() => db().close());

  test("an insert stores fragments, NULL, and the default for a missing value", async () => {
    expect(await read(sql`name`)).toEqual(["A", null, "none"]);
  });

  test("an update changes only the listed columns", async () => {
    await db().sql`update people set ${sql.update({ id: 7, name: "B" }, ["name"])} where id = 2`;
    expect(await ids(sql`name = 'B'`)).toEqual([2]);
  });

  test("an array is one JSON value", async () => {
    await db().sql`insert into people ${sql.insert({ id: 4, tags: [1, 2] })}`;
    await db().sql`update people set ${sql.update({ tags: [] })} where id = 3`;
    expect(await ids(sql`replace(concat(tags), ' ', '') in ('[]', '[1,2]')`)).toEqual([3, 4]);
  });

  test("keys and values that look like syntax arrive as text", async () => {
    const columns = SYNTAX_TEXTS.map((key) => sql`${sql.identifier(key)} text`);
    await db().sql`create table texts (${sql.join(columns)})`;
    const rowOf = (value?: string) =>
      Object.fromEntries(SYNTAX_TEXTS.map((key) => [key, value ?? key]));
    await db().sql`insert into texts ${sql.insert([rowOf(), rowOf()])}`;
    expect((await db().sql`select * from texts`).rows).toEqual([rowOf(), rowOf()]);
    for (const text of SYNTAX_TEXTS) {
      await db().sql`update texts set ${sql.update(rowOf(text))}`;
      const name = sql.identifier(text);
      const others = SYNTAX_TEXTS.filter((other) => other !== text);
      const { rows } = await db().sql`select * from texts where ${name} ${
        sql.in([text])
      } and ${name} ${sql.notIn(others)}`;
      expect(rows).toEqual([rowOf(text), rowOf(text)]);
    }
  });

  test("an empty sql.in() matches no row, and an empty sql.notIn() matches even NULL", async () => {
    expect(await ids(sql`name ${sql.in([])} or id = 3`)).toEqual([3]);
    expect(await ids(sql`name ${sql.notIn([])} and id < 3`)).toEqual([1, 2]);
    expect(await ids(sql`not id ${sql.in([])}`)).toEqual([1, 2, 3]);
  });

  test("a null in a list equals no row, and hides none", async () => {
    const long = Array.from({ length: 70_000 }, (_, at) => at + 3);
    expect(await ids(sql`id ${sql.notIn([1, null])}`)).toEqual([2, 3]);
    expect(await ids(sql`id ${sql.notIn(new Set([null, ...long]))}`)).toEqual([1, 2]);
    expect(
      await ids(
        sql`id ${
          sql.notIn([sql`${1}`, sql`${null}`, sql`NULL`, sql`cast(${null} as decimal(5, 2))`])
        }`,
      ),
    ).toEqual([2, 3]);
    expect(await ids(sql`id ${sql.notIn([sql`coalesce(${null}, 1)`])}`)).toEqual([2, 3]);
    expect(await ids(sql`name ${sql.notIn(["A", null])}`), "NULL is not outside").toEqual([3]);
    expect(await ids(sql`name ${sql.notIn([null])}`), "only a null").toEqual([1, 3]);
    expect(await ids(sql`name ${sql.in(["A", null])}`), "NULL is not inside").toEqual([1]);
    expect(await ids(sql`name ${sql.in([null])}`)).toEqual([]);
    expect(await ids(sql`not id ${sql.in([1, null])}`)).toEqual([2, 3]);
  });

  test("a null in a tuple or an expression is refused by sql.notIn() only", async () => {
    const pairs = [[1, "A"], [3, null]].map((pair) => sql`(${sql.join(pair)})`);
    await expect(ids(sql`(id, name) ${sql.notIn(pairs)}`)).rejects.toThrow("has a null");
    await expect(ids(sql`name ${sql.notIn([sql`lower(${null})`])}`)).rejects.toThrow("has a null");
    expect(await ids(sql`(id, name) ${sql.in(pairs)}`)).toEqual([1]);
  });

  test("LIKE gets the backslash before a wildcard", async () => {
    expect(await ids(sql`name like 'n\_ne'`)).toEqual([]);
    expect(await ids(sql`id = 1 and 'n_ne' like 'n\_ne'`)).toEqual([1]);
  });

  test("two joined values are the bounds of BETWEEN", async () => {
    expect(await ids(sql`not id between ${sql.join([1, 2], sql` and `)} + 0`)).toEqual([3]);
  });

  test("any joined conditions find the rows that they find in parentheses", async () => {
    /** A condition, and the same with parentheses around each join and each item. */
    type Pair = readonly [SqlFragment, SqlFragment];
    const id = fc.integer({ min: 1, max: 3 });
    const { condition } = fc.letrec<{ condition: Pair; join: Pair }>((tie) => ({
      condition: fc.oneof(
        { maxDepth: 3 },
        fc.tuple(id, fc.constantFrom(" or id = 2", " and id > 1", "")).map(([one, rest]): Pair => {
          const text = sql`id = ${one}${sql.raw(rest)}`;
          return [text, text];
        }),
        tie("join"),
        fc.tuple(
          fc.constantFrom(["not ", ""], ["id < 3 and ", ""], ["", " and id > 1"], [
            "",
            " is false",
          ]),
          tie("join"),
        )
          .map(([[before, after], pair]): Pair => {
            const around = (join: SqlFragment) => sql`${sql.raw(before)}${join}${sql.raw(after)}`;
            return [around(pair[0]), around(pair[1])];
          }),
      ),
      join: fc.tuple(
        fc.array(tie("condition"), { minLength: 1, maxLength: 3 }),
        fc.constantFrom(" or ", " AND ", " and not ", " or /* a */ not "),
        fc.constantFrom("", " -- why"),
      ).map(([items, separator, comment]): Pair => [
        sql.join(items.map(([item]) => sql`${item}${sql.raw(comment)}`), sql.raw(separator)),
        sql`((${sql.join(items.map(([, item]) => item), sql.raw(`)${separator}(`))}))`,
      ]),
    }));
    await fc.assert(fc.asyncProperty(condition, async ([joined, enclosed]) => {
      expect(await ids(joined)).toEqual(await ids(enclosed));
    }));
  });

  test("a list and an insert may have 70,000 values", async () => {
    const long = Array.from({ length: 70_000 }, (_, at) => at + 3);
    expect(await ids(sql`id ${sql.in(long)}`)).toEqual([3]);
    expect(await ids(sql`id ${sql.notIn(new Set(long))}`)).toEqual([1, 2]);
    const rows = long.map((id) => ({ id: -id }));
    expect((await db().sql`insert into people ${sql.insert(rows)}`).rowsAffected).toBe(70_000);
  });

  test("sql.direction() accepts a query-string value, and defaults to ascending", async () => {
    const sorted = (query: string) =>
      read(sql`id`, sql`order by id ${sql.direction(new URLSearchParams(query).get("order"))}`);
    expect([await sorted("order=DESC"), await sorted("")]).toEqual([[3, 2, 1], [1, 2, 3]]);
  });
}
