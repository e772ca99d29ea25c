/** An integer inside JSON that a double would change keeps its digits, and is saved back as that number. */

import { eq } from "drizzle-orm";
import { bigint, jsonb, pgTable } from "drizzle-orm/pg-core";
import { CamelCasePlugin, Kysely } from "kysely";
import postgresjs from "postgres";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { connect, postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { remote } from "../../../../../adapters/connectors/remote/mod.ts";
import { neon as neonDropIn } from "../../../../../adapters/integrations/compat/neon/mod.ts";
import dropIn from "../../../../../adapters/integrations/compat/postgres/mod.ts";
import { copyFrom } from "../../../../../adapters/integrations/copy/mod.ts";
import { drizzle } from "../../../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../../../adapters/integrations/kysely/mod.ts";
import {
  type Connector,
  ExactNumber,
  type Holdfast,
  sql,
  type SqlFragment,
  tokenTableSql,
} from "../../../../../mod.ts";
import { render } from "../../../../../src/statement/tag/fragment.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../../connectors/neon/double.ts";
import { VERSIONS } from "../../../connectors/postgres-js/versions.ts";
import { type Far, startFar } from "../../../connectors/remote/far.ts";

const ID = "1234567890123456789";
const INTEGERS = [
  ID,
  "-9007199254740993",
  "123456789012345678901234567890123456789",
  // A double holds it, but prints other digits.
  String(2n ** 60n),
  // These stay numbers.
  "9007199254740994",
  "1234567890123456800",
  "100000000000000000000",
];
const DOCUMENT = `{"seen": false, "user_id": ${ID}}`;
const SEEN = `{"seen": true, "user_id": ${ID}}`;
const exact = new ExactNumber(ID);

interface Document {
  readonly seen: boolean;
  readonly user_id: ExactNumber;
}

const first = async <T>(call: PromiseLike<{ rows: readonly object[] }>): Promise<T> =>
  Object.values((await call).rows[0] ?? {})[0] as T;

describe.skipIf(whyNoCluster())("large integers in JSON", () => {
  let cluster: Cluster;
  let double: Double;
  let far: Far;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`
      create domain doc as jsonb; ${tokenTableSql("postgres")};
      create unlogged table t (
        id bigint, ids bigint[], amount numeric, label text, json json, jsonb jsonb, doc doc, docs jsonb[]
      );
      grant all on all tables in schema public to public`);
    double = await startDouble(cluster.primary.port);
    far = await startFar(cluster);
  });
  beforeEach(async () => {
    await cluster.primary.query(
      `truncate t; insert into t (id, jsonb) values (${ID}, '${DOCUMENT}')`,
    );
  });
  afterAll(async () => {
    await Promise.all([far?.close(), double?.close()]);
    await cluster?.stop();
  });
  const stored = async (expression: string): Promise<unknown[]> =>
    (await cluster.primary.query(`select (${expression})::text as x from t`)).map(({ x }) => x);

  describe.each<[string, () => Connector]>([
    ["postgres", () => postgres(cluster.primary.url())],
    ["neon", () => neon(double.options())],
    ["remote", () => remote(far.options())],
    ...VERSIONS.map((one): [string, () => Connector] => [
      `postgres.js ${one.version}`,
      () => one.postgresJs(cluster.primary.url()),
    ]),
  ])("over %s", (name, connector) => {
    let db: Holdfast;
    beforeAll(() => void (db = connect(connector())));
    afterAll(() => db.close());
    const read = <T>(expression: string) => first<T>(db.query(`select ${expression}`));
    const insert = (row: object): SqlFragment => sql`insert into t ${sql.insert(row)}`;
    const writers: Record<string, (row: object) => PromiseLike<unknown>> = {
      "sql.insert": (row) => db.query(insert(row)),
      "a packed insert": (row) => {
        const { text, params } = render(insert(row), "postgres", undefined, true);
        return db.query(text, params);
      },
      ...name === "postgres" &&
        { copyFrom: (row) => copyFrom(db, { table: "t", columns: Object.keys(row) }, [row]) },
    };

    test.each(INTEGERS)("%s is read with its digits, wherever it stands", async (digits) => {
      const large = `{"a":[{"b":${digits}}],"c":"${"x".repeat(600)}"}`;
      for (const text of [digits, `[${digits}]`, `{"a":${digits}}`, large]) {
        // The second run of a statement may use other readers.
        for (const type of ["json", "jsonb", "doc", "json", "jsonb", "doc"]) {
          expect(JSON.stringify(await read(`'${text}'::${type}`)), `as ${type}`).toBe(text);
        }
        for (const type of ["json", "jsonb"]) {
          expect(JSON.stringify(await read(`array['${text}'::${type}]`)), `as ${type}`).toBe(
            `[${text}]`,
          );
        }
      }
    });

    test.each(Object.keys(writers))("%s saves it back", async (writer) => {
      for (const digits of INTEGERS) {
        const doc = await read<{ n: unknown }>(`'{"n": ${digits}}'::jsonb`);
        const alone = await read(`'${digits}'::jsonb`);
        const documents: readonly (readonly [unknown, string])[] = [
          [alone, digits],
          [doc, `{"n": ${digits}}`],
          [{ ...doc, z: [alone] }, `{"n": ${digits}, "z": [${digits}]}`],
          [structuredClone(doc), `{"n": ${digits}}`],
          [{ n: BigInt(digits) }, `{"n": ${digits}}`],
        ];
        for (const [value, text] of documents) {
          await cluster.primary.query("truncate t");
          const row = { json: value, jsonb: value, doc: value, docs: [value] };
          await writers[writer]?.({ ...row, amount: doc.n, label: doc.n });
          expect(await stored("concat_ws('|', json::jsonb, jsonb, doc, docs[1], amount, label)"))
            .toEqual([[text, text, text, text, digits, digits].join("|")]);
        }
      }
      await cluster.primary.query("truncate t");
      await writers[writer]?.({ id: exact, ids: [exact] });
      expect(await stored("concat(id, ids)")).toEqual([`${ID}{${ID}}`]);
    });

    test("a list is saved back as a document", async () => {
      const list = await read(`'[${ID}, {"a": ${ID}}]'::jsonb`);
      await db.sql`update t set jsonb = ${list}::jsonb`;
      expect(await stored("jsonb")).toEqual([`[${ID}, {"a": ${ID}}]`]);
    });

    test("as a parameter it finds its row, and not the neighbour", async () => {
      await cluster.primary.query(`insert into t (id) values (${Number(ID)})`);
      const { user_id: id } = await read<Document>("jsonb from t where jsonb is not null");
      for (
        const condition of [
          sql`id = ${id}`,
          sql`id::numeric = ${id}`,
          sql`id::text = ${id}`,
          sql`id ${sql.in([id, 1])}`,
          sql`id = any(${[id]})`,
          sql`jsonb -> 'user_id' = ${id}`,
          sql`jsonb @> ${{ user_id: id }}`,
        ]
      ) {
        expect((await db.sql`select id from t where ${condition}`).rows).toEqual([{ id: ID }]);
      }
    });

    test.skipIf(name === "remote")("a stream has it", async () => {
      const rows: unknown[] = [];
      for await (const row of db.stream("select jsonb -> 'user_id' as id from t")) rows.push(row);
      expect(rows).toEqual([{ id: exact }]);
    });

    test.skipIf(name === "remote")(
      "a result that is replayed for an idempotency key has it",
      async () => {
        const update = "update t set label = concat(label, 'x') returning jsonb, to_json(id) as id";
        const idempotencyKey = crypto.randomUUID();
        for (let run = 0; run < 2; run++) {
          expect((await db.query(update, [], { idempotencyKey })).rows)
            .toStrictEqual([{ jsonb: { seen: false, user_id: exact }, id: exact }]);
        }
        expect(await stored("label")).toEqual(["x"]);
      },
    );
  });

  test("a transaction's value that is replayed for an idempotency key has it", async () => {
    await using db = connect(cluster.primary.url());
    const update = "update t set label = concat(label, 'x') returning jsonb";
    for (let call = 0; call < 2; call++) {
      const value = await db.transaction((tx) => first(tx.query(update)), {
        idempotencyKey: "function",
      });
      expect(value).toStrictEqual({ seen: false, user_id: exact });
    }
    expect(await stored("label")).toEqual(["x"]);
  });

  test.each(
    [
      ['"camel"', "camel", "userId"],
      ["postgres.camel", postgresjs.camel, "userId"],
      ["postgres.pascal", postgresjs.pascal, "UserId"],
    ] as const,
  )("the transform %s renames its key only", async (_, transform, key) => {
    await using db = connect(cluster.primary.url(), { transform });
    expect(await first(db.query("select jsonb from t"))).toHaveProperty(
      key,
      expect.any(ExactNumber),
    );
    expect(await first(db.query("select to_json(id) from t"))).toStrictEqual(exact);
  });

  test.each(VERSIONS)("so does camel of postgres.js $version", async ({ driver, postgresJs }) => {
    await using db = connect(postgresJs(cluster.primary.url(), { transform: driver.camel }));
    expect(await first(db.query("select jsonb from t"))).toStrictEqual({
      seen: false,
      userId: exact,
    });
  });

  test("sql.in takes more of them than a statement takes parameters", async () => {
    await using db = connect(cluster.primary.url());
    const ids = Array.from({ length: 70_000 }, () => exact);
    expect(await first(db.sql`select id from t where id ${sql.in(ids)}`)).toBe(ID);
  });

  test("a key that was stored for a request with the rounded number matches", async () => {
    await using db = connect(cluster.primary.url());
    const call = (id: unknown) =>
      db.transaction(
        (tx) => first(tx.query("update t set label = concat(label, 'x') returning label")),
        {
          idempotencyKey: "request",
          request: { id },
        },
      );
    expect([await call(Number(ID)), await call(exact)]).toEqual(["x", "x"]);
  });

  test("the drop-in for Neon's driver saves it back", async () => {
    await using db = connect(cluster.primary.url());
    const tag = neonDropIn(db);
    const doc = (await tag`select jsonb from t`)[0]?.["jsonb"];
    await tag`update t set jsonb = ${{ ...doc, seen: true }} where id = ${doc.user_id}`;
    expect(await stored("jsonb")).toEqual([SEEN]);
  });

  test("Drizzle saves it back, and finds a row by it", async () => {
    await using db = connect(cluster.primary.url());
    const orm = drizzle(db);
    const t = pgTable("t", { id: bigint({ mode: "bigint" }), jsonb: jsonb().$type<Document>() });
    const doc = (await orm.select().from(t))[0]?.jsonb ?? expect.unreachable();
    await orm.update(t).set({ jsonb: { ...doc, seen: true } })
      .where(eq(t.id, doc.user_id.valueOf() as bigint));
    expect(await stored("jsonb")).toEqual([SEEN]);
  });

  test("Kysely saves it back, also with CamelCasePlugin", async () => {
    await using db = connect(cluster.primary.url());
    const kysely = new Kysely<{ t: { id: ExactNumber; jsonb: { userId: ExactNumber } } }>({
      dialect: new HoldfastDialect(db),
      plugins: [new CamelCasePlugin()],
    });
    const { jsonb: doc } = await kysely.selectFrom("t").select("jsonb").executeTakeFirstOrThrow();
    await kysely.updateTable("t").set({ jsonb: doc }).where("id", "=", doc.userId).execute();
    expect(await stored("jsonb")).toEqual([`{"seen": false, "userId": ${ID}}`]);
  });

  test("the drop-in for postgres.js saves it back, also with camel", async () => {
    const tag = dropIn(cluster.primary.url(), { transform: dropIn.camel });
    try {
      const doc = (await tag`select jsonb from t`)[0]?.["jsonb"];
      await tag`update t set jsonb = ${
        tag.json(doc)
      }, label = ${doc.userId} where id = ${doc.userId}`;
      expect(await stored("concat(jsonb, label)")).toEqual([
        `{"seen": false, "userId": ${ID}}${ID}`,
      ]);
    } finally {
      await tag.end();
    }
  });
});
