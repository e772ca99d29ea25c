/** What a string, a list and `sql.json()` store in a JSON column, and a hex text in `bytea`, with every connector. */

import { readFileSync } from "node:fs";
import { Kysely } from "kysely";
import postgresJs from "postgres";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect } from "../../../../../adapters/connectors/postgres/mod.ts";
import { copyFrom } from "../../../../../adapters/integrations/copy/mod.ts";
import { HoldfastDialect } from "../../../../../adapters/integrations/kysely/mod.ts";
import { type Holdfast, sql } from "../../../../../mod.ts";
import { render } from "../../../../../src/statement/tag/fragment.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { CONNECTORS, type EveryConnector, everyConnector } from "./every-connector.ts";

const COLUMNS = ["json", "jsonb", "json[]", "document", "bytea", "bytea[]", "text", "text[]"];
const VALUES = [
  null,
  "",
  "text",
  "123",
  "null",
  '{"a":1}',
  "[1]",
  "a\\b 🐘",
  true,
  1.5,
  [],
  [[], "a"],
  { a: [] },
  new Date(0),
];

/** Stores a value in the column of a type, and returns the stored text. */
type Store = (db: Holdfast, type: string, value: unknown) => Promise<unknown>;
const insert = (type: string, value: unknown) =>
  sql`insert into t ${sql.insert({ [type]: value })} returning ${
    sql.identifier(type)
  }::text as text`;
let copies = 0;
const STORES: Record<string, Store> = {
  query: async (db, type, value) => (await db.query(insert(type, value))).rows[0]?.["text"],
  batch: async (db, type, value) => (await db.batch([insert(type, value)]))[0]?.rows[0]?.["text"],
  bulk: async (db, type, value) => {
    const { text, params } = render(insert(type, value), "postgres", undefined, true);
    return (await db.query(text, params)).rows[0]?.["text"];
  },
  transaction: (db, type, value) =>
    db.transaction(async (tx) => (await tx.query(insert(type, value))).rows[0]?.["text"]),
  copy: async (db, type, value) => {
    await copyFrom(db, { table: "t", columns: ["id", type] }, [[++copies, value]]);
    return (await db.query(`select "${type}"::text as text from t where id = $1`, [copies])).rows[0]
      ?.["text"];
  },
};

test("sql.json refuses what JSON cannot hold, and quotes nothing of it", () => {
  const circular: Record<string, unknown> = {};
  circular["secret"] = circular;
  for (const value of [undefined, new Set([1]), () => {}, sql`1`, circular]) {
    expect(() => sql.json(value)).toThrow(expect.objectContaining({ code: "USAGE" }));
    expect(() => sql.json(value)).not.toThrow("secret");
  }
});

describe.skipIf(whyNoCluster())("a parameter", () => {
  let cluster: Cluster;
  let every: EveryConnector;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`create domain document as json;
      create table t (id int, ${
      COLUMNS.map((type) => `"${type}" ${type}`).join()
    }); grant all on t to public`);
    every = await everyConnector(cluster, "UTC");
  });
  afterAll(async () => {
    await every?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  const ways = CONNECTORS.flatMap((name) =>
    Object.keys(STORES)
      .filter((way) =>
        way === "copy" ? name === "postgres" : way !== "transaction" || name !== "remote"
      )
      .map((way) => [name, way] as const)
  );
  describe.each(ways)("over %s, in a %s,", (name, way) => {
    let db: Holdfast;
    beforeAll(() => void (db = connect(every.connector(name))));
    afterAll(() => db.close());
    const store = (type: string, value: unknown) => STORES[way]!(db, type, value);

    test("of sql.json is stored as JSON, also in an array and in a document", async () => {
      for (const value of VALUES) {
        const text = JSON.stringify(value);
        for (const type of ["json", "document", "text"]) {
          expect(await store(type, sql.json(value))).toBe(text);
        }
        expect(await store("json", { value: sql.json(value) })).toBe(`{"value":${text}}`);
        const list = await store("json[]", [sql.json(value)]);
        expect((await db.sql`select (${list}::text::json[])[1]::text as text`).rows).toEqual([{
          text,
        }]);
      }
    });

    test("that is a list takes the form of its column", async () => {
      for (const type of ["json", "jsonb", "document"]) {
        for (const list of [[], ["a"], [{}], []]) {
          expect(await store(type, list)).toBe(JSON.stringify(list));
        }
      }
      for (const type of ["text", "text[]", "json[]"]) expect(await store(type, [])).toBe("{}");
    });

    test("that is the text of a document never becomes a JSON string", async () => {
      for (const text of ['{"a":1}', "[ ]"]) {
        if (!name.startsWith("postgres")) expect(await store("json", text)).toBe(text);
        for (
          const [type, value] of name.startsWith("postgres")
            ? [["json", text], ["json[]", [text]]]
            : []
        ) {
          await expect(store(type as string, value)).rejects.toThrow(
            way === "copy" ? "sql.json" : /::text::jsonb.*sql\.json/,
          );
        }
        expect(await store("text", text)).toBe(text);
      }
    });

    test.runIf(name.startsWith("postgres"))("that is another string stays a string", async () => {
      for (const text of ["123", "true", '"a"', "[draft] title", "{name}"]) {
        expect(await store("json", text)).toBe(JSON.stringify(text));
      }
    });

    test("that is a hex text is its bytes", async () => {
      expect(await store("bytea", "\\x00fF")).toBe("\\x00ff");
      expect(await store("bytea[]", ["\\x00ff", "\\x"])).toBe('{"\\\\x00ff","\\\\x"}');
      expect(await store("bytea", "00")).toBe("\\x3030");
      expect(await store("text", "\\x00ff")).toBe("\\x00ff");
    });
  });

  test.each(CONNECTORS)("over %s, Kysely saves an empty list as a list", async (name) => {
    await using db = connect(every.connector(name));
    const row = { jsonb: [], "text[]": [] };
    const kysely = new Kysely<{ t: typeof row }>({ dialect: new HoldfastDialect(db) });
    expect(await kysely.insertInto("t").values(row).returning(["jsonb", "text[]"]).execute())
      .toEqual([row]);
  });

  test("the changelog's statements mend stored rows, and leave the others", async () => {
    await using db = connect(every.connector("postgres"));
    const changelog = readFileSync(new URL("../../../../../CHANGELOG.md", import.meta.url), "utf8");
    const [documents, bytes, lists] = changelog.match(/(?<=`)update t set c = [^`]+/g) ?? [];
    const mended = (update: string | undefined, type: string, values: string[]) =>
      db.transaction(async (tx) => {
        await tx.query(`create temp table t (n int, c ${type}) on commit drop`);
        await tx.query(
          `insert into t select n, c::${type} from unnest($1::text[]) with ordinality as v (c, n)`,
          [values],
        );
        await tx.query(update ?? "");
        return (await tx.sql`select c::text from t order by n`).rows.map(({ c }) => c);
      });
    for (const type of ["json", "jsonb"]) {
      expect(await mended(documents, type, ['"[1]"', '"[draft] a"', '"1"'])).toEqual([
        "[1]",
        '"[draft] a"',
        '"1"',
      ]);
      expect(await mended(lists, type, ["{}", "[1]"])).toEqual(["[]", "[1]"]);
    }
    expect(await mended(bytes, "bytea", ["\\x5c7830306666", "\\x5c78ff"])).toEqual([
      "\\x00ff",
      "\\x5c78ff",
    ]);
  });

  test.each(CONNECTORS.slice(0, 3))(
    "over %s, the sql.json of postgres.js still holds a string",
    async (name) => {
      await using db = connect(every.connector(name));
      expect(await STORES["query"]!(db, "jsonb", postgresJs().json("[1]"))).toBe('"[1]"');
    },
  );
});
