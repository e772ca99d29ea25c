/** A value arrives whole, or is refused: through every connector, the tag's helpers and COPY. */

import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { isCloneable } from "../../../../../adapters/integrations/cloudflare/pool/cloneable.ts";
import { literalOf } from "../../../../../adapters/shared/fetch/literal.ts";
import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { remote } from "../../../../../adapters/connectors/remote/mod.ts";
import { copyFrom } from "../../../../../adapters/integrations/copy/mod.ts";
import { connect, postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { type Connector, type Holdfast, type HoldfastError, sql } from "../../../../../mod.ts";
import { render } from "../../../../../src/statement/tag/fragment.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../../connectors/neon/double.ts";
import { VERSIONS } from "../../../connectors/postgres-js/versions.ts";
import { type Far, startFar } from "../../../connectors/remote/far.ts";
import { SEED } from "../../../../support/seed.ts";
import { BEYOND_JSON, DATA, KINDS, nested, type Sample } from "./value-kinds.ts";
import { FOREIGN_SQL, LIKE_FOREIGN_SQL } from "./foreign-sql.ts";
import { seedCount } from "../../../../support/short.ts";

type Options = { readonly timestamp?: "utc" | "local" };
/** Stores a value in the column of a type, and returns the stored text. */
type Store = (db: Holdfast, type: string, value: unknown) => Promise<unknown>;

const AT = new Date("2026-11-23T20:00:00Z");
const COLUMNS =
  "text text[] json bytea timestamp doc doc[] label blob scores scores[] moment citext".split(" ");
const first = async (call: PromiseLike<{ rows: readonly object[] }>): Promise<unknown> =>
  Object.values((await call).rows[0] ?? {})[0];
const insert = (type: string, value: unknown) =>
  sql`insert into t ${sql.insert({ [type]: value })} returning ${sql.identifier(type)}::text`;
let copies = 0;
const STORES = {
  query: (db, type, value) =>
    first(db.query(`insert into t ("${type}") values ($1) returning "${type}"::text`, [value])),
  transaction: (db, type, value) =>
    db.transaction(async (tx) => {
      await tx.query("select 1");
      return await first(tx.query(insert(type, value)));
    }),
  batch: async (db, type, value) => (await db.batch([insert(type, value)]))[0]?.rows[0]?.[type],
  bulk: (db, type, value) => {
    const { text, params } = render(insert(type, value), "postgres", undefined, true);
    return first(db.query(text, params));
  },
  copy: async (db, type, value) => {
    await copyFrom(db, { table: "t", columns: ["id", type] }, [[++copies, value]]);
    return await first(db.query(`select "${type}"::text from t where id = $1`, [copies]));
  },
} satisfies Record<string, Store>;

test("a literal for MySQL has the whole value, or is refused", async () => {
  const decoded = (_: string, hex: string): string => Buffer.from(hex, "hex").toString();
  await fc.assert(
    fc.property(nested(KINDS), ({ value, whole = /refused/ }) => {
      let literal: string;
      try {
        literal = literalOf(value, 1);
      } catch {
        return;
      }
      expect(literal.replace(/_utf8mb4 x'(\w*)'/, decoded)).toMatch(whole);
    }),
    { seed: SEED, numRuns: seedCount(500) },
  );
  expect(() => render(insert("a", [new Set([1])]), "mysql")).toThrow("Set");
});

test("for MySQL, what JSON cannot hold is stringified in a document, and not emptied outside one", () => {
  for (const value of BEYOND_JSON) {
    expect(literalOf({ value }, 1)).toBe(`'${JSON.stringify({ value })}'`);
    expect(render(insert("a", [value]), "mysql").params).toEqual([JSON.stringify([value])]);
    if (value instanceof Error) expect(literalOf(value, 1)).toContain("failed");
    else expect(() => literalOf(value, 1)).toThrow("Parameter 1");
  }
});

test("a fragment is refused before the call to a pool object drops its mark", () => {
  expect(isCloneable([{ n: sql`1` }])).toBe(false);
});

test("another library's SQL is refused for MySQL and for a pool object", () => {
  for (const [kind, value] of FOREIGN_SQL) {
    for (const whole of [value, [value], { value }]) {
      expect.soft(() => literalOf(whole, 1), kind).toThrow("Parameter 1");
      expect.soft(isCloneable(whole), kind).toBe(false);
    }
  }
});

describe.skipIf(whyNoCluster())("values", () => {
  let cluster: Cluster;
  let double: Double;
  let far: Far;
  beforeAll(async () => {
    vi.stubEnv("TZ", "America/New_York");
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`
      alter role all set timezone = 'Asia/Tokyo'; create extension citext;
      create domain inner_doc as jsonb; create domain doc as inner_doc; create domain label as text;
      create domain blob as bytea; create domain scores as int[]; create domain moment as timestamptz;
      create unlogged table t (id int, ${COLUMNS.map((type) => `"${type}" ${type}`).join()});
      grant all on t to public`);
    double = await startDouble(cluster.primary.port);
    far = await startFar(cluster);
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await Promise.all([far?.close(), double?.close()]);
    await cluster?.stop();
  });
  const own = (options: Options = {}) => postgres({ url: cluster.primary.url(), ...options });

  describe.each<[string, (options?: Options) => Connector]>([
    ["postgres", own],
    ["neon", (options) => neon({ ...double.options(), ...options })],
    ["remote", (options) => remote({ ...far.options(), ...options })],
    ...VERSIONS.map((one): [string, (options?: Options) => Connector] => [
      `postgres.js ${one.version}`,
      (options) => one.postgresJs(cluster.primary.url(), options),
    ]),
  ])("over %s", (name, connector) => {
    const knowsTypes = name.startsWith("postgres");
    const stores: Store[] = name === "postgres"
      ? Object.values(STORES)
      : [STORES.query, STORES.bulk];
    let db: Holdfast;
    beforeAll(() => void (db = connect(connector())));
    afterAll(() => db.close());
    const cast = (type: string, value: unknown) =>
      first(db.query(`select $1::${type}::text`, [value]));

    test("every kind of value, at any depth, arrives whole or is refused", async () => {
      const check = async ({ name: kind, value, whole }: Sample, type: string, store: Store) => {
        // In the tag, a fragment that stands alone is SQL.
        if (/^(?:fragment|identifier)$/.test(kind) && store !== STORES.query) return;
        const stored = await store(db, type, value).catch((error: HoldfastError) => {
          expect(error.executed).toBe("no");
          // The server takes any text for these, so only the client can have refused.
          if (type === "text") expect(error.sqlState ?? "").not.toMatch(/^\d/);
        });
        if (stored !== undefined) expect(stored, `${kind} for ${type}`).toMatch(whole ?? /refused/);
      };
      const types = fc.constantFrom("text", "text[]", "json", "doc", "doc[]", "label", "citext");
      await fc.assert(fc.property(nested(KINDS), types, fc.constantFrom(...stores), check), {
        seed: SEED,
        numRuns: seedCount(150),
        examples: KINDS.map((one): [Sample, string, Store] => [one, "text", STORES.query]),
      });
      for (const { value } of DATA) expect(await cast("jsonb", { value })).toMatch("77");
    });

    test("another library's SQL is refused, and JSON with its keys is stored", async () => {
      for (const [kind, value] of FOREIGN_SQL) {
        const places = { text: value, "text[]": [value], json: { list: [value] } };
        for (const [type, whole] of Object.entries(places)) {
          for (const store of [STORES.query, STORES.bulk]) {
            const outcome = await store(db, type, whole).catch((error: HoldfastError) => error);
            expect.soft(outcome, `${kind} for ${type}`).toMatchObject({
              executed: "no",
              message: expect.stringMatching(/SQL of|a promise/),
            });
          }
        }
      }
      await expect(db.sql`update t set ${sql.update({ text: FOREIGN_SQL[0]?.[1] })}`)
        .rejects.toMatchObject({ name: "ParameterError" });
      for (const value of LIKE_FOREIGN_SQL) {
        expect(await STORES.query(db, "json", value)).toBe(JSON.stringify(value));
      }
    });

    test("typed arrays, Temporal and toPostgres() are stored", async () => {
      const floats = new Float32Array([0, 1.5, 2]).subarray(1);
      const instant = Temporal.Instant.from("2026-03-01T00:30:00.123456Z");
      const writes = (text: unknown) => ({ toPostgres: () => text });
      const cases: [string, unknown, unknown][] = [
        ["bytea", floats, "\\x0000c03f00000040"],
        ["point", floats, "(1.5,2)"],
        ["timestamptz", instant, "2026-03-01 09:30:00.123456+09"],
        ["date[]", [Temporal.PlainDate.from("2026-03-01")], "{2026-03-01}"],
        ["int", writes(7), "7"],
        ["text", writes(null), null],
        ["jsonb", writes("[1]"), "[1]"],
        ["date[]", [writes("2026-03-01"), writes(null)], "{2026-03-01,NULL}"],
      ];
      if (knowsTypes) {
        cases.push([
          "timestamptz",
          instant.toZonedDateTimeISO("Europe/Berlin"),
          "2026-03-01 09:30:00.123456+09",
        ]);
      }
      for (const [type, value, text] of cases) expect(await cast(type, value)).toBe(text);
      if (knowsTypes) await expect(cast("bytea", [1, 256])).rejects.toThrow("0 to 255");
    });

    test("NaN, an invalid Date or an Error in JSON is stored as JSON.stringify writes it", async () => {
      for (const value of BEYOND_JSON) {
        for (const store of stores) {
          for (const type of ["json", "doc"]) {
            const stored = await store(db, type, { list: [1, value] });
            expect(JSON.parse(String(stored))).toEqual(
              JSON.parse(JSON.stringify({ list: [1, value] })),
            );
          }
        }
        // Neon's API does not report the types of parameters.
        for (const store of name === "neon" || value instanceof Date ? [] : stores) {
          expect(await store(db, "json", [1, value])).toBe(JSON.stringify([1, value]));
          if (typeof value === "number") expect(await store(db, "json", value)).toBe("null");
        }
        // A Date by itself is declared as a timestamp.
        for (
          const whole of knowsTypes && !(value instanceof Date) ? [value, [1, value]] : [[1, value]]
        ) {
          expect(await cast("json", whole)).toBe(JSON.stringify(whole));
        }
      }
      expect(await cast("float8[]", [NaN, Infinity])).toBe("{NaN,Infinity}");
      expect(await cast("text", new Error("failed"))).toBe("Error: failed");
      await expect(cast("timestamptz", new Date(NaN))).rejects.toMatchObject({ executed: "no" });
    });

    test("an array that is cast to JSON stays an array", async () => {
      expect(await cast("jsonb", [])).toBe("[]");
      expect(await cast("json", [[], "a", { n: 1 }])).toBe('[[],"a",{"n":1}]');
      for (
        const text of ["cast($1 as jsonb)", "($1)::jsonb", 'to_json(($1)::pg_catalog."jsonb")']
      ) {
        expect(await first(db.query(`select ${text}`, [[]]))).toEqual([]);
      }
      expect(await first(db.query("select json_object($1)::jsonb", [["a", "b"]]))).toEqual({
        a: "b",
      });
      for (const type of ["jsonb[]", "json /* of */ []", "jsonb array", "text"]) {
        expect(await first(db.query(`select ($1::${type})::text -- $1::json`, [[]]))).toBe("{}");
      }
    });

    test("an empty array is one of an array domain", async () => {
      for (const type of ["scores", "doc[]"]) expect(await STORES.query(db, type, [])).toBe("{}");
    });

    test("an array in `in (…)` is refused for a text, and compared with an array", async () => {
      const list = ["a", "b"];
      for (const type of ["text", "name", "label", "citext"]) {
        for (const items of ["($1)", "('c', /* ) */ ($1))"]) {
          await expect(db.query(`select 'a'::${type} not in ${items}`, [list])).rejects.toThrow(
            /sql\.notIn/,
          );
        }
      }
      for (const condition of ["1 in ($1)", "1 in $1", "null::uuid not in ($1)"]) {
        await expect(db.query(`select ${condition}`, [[1, 2]])).rejects.toThrow("sql.in(ids)");
      }
      expect(await first(db.sql`select array['a', 'b'] in (${list}, ${[]})`)).toBe(true);
      expect(await first(db.sql`select array['a', 'b'] not in (${list})`)).toBe(false);
      expect(await first(db.sql`select 'a' in (select unnest(${list}::text[]))`)).toBe(true);
      if (knowsTypes) {
        expect(await first(db.sql`select '["a", "b"]'::jsonb in (${list})`)).toBe(true);
      }
    });

    test("infinite dates are Infinity in both directions, in the text and the binary format", async () => {
      for (const type of ["date", "timestamp", "timestamptz"]) {
        for (const value of [Infinity, -Infinity, Infinity]) {
          expect(await first(db.query(`select $1::${type}`, [value]))).toBe(value);
          expect(await first(db.query(`select $1::${type}[]`, [[value]]))).toEqual([value]);
          expect(await first(db.query(`select '{infinity,-infinity}'::${type}[]`))).toEqual([
            Infinity,
            -Infinity,
          ]);
        }
      }
    });

    test.each([["utc", "20"], ["local", "15"]] as const)(
      "with timestamp: %s, a Date comes back the same",
      async (timestamp, hour) => {
        await using zoned = connect(connector({ timestamp }));
        for (const store of stores) {
          expect(await store(zoned, "timestamp", AT)).toBe(`2026-11-23 ${hour}:00:00`);
          const { rows } = await zoned.sql`select ${AT}::timestamp a, ${[
            AT,
          ]}::timestamp[] b, ${AT}::timestamptz c`;
          expect(rows).toEqual([{ a: AT, b: [AT], c: AT }]);
          const day = await first(zoned.sql`select date '2026-11-23'`);
          expect(await first(zoned.sql`select ${day}::date::text`)).toBe("2026-11-23");
        }
        expect(connector({ timestamp: "UTC" as never }).problems).toMatchObject([{
          path: "timestamp",
        }]);
      },
    );

    if (name === "neon") return;

    test("toPostgres() gives a JSON column its value only if it returns that document", async () => {
      const cases: [fields: object, text: string, stored: string][] = [
        [{ x: 1, y: 2 }, "(1,2)", '{"x":1,"y":2}'],
        [{ cents: 1250 }, "12.50", '{"cents":1250}'],
        [{ value: [1] }, "[1]", "[1]"],
        [{ value: 5 }, "5", "5"],
        [{ value: "a" }, '"a"', '"a"'],
        [{ value: 7n }, "7", "7"],
      ];
      for (const [fields, text, stored] of cases) {
        for (const store of stores) {
          expect(await store(db, "json", { ...fields, toPostgres: () => text })).toBe(stored);
        }
      }
    });

    test("an array that JSON cannot hold is refused for a JSON column, and sent for an array", async () => {
      const list = [{ toString: () => "1", toJSON: expect.unreachable }];
      await expect(STORES.query(db, "json", list)).rejects.toMatchObject({ executed: "no" });
      expect(await STORES.query(db, "scores", list)).toBe("{1}");
    });

    if (!knowsTypes) return;

    test(
      "a date text of JavaScript is the instant that JavaScript reads",
      async () => {
        const zones = [
          "GMT+2",
          "GMT-0330",
          "UTC+05:30",
          "GMT+530",
          "+0100 (CET)",
          "GMT (UTC)",
          "EST",
        ];
        const texts = [
          String(AT),
          AT.toUTCString(),
          "2026-11",
          "2026",
          "+012345-01-01T00:00:00.000Z",
        ];
        for (
          const [i, text] of [...texts, ...zones.map((zone) => `Nov 23 2026 10:00 ${zone}`)]
            .entries()
        ) {
          expect(await first(db.query(`select $1::timestamptz as c${i}`, [text]))).toEqual(
            new Date(text),
          );
          expect(await first(db.sql`select ${[text]}::timestamptz[]`)).toEqual([
            new Date(text),
          ]);
          expect(await cast("text", text)).toBe(text);
        }
        expect(await cast("date", "November 2026")).toBe("2026-11-01");
        expect(await cast("timestamptz", "2026-11-23 10:00:00.123456 GMT+2")).toBe(
          "2026-11-23 17:00:00.123456+09",
        );
        expect(await cast("timestamptz", "2026-11-23 10:00 Etc/GMT+2")).toBe(
          "2026-11-23 21:00:00+09",
        );
        await expect(cast("timestamptz", "Feb 30 2026 10:00 GMT+2")).rejects.toThrow(
          "out of range",
        );
      },
    );

    test(
      "a domain takes the values of its base type, from the first run on",
      async () => {
        const cases: [string, unknown, string][] = [
          ["doc", [], "[]"],
          ["doc", "123", '"123"'],
          ["blob", new Uint16Array([258]), "\\x0201"],
          ["moment", String(AT), "2026-11-24 05:00:00+09"],
          ["scores", [1], "{1}"],
        ];
        if (name === "postgres") {
          cases.push(
            ["doc", "word", '"word"'],
            ["doc", "[1]", "[1]"],
            ["doc[]", ["word", {}], '{"\\"word\\"","{}"}'],
            ["scores[]", [[1, 2], [3]], '{"{1,2}","{3}"}'],
            ["label", Buffer.from("7"), "7"],
          );
        }
        for (const store of name === "postgres" ? stores : [STORES.query, STORES.transaction]) {
          for (const [type, value, text] of cases) {
            await using fresh = connect(connector());
            for (let i = 0; i < 3; i++) {
              expect(await store(fresh, type, value), `${store.name} ${type}`).toBe(text);
            }
          }
        }
      },
    );
  });

  test("a user's serializer gets a Map", async () => {
    const serialize = (value: Map<string, number>) => JSON.stringify([...value]);
    const types = { map: { to: 114, from: [114], parse: String, serialize } };
    await using db = connect({ url: cluster.primary.url(), types });
    for (const store of Object.values(STORES)) {
      expect(await store(db, "json", new Map([["a", 1]]))).toBe('[["a",1]]');
    }
  });

  test("PostGIS takes WKB bytes", async () => {
    await using db = connect(own());
    // Without the extension, a type of the same name keeps the text that it is given.
    const standIn = (type: string): string =>
      `create type ${type};
      create function ${type}_in(cstring) returns ${type} language internal strict as 'textin';
      create function ${type}_out(${type}) returns cstring language internal strict as 'textout';
      create type ${type} (input = ${type}_in, output = ${type}_out, like = text, delimiter = ':');`;
    const { primary } = cluster;
    await primary.query("create extension postgis").catch(() =>
      primary.query(standIn("geometry") + standIn("geography"))
    );
    await primary.query(
      "alter table t add geometry geometry, add geography geography, add list geometry[]",
    );
    const hex = "01010000206210000000000000000008400000000000000040";
    const wkb = Buffer.from(hex, "hex");
    for (const store of Object.values(STORES)) {
      expect(await store(db, "geometry", wkb)).toBe(hex);
      expect(await store(db, "geography", wkb)).toBe(hex);
      expect(await store(db, "list", [wkb, wkb])).toBe(`{${hex}:${hex}}`);
    }
  });
});
