/** Every type comes back from a real server as it was sent, and no text makes a decoder do more than throw. */

import { Buffer } from "node:buffer";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import {
  localDate,
  readInstant,
  writeInstant,
} from "../../../../../adapters/shared/postgres/types/dates.ts";
import { PG_PARSERS } from "../../../../../adapters/shared/postgres/types/pg-values.ts";
import { timeZoneOf } from "../../../../../adapters/shared/postgres/types/time-zone.ts";
import { TypeMap } from "../../../../../adapters/shared/postgres/types/type-map.ts";
import { ELEMENT_TYPES } from "../../../../../adapters/shared/postgres/types/type-oids.ts";
import type { Connection } from "../../../../../src/ports/connector.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const text = fc.string({ unit: "binary" }).filter((one) => !one.includes("\0"));
const natural = fc.nat().map(String);
const instant = fc.oneof(
  fc.date({ min: new Date("1000-01-01"), max: new Date("9999-12-31"), noInvalidDate: true }),
  fc.date({
    min: new Date("-004000-01-01"),
    max: new Date("+200000-01-01"),
    noInvalidDate: true,
  }),
);
const day = instant.map((at) => new Date(Math.floor(at.getTime() / 86_400_000) * 86_400_000));
const document = fc.jsonValue().map((value) => JSON.parse(JSON.stringify({ value })) as unknown)
  .filter((value) => !JSON.stringify(value).includes("\\u0000"));
const point = fc.tuple(fc.integer(), fc.integer()).map((both) => `(${both.join()})`);
const one = (...texts: string[]) => fc.constantFrom(...texts);
const range = (from: string, to: string) => one("empty", `[${from},${to})`, `[${from},)`);
const multirange = (from: string, to: string) => one("{}", `{[${from},${to})}`);
const [NOON, LATER] = ['"2026-01-02 12:00:00', '"2026-01-03 12:00:00'];

/** Values as the server writes them, by type. */
const VALUES: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  bool: fc.boolean(),
  bytea: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  '"char"': one("a", "\\", '"', ","),
  name: fc.string({ maxLength: 60 }),
  int2: fc.integer({ min: -32_768, max: 32_767 }),
  int4: fc.integer(),
  int8: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(String),
  oid: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
  float4: fc.oneof(
    fc.integer({ min: -9_999, max: 9_999 }).map((n) => n / 4),
    fc.constantFrom(NaN, Infinity),
  ),
  float8: fc.double().filter((n) => !Object.is(n, -0)),
  numeric: fc.tuple(fc.bigInt(), natural).map((parts) => parts.join(".")),
  money: fc.nat(999).map((n) => `$${n}.50`),
  text,
  varchar: text,
  bpchar: text,
  refcursor: text,
  json: document,
  jsonb: document,
  jsonpath: one('$."a"[*]'),
  xml: one("<a>b</a>", '<a b="c"/>'),
  uuid: fc.uuid(),
  date: day,
  timestamptz: instant,
  time: one("00:00:00", "24:00:00", "10:00:00.123456"),
  timetz: one("10:00:00+05:30", "23:59:59-04:56:02"),
  interval: one("00:00:00", "1 year 2 mons -3 days +04:05:06.789"),
  point,
  lseg: fc.tuple(point, point).map((both) => `[${both.join()}]`),
  path: fc.array(point, { minLength: 1 }).map((all) => `[${all.join()}]`),
  polygon: fc.array(point, { minLength: 1 }).map((all) => `(${all.join()})`),
  circle: point.map((centre) => `<${centre},2>`),
  box: one("(1,2),(0,0)"),
  line: one("{1,2,3}"),
  inet: fc.ipV4(),
  cidr: one("192.0.2.0/24", "2001:db8::/32"),
  macaddr: one("08:00:2b:01:02:03"),
  macaddr8: one("08:00:2b:01:02:03:04:05"),
  '"bit"': fc.stringMatching(/^[01]{1,40}$/),
  varbit: fc.stringMatching(/^[01]*$/),
  tsvector: one("'a':1 'it''s':2"),
  tsquery: one("'fat' & 'rat'"),
  int4range: range("1", "3"),
  int8range: range("1", "3"),
  numrange: range("1.50", "3"),
  daterange: range("2026-01-02", "2026-01-03"),
  tsrange: range(`${NOON}"`, `${LATER}"`),
  tstzrange: range(`${NOON}+00"`, `${LATER}+00"`),
  int4multirange: multirange("1", "3"),
  int8multirange: multirange("1", "3"),
  nummultirange: multirange("1.50", "3"),
  datemultirange: multirange("2026-01-02", "2026-01-03"),
  tsmultirange: multirange(`${NOON}"`, `${LATER}"`),
  tstzmultirange: multirange(`${NOON}+00"`, `${LATER}+00"`),
  pg_lsn: one("16/B374D848"),
  pg_snapshot: one("10:20:10,14"),
  txid_snapshot: one("10:20:10,14"),
  tid: one("(1,2)"),
  xid: natural,
  xid8: natural,
  cid: natural,
  int2vector: one("1 2"),
  oidvector: one("1 2"),
  aclitem: one("pg_monitor=r/pg_monitor"),
  regclass: one("pg_class"),
  regcollation: one('"C"'),
  regconfig: one("english"),
  regdictionary: one("simple"),
  regnamespace: one("pg_catalog"),
  regoper: one("||/"),
  regoperator: one("+(integer,integer)"),
  regproc: one("now"),
  regprocedure: one("abs(integer)"),
  regrole: one("pg_monitor"),
  regtype: one("integer"),
  mood: one("ok", "so, so"),
  pair: one('(1,"a b")', "(,)"),
};

describe.skipIf(missing)(`a round trip ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let connection: Connection;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(
      "create type mood as enum ('ok', 'so, so'); create type pair as (n int, s text)",
    );
    const settings = { timezone: "UTC", lc_monetary: "C" };
    connection = await postgres({ url: cluster.primary.url(), connection: settings }).connect({
      timeoutMs: 10_000,
    });
  });
  afterAll(async () => {
    await connection?.close();
    await cluster?.stop();
  });

  let texts = 0;
  /** The value of a text's first run, of the one that prepares it, and of a prepared one. */
  async function runs(select: string, value: unknown): Promise<unknown[]> {
    const sql = `select ${select} as v -- ${++texts}`;
    const run = async () =>
      (await connection.run(sql, [value], { prepare: true, safety: "read" })).rows[0]?.["v"];
    return [await run(), await run(), await run()];
  }

  test.each(Object.entries(VALUES))(
    "preserves %s values, alone and in arrays",
    async (type, values) => {
      const items = fc.array(fc.option(values), { maxLength: 4 });
      await fc.assert(
        fc.property(values, items, async (value, array) => {
          expect(await runs(`$1::${type}`, value)).toEqual([value, value, value]);
          const sent = array.length > 2 ? [array, array] : array;
          expect(await runs(`$1::${type}[]`, sent)).toEqual([sent, sent, sent]);
        }),
        { numRuns: 15 },
      );
    },
  );

  test("preserves timestamp values as local time", async () => {
    const field = (min: number, max: number) => fc.integer({ min, max });
    const fields = fc.tuple(
      field(1, 20_000),
      field(1, 12),
      field(1, 28),
      field(4, 23),
      field(0, 999),
    );
    await fc.assert(fc.property(fields, async ([year, month, date, hour, ms]) => {
      const sent = `${String(year).padStart(4, "0")}-${month}-${date} ${hour}:00:00.${
        String(ms).padStart(3, "0")
      }`;
      for (const at of await runs("$1::timestamp", sent) as Date[]) {
        expect([
          at.getFullYear(),
          at.getMonth() + 1,
          at.getDate(),
          at.getHours(),
          at.getMilliseconds(),
        ])
          .toEqual([year, month, date, hour, ms]);
      }
    }));
  });

  test("is tested for every type with an array codec, except the catalog's row types", async () => {
    const sql = `select typname from pg_type
      where oid = any($1::oid[]) and oid <> all($2::text[]::regtype[]::oid[]) and typtype <> 'c'`;
    const tested = [...Object.keys(VALUES), "timestamp"];
    const { rows } = await connection.run(sql, [[...ELEMENT_TYPES.values()], tested], {
      prepare: false,
    });
    expect(rows).toEqual([]);
  });
});

test("every decoder returns or throws an Error for truncated or long text, with no stack overflow", async () => {
  const types = new TypeMap({}, { dateStyle: "SQL, DMY", timeZone: timeZoneOf("Europe/Berlin") });
  const decoders = [...ELEMENT_TYPES].flat()
    .flatMap((type) => [types.codecOf(type)?.decodeText, PG_PARSERS[type]])
    .filter((decode) => decode !== undefined);
  const samples = [
    '{{1,"a\\"},NULL}',
    "[0:1]={",
    "2026-03-04 10:00:00.5+01:02:03 BC",
    "04/03/2026 10:00:00 CET",
    "Wed Mar 04 10:00:00 2026",
    "\\x00ff",
    "\\001\\\\",
    "@ 1 year 2 secs ago",
    "P1Y2MT3.5S",
    "+1-2 -3 +4:05:06",
    "<(1,2),3>",
    '{"a":[1]}',
  ];
  const pieces = fc.tuple(fc.constantFrom(...samples), fc.nat(30), fc.nat(30)).map(([all, a, b]) =>
    all.slice(a % all.length, a + b)
  );
  const texts = fc.oneof(
    fc.string(),
    fc.array(pieces, { maxLength: 4 }).map((all) => all.join("")),
    pieces.map((piece) => piece.slice(0, 2).repeat(20_000)),
  );
  await fc.assert(fc.property(texts, (sample) => {
    for (const decode of decoders) {
      try {
        decode(sample);
      } catch (error) {
        expect(error).toBeInstanceOf(Error);
        expect(String(error)).not.toContain("call stack");
      }
    }
  }));
});

test("timestamps are written like toISOString() and parsed like new Date(), with any offset", async () => {
  const usual = fc.date({
    min: new Date("1000-01-01"),
    max: new Date("9999-12-31"),
    noInvalidDate: true,
  });
  const offsets = fc.constantFrom("", "+00", "-08", "+14", "+05:30", "-03:30");
  await fc.assert(
    fc.property(usual, fc.nat(6), offsets, (at, digits, offset) => {
      const [day = "", time = ""] = at.toISOString().replace("Z", "987").split("T");
      const text = `${day} ${time.slice(0, digits === 0 ? 8 : 9 + digits)}${offset}`;
      expect(writeInstant(at)).toBe(at.toISOString());
      expect([readInstant(text, localDate), readInstant(day, localDate)]).toEqual([
        new Date(text),
        new Date(day),
      ]);
    }),
    { numRuns: 5_000 },
  );
});
