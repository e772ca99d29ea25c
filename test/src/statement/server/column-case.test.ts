/** `columnCase` converts the keys of `sql.insert` and `sql.update`, and nothing else. */

import { beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import {
  type ClientOptions,
  connect,
  postgres,
} from "../../../../adapters/connectors/postgres/mod.ts";
import { lazySql, sql, tokenTableSql } from "../../../../mod.ts";
import { VERSIONS } from "../../../adapters/connectors/postgres-js/versions.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

describe.skipIf(whyNoCluster())(`columnCase ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    return () => cluster.stop();
  });
  beforeEach(async () => {
    await client().query(`drop table if exists people;
      create table people (display_name text, point_x_y int, das_übrige jsonb, "keptAsIs" int)`);
  });

  function client(
    options: ClientOptions = { columnCase: "snake" },
    transform: "camel" | "pascal" | "kebab" = "camel",
  ) {
    const db = connect({ url: cluster.primary.url(), transform }, options);
    onTestFinished(() => db.close());
    return db;
  }
  const insert = (rows: object) => sql`insert into people ${sql.insert(rows)}`;

  test.for(["camel", "pascal", "kebab"] as const)(
    "a row read as %s can be written",
    async (name) => {
      const db = client(undefined, name);
      const read = sql`select display_name, point_x_y, das_übrige from people`;
      await db.query(insert({ display_name: "Ann", point_x_y: 1 }));
      const { rows: [row = {}] } = await db.query(read);
      await db.query(insert(row));
      await db.sql`update people set ${sql.update(row)}`;
      expect((await db.query(read)).rows).toEqual([row, row]);
    },
  );

  describe('transform: "camelColumns"', () => {
    const transform = "camelColumns";
    const WAYS = {
      "the client's option": () => connect(cluster.primary.url(), { transform }),
      ...Object.fromEntries(VERSIONS.map(({ version, postgresJs }) => [
        `postgres.js ${version}`,
        () => connect(postgresJs(cluster.primary.url(), { transform })),
      ])),
    };

    test.for(Object.entries(WAYS))("with %s, a row is written back unchanged", async ([, open]) => {
      await using db = open();
      await db.query(`drop table if exists places;
        create table places (das_übrige jsonb, point_x_y int, address_1 int, address1 int,
          line_2_text int, _id int, a__b int, end_ int, gro_ß int);
        insert into places values ('{"en_US": [{"a_b": 1}]}', 1, 2, 3, 4, 5, 6, 7, 8)`);
      const { rows: [row = {}] } = await db.sql`select * from places`;
      expect(row).toEqual({
        dasÜbrige: { en_US: [{ a_b: 1 }] },
        pointXY: 1,
        address_1: 2,
        address1: 3,
        line_2Text: 4,
        _id: 5,
        a_B: 6,
        end_: 7,
        gro_ß: 8,
      });
      await db.sql`update places set ${sql.update(row)}`;
      await db.sql`insert into places ${sql.insert(row)}`;
      expect((await db.sql`select * from places`).rows).toEqual([row, row]);
    });

    test("columnCase replaces its conversion of keys", async () => {
      await using db = connect(cluster.primary.url(), { transform, columnCase: String });
      const { rows } = await db.sql`${insert({ keptAsIs: 1 })} returning "keptAsIs", point_x_y`;
      expect(rows).toEqual([{ keptAsIs: 1, pointXY: null }]);
    });

    test("endpoints may differ in their driver, but not in the transform", async () => {
      const url = cluster.primary.url(), own = postgres({ url, transform });
      await connect([own, VERSIONS[0]!.postgresJs(url, { transform })]).close();
      expect(() => connect([own, postgres({ url, transform: "camel" })])).toThrow("transform");
    });
  });

  test("it applies to every way to send a statement, also above the limit of parameters", async () => {
    const db = client(), one = insert({ displayName: "Ann" });
    await db.transaction((tx) => tx.query(one));
    await db.batch([one]);
    await db.reserve((connection) => connection.query(one));
    await db.withSession(async () => await lazySql(db)`${one}`);
    for await (const row of db.stream(sql`${one} returning 1 as n`)) expect(row).toEqual({ n: 1 });
    await db.query(insert(Array.from({ length: 70_000 }, () => ({ displayName: "Bob" }))));
    expect((await db.sql`select count(display_name)::int as n from people`).rows)
      .toEqual([{ n: 70_005 }]);
  });

  test("identifiers, the keys in JSON, and the keys on another client stay", async () => {
    const { rows } = await client().sql`${insert({ dasÜbrige: { innerKey: 1 } })}
      returning das_übrige::text as json, ${sql.identifier("keptAsIs")}`;
    expect(rows).toEqual([{ json: '{"innerKey": 1}', keptAsIs: null }]);
    expect((await client({}).query(insert({ keptAsIs: 1 }))).rowsAffected).toBe(1);
  });

  test("a function names the columns, and has to name each", async () => {
    const columns: Record<string, string> = { name: "display_name" };
    const db = client({ columnCase: (key) => columns[key]! });
    expect((await db.query(insert({ name: "Ann" }))).rowsAffected).toBe(1);
    await expect(db.query(insert({ other: 1 }))).rejects.toMatchObject({ code: "USAGE" });
  });

  test.for([{ displayName: "a", display_name: "b" }, { ["A".repeat(40)]: 1 }])(
    "two keys for one column, or a column that becomes too long, are refused (%#)",
    async (row) => {
      await expect(client().sql`update people set ${sql.update(row)}`)
        .rejects.toMatchObject({ code: "USAGE" });
    },
  );

  test("a column that is listed in place of its key is refused, unless no key stands for it", async () => {
    const db = client(), row: Record<string, unknown> = { pointXY: 1, displayName: "Ann" };
    const listed = ["pointXY", "display_name"];
    for (
      const one of [
        sql`insert into people ${sql.insert(row, listed)}`,
        sql`update people set ${sql.update(row, listed)}`,
      ]
    ) {
      await expect(db.query(one)).rejects.toThrow('list the key "displayName"');
    }
    const { rows } = await db.sql`insert into people ${
      sql.insert(row, ["pointXY", "das_übrige"])
    } returning *`;
    expect(rows).toMatchObject([{ pointXY: 1, displayName: null }]);
  });

  test("an idempotency key from before the option was set is still the same work", async () => {
    await client().query(tokenTableSql("postgres"));
    for (const db of [client({}), client()]) {
      await db.query(insert({ display_name: "Ann" }), [], { idempotencyKey: "k" });
    }
    expect((await client().sql`select from people`).rows).toHaveLength(1);
  });

  test("without it, the error of a key in camelCase names it", async () => {
    const row = { displayName: "Ann" }, many = Array.from({ length: 70_000 }, () => row);
    for (const one of [insert(row), insert(many), sql`update people set ${sql.update(row)}`]) {
      await expect(client({}).query(one)).rejects.toMatchObject({
        sqlState: "42703",
        message: expect.stringContaining('{ columnCase: "snake" }'),
      });
    }
  });

  test("an error that it would not prevent does not name it", async () => {
    const plain = { sqlState: "42703", message: expect.stringMatching(/does not exist$/) };
    for (
      const one of [
        insert({ dispaly_name: "Ann" }),
        'select "displayName" from people',
        'create temp table "People" (); update "People" set age = 1',
        'do $$ begin update people set "displayName" = 1; end $$',
      ]
    ) await expect(client({}).query(one)).rejects.toMatchObject(plain);
    await expect(client({ columnCase: String }).query(insert({ noSuch: 1 }))).rejects.toMatchObject(
      plain,
    );
  });

  test("another value is refused", () => {
    expect(() => client({ columnCase: "camel" as never })).toThrow("Invalid columnCase");
  });
});
