/** A value that is read from its bytes, in either format, is what the type's codec makes of the server's text. */

// oxlint-disable vitest/expect-expect -- `expectAlways` asserts

import { Buffer } from "node:buffer";
import * as fc from "fast-check";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { Step } from "../../../../../adapters/connectors/postgres/connection/step.ts";
import { postgres, type PostgresOptions } from "../../../../../adapters/connectors/postgres/mod.ts";
import { readJson } from "../../../../../adapters/shared/postgres/types/rows/documents.ts";
import { readFloat } from "../../../../../adapters/shared/postgres/types/rows/numbers.ts";
import { beginRow } from "../../../../../adapters/shared/postgres/types/rows/strings.ts";
import type { ValueReader } from "../../../../../adapters/shared/postgres/types/rows/text-format.ts";
import { timeZoneOf } from "../../../../../adapters/shared/postgres/types/time-zone.ts";
import { TypeMap } from "../../../../../adapters/shared/postgres/types/type-map.ts";
import { parseDocument, sourceOf } from "../../../../../adapters/shared/web/exact-json.ts";
import type { Row } from "../../../../../src/model/result.ts";
import type { Connection } from "../../../../../src/ports/connector.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { startPooler, whyNoPooler } from "../../../../support/cluster/pooler.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const PREPARED = { prepare: true }, RAW = { prepare: true, raw: true };

const between = (min: number, max: number): fc.Arbitrary<number> => fc.integer({ min, max });
const decimal = fc.stringMatching(/^-?(?:0|[1-9]\d{0,18})(?:\.0{0,6}\d{1,18})?$/);
const string = fc.oneof(
  fc.string({ maxLength: 60, size: "max" }),
  fc.string({ unit: "binary" }).map((one) => one.replaceAll("\0", "")),
  fc.constantFrom("NULL", "null", "", "{a,b}", "\ufeffa".repeat(200), "a".repeat(300)),
);
const key = fc.oneof(string, fc.constantFrom("a", "b", "1", "__proto__", "constructor"));
const { json } = fc.letrec<{ json: string }>((tie) => ({
  json: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(
      decimal,
      string.map((one) => JSON.stringify(one)),
      fc.constantFrom("true", "false", "null", "-0", " 1 ", "\n2", "1e2", "1e400", "2.5E-400"),
    ),
    fc.array(tie("json"), { maxLength: 3 }).map((items) => `[${items.join()}]`),
    fc.array(fc.tuple(key, tie("json")), { maxLength: 3 }).map((members) =>
      `{${members.map(([name, value]) => `${JSON.stringify(name)} : ${value}`).join(", ")}}`
    ),
  ),
}));
const instant = fc.tuple(
  fc.oneof(between(1880, 2100), between(-4700, 1100), between(1, 294_000)),
  between(1, 12),
  between(1, 28),
  between(0, 23),
  between(0, 59),
  between(0, 59_999_999),
).map(([year, month, day, hour, minute, micros]) =>
  `${String(year > 0 ? year : 1 - year).padStart(4, "0")}-${month}-${day} ${hour}:${minute}:${
    (micros / 1e6).toFixed(6)
  }${year > 0 ? "" : " BC"}`
);
const INSTANTS = [
  "infinity",
  "-infinity",
  "1969-12-31 23:59:59.9995Z",
  "1999-12-31 23:59:59.999999Z",
  "0001-02-29 BC",
  "2026-03-08 02:30",
  "2026-11-01 01:30",
  "275760-09-13 00:00Z",
  "275760-09-13 00:00:00.001Z",
];

/** The type, its inputs, whether it comes in the binary format, and its special inputs. */
const TYPES: [string, fc.Arbitrary<string | number | bigint | boolean>, boolean, string[]?][] = [
  ["bool", fc.boolean(), false],
  ["int2", between(-32_768, 32_767), false],
  ["int4", fc.integer(), true, ["0", "-2147483648", "2147483647"]],
  ["oid", between(0, 2 ** 32 - 1), false],
  ["int8", fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), false],
  ["numeric", decimal, false, ["NaN", "1e400"]],
  ["float4", fc.oneof(fc.float(), decimal), false],
  ["float8", fc.oneof(fc.double(), decimal), true, ["-0", "NaN", "-Infinity"]],
  ["text", string, false],
  ["varchar", string, false],
  ["uuid", fc.uuid(), true],
  ["bytea", fc.uint8Array().map((bytes) => `\\x${Buffer.from(bytes).toString("hex")}`), true],
  ["json", json, false],
  ["jsonb", json, false],
  ["date", instant, true, INSTANTS],
  ["timestamp", instant, true, INSTANTS],
  ["timestamptz", instant, true, INSTANTS],
];

/** Between digits, which are not the value's. */
function readBytes(read: ValueReader, text: string): unknown {
  const bytes = Buffer.from(`9${text}9`);
  beginRow(bytes.length);
  return read(bytes, 1, bytes.length - 1);
}

test("readFloat() rounds like Number(), even halfway between two doubles", async () => {
  const long = fc.tuple(fc.bigInt(2n ** 52n, 10n ** 18n), between(1, 15)).map(([digits, point]) =>
    `${String(digits).slice(0, point)}.${String(digits).slice(point)}`
  );
  const middle = fc.bigInt(2n ** 52n, 2n ** 53n).map((whole) => `${whole}.5`);
  const texts = await fc.sample(fc.oneof(decimal, long, middle), { numRuns: 20_000 });
  expect(texts.filter((text) => !Object.is(readBytes(readFloat, text), Number(text)))).toEqual([]);
});

test("readJson() matches parseDocument() in values, key order and retained source text", async () => {
  const facts = (
    value: unknown,
  ): unknown[] => [value, JSON.stringify(value), sourceOf(Object(value) as object)];
  await fc.assert(
    fc.property(json, (text) => {
      expect(facts(readBytes(readJson, text))).toEqual(facts(parseDocument(text)));
    }),
    { numRuns: 2_000 },
  );
});

describe.skipIf(missing)(`result formats ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => void (cluster = await startCluster({ replicas: 0 })));
  afterAll(() => cluster?.stop());
  afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

  async function open(options: Partial<PostgresOptions> = {}): Promise<Connection> {
    const connection = await postgres({ url: cluster.primary.url(), ...options }).connect({
      timeoutMs: 10_000,
    });
    onTestFinished(() => connection.close());
    return connection;
  }

  /** The rows of a statement's runs up to a prepared one. They are compared after later reads have reused the buffer. */
  async function expectAlways(
    connection: Connection,
    text: string,
    rows: readonly Row[],
  ): Promise<void> {
    const all: unknown[] = [];
    for (let run = 0; run < 4; run++) all.push((await connection.run(text, [], PREPARED)).rows);
    for (const one of all) expect(one).toEqual(rows);
  }

  test.each(TYPES)(
    "%s values and arrays decode the same in text and binary format",
    async (type, input, isBinary, special = []) => {
      const chosen = vi.spyOn(Step.prototype, "chooseFormats");
      const inputs = JSON.stringify([
        ...special,
        null,
        ...(await fc.sample(input, { numRuns: 200 })).map(String),
      ]);
      const text = `select v, array[v, null, lag(v) over ()] as flat, '{}'::${type}[] as empty,
      array[[[v, null]], [[lag(v) over (), v]]] as nested, array_fill(v, '{2}', '{-1}') as bounded from t`;
      vi.stubEnv("TZ", "America/New_York");
      for (
        const timezone of input === instant
          ? ["UTC", "Asia/Kathmandu", "America/St_Johns"]
          : ["UTC"]
      ) {
        const connection = await open({ connection: { timezone } });
        await connection.run(
          `create temp table t as select v::${type} from json_array_elements_text($1) v`,
          [inputs],
          RAW,
        );
        const { rows, fields } = await connection.run(text, [], RAW);
        const codecs = new TypeMap({}, { dateStyle: "ISO, MDY", timeZone: timeZoneOf(timezone) });
        const expected = rows.map((row) =>
          Object.fromEntries(fields.map((field, i) => {
            const parse = codecs.codecOf(field.type)?.decodeText ?? String;
            return [field.name, row[i] === null ? null : parse(row[i] as string)];
          }))
        );
        await expectAlways(connection, text, expected);
        const codes = chosen.mock.results.at(-1)?.value as number[] | undefined;
        expect(codes?.[0] === 1).toBe(isBinary && connection.toldRole !== undefined);
        const arrays = await connection.run(text, [], { ...PREPARED, rowMode: "array" });
        expect(arrays.rows).toEqual(expected.map((row) => Object.values(row)));
        expect((await connection.run(text, [], RAW)).rows).toEqual(rows);
      }
    },
  );

  test("a float is rounded by extra_float_digits, even if a function changed the setting", async () => {
    const connection = await open();
    await cluster.primary.query(
      "create function fewer() returns void language sql as 'set extra_float_digits = -12'",
    );
    await expectAlways(connection, "select 1 / 3::float8 as f", [{ f: 1 / 3 }]);
    await connection.run("select fewer()", [], PREPARED);
    await expectAlways(connection, "select 1 / 3::float8 as f", [{ f: 0.333 }]);
  });

  test.each([3, 0, -3, -13, -15])(
    "floats match their text format after a function set extra_float_digits to %i",
    async (digits) => {
      const connection = await open();
      const ties = Array.from({ length: 400 }, (_, i) => (i - 200) / 8);
      const inputs = [
        ...ties,
        100_000_000_000_000.5,
        Number.MAX_VALUE,
        ...await fc.sample(fc.double(), { numRuns: 600 }),
      ];
      const text = `select unnest('{-0,${inputs.join()}}'::float8[]) as f`;
      await cluster.primary.query(
        `create or replace function digits() returns void language sql as 'set extra_float_digits = ${digits}'`,
      );
      await expectAlways(connection, text, [-0, ...inputs.map((f) => f + 0)].map((f) => ({ f })));
      await connection.run("select digits()", [], PREPARED);
      const { rows } = await connection.run(text, [], RAW);
      await expectAlways(connection, text, rows.map((row) => ({ f: Number(row[0]) })));
    },
  );

  test("an array with one empty dimension is empty", async () => {
    await expectAlways(
      await open(),
      "select proargtypes::int4[] as v from pg_proc where proname = 'now'",
      [{ v: [] }],
    );
  });

  test("custom type parsers always receive the text format", async () => {
    const parse = (text: string): string => `<${text}>`;
    const connection = await open({
      types: { own: { to: 23, from: [23, 20, 1009], parse, serialize: String } },
    });
    await expectAlways(connection, "select 1 as a, array[2] as b, 3::int8 as c, array['x'] as d", [{
      a: "<1>",
      b: ["<2>"],
      c: "<3>",
      d: "<{x}>",
    }]);
  });

  test.each(["", "/* /* */ select */", "-- select\n"])(
    "FETCH after %j uses the text format, because the cursor may be redeclared",
    async (comment) => {
      const connection = await open();
      for (const type of ["int4", "float4"]) {
        await connection.run(
          `close all; declare c cursor with hold for select 7::${type} as v from generate_series(1, 9)`,
          [],
          { prepare: false },
        );
        await expectAlways(connection, `${comment} fetch c`, [{ v: 7 }]);
      }
    },
  );

  test.each(whyNoPooler() ? ["directly"] : ["directly", "by PgBouncer"])(
    "a column is decoded as its new type after ALTER TABLE, %s",
    async (way) => {
      await using pooler = way === "directly"
        ? undefined
        : await startPooler(cluster, { mode: "transaction" });
      for (const runs of [1, 2, 4]) {
        const connection = await open(pooler && { url: pooler.url() });
        await cluster.primary.query(
          "drop table if exists changing; create table changing as select 7 as v",
        );
        for (let run = 0; run < runs; run++) await connection.run("table changing", [], PREPARED);
        await cluster.primary.query("alter table changing alter v type float4");
        await expectAlways(connection, "table changing", [{ v: 7 }]);
      }
    },
  );

  test.each([0, 40, 300])(
    "any column name becomes a property of a plain object, with %i other columns",
    async (count) => {
      const connection = await open();
      const odd = [
        '"}); throw 1; ({"',
        "\\",
        "*/",
        "`$`",
        "\n\u2028",
        "1",
        "constructor",
        "twice",
        "twice",
      ];
      for (const first of ["a", "__proto__"]) {
        const names = [first, ...odd, ...Array.from({ length: count }, (_, i) => `c${i}`)];
        const columns = names.map((name, i) => `${i} as "${name.replaceAll('"', '""')}"`);
        const { rows } = await connection.run(
          `select ${columns.join()} from generate_series(1, 150)`,
          [],
          PREPARED,
        );
        const expected = Object.entries(Object.fromEntries(names.map((name, i) => [name, i])));
        for (const row of [rows[0], rows.at(-1)]) {
          expect(Object.entries(row ?? {})).toEqual(expected);
          expect(Object.getPrototypeOf(row)).toBe(Object.prototype);
        }
      }
    },
  );
});
