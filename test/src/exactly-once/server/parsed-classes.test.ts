/** A statement or a batch with a key returns the classes of the application's parsers, also in a replay. */

import { types as neonTypes } from "@neondatabase/serverless";
import { beforeAll, beforeEach, describe, expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { type Connector, createHoldfast, tokenTableSql } from "../../../../mod.ts";
import { startHttpApi } from "../../../adapters/apps/http/fixture.ts";
import { type Double, startDouble } from "../../../adapters/connectors/neon/double.ts";
import { VERSIONS } from "../../../adapters/connectors/postgres-js/versions.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

class Decimal {
  readonly digits: string;
  constructor(digits: string) {
    this.digits = digits;
  }
}
class ZonedDate extends Date {}
class Entity {}

const KEY = { idempotencyKey: "note" } as const;
const INSERT =
  `insert into notes (id) values ($1) returning id, 1.50 as the_price, null::numeric as none,
  '2026-01-02 03:04:05.678901+00'::timestamptz as at, array[2.5, null] as prices, '{"a_b":[1]}'::jsonb as doc,
  '\\x00ff'::bytea as bytes, '2026-03-04'::date as day, 0.1::float8 as ratio, array['glad']::mood[] as moods`;

describe.skipIf(whyNoCluster())(`parsed classes ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster, double: Double, mood: number;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    double = await startDouble(cluster.primary.port);
    await cluster.primary.query(
      `create table notes (id int); create type mood as enum ('glad'); ${
        tokenTableSql("postgres")
      }`,
    );
    mood = Number((await cluster.primary.query("select 'mood'::regtype::oid"))[0]?.["oid"]);
    return () => double.close().then(() => cluster.stop());
  }, 60_000);
  beforeEach(() => cluster.primary.query("truncate notes, holdfast_token"));

  type Parsers = Record<number, (text: string) => unknown>;
  const classes = (): Parsers => ({
    1184: (text) => Temporal.Instant.from(text),
    1700: (text) => new Decimal(text),
    [mood]: (text) => new Decimal(text),
  });
  const typesOf = (parsers: Parsers) =>
    Object.fromEntries(
      Object.entries(parsers).map(([oid, parse]) => [
        `type${oid}`,
        { to: Number(oid), from: [Number(oid)], parse, serialize: String },
      ]),
    );
  const WAYS: Record<string, (parsers: Parsers, more?: object) => Connector> = {
    postgres: (parsers, more) =>
      postgres(cluster.primary.url(), { types: typesOf(parsers), ...more }),
    ...Object.fromEntries(VERSIONS.map(({ version, postgresJs }) => [
      `postgres.js ${version}`,
      (parsers: Parsers, more?: object) =>
        postgresJs(cluster.primary.url(), { types: typesOf(parsers), ...more }),
    ])),
    neon: (parsers) =>
      neon({
        ...double.options(),
        types: { getTypeParser: (type: number) => parsers[type] ?? neonTypes.getTypeParser(type) },
      }),
  };
  const clientOf = (connector: Connector) =>
    createHoldfast({ endpoints: [{ id: "a", connector }] });

  /** The first call and its replay in a new client both have to return what a call without a key returns. */
  async function replayedRow(connector: () => Connector, rowMode?: "array"): Promise<unknown> {
    await using db = clientOf(connector());
    await using other = clientOf(connector());
    const mode = rowMode && { rowMode };
    // The second call of a prepared statement would get binary values.
    await db.query(INSERT, [1], mode);
    const { rows } = await db.query(INSERT, [1], mode);
    const batch = [
      { text: INSERT, params: [1] },
      "select 1 as one",
      "delete from notes where false",
    ];
    for (const [on, recovered] of [[db, undefined], [other, true]] as const) {
      const result = await on.query(INSERT, [1], { ...KEY, ...mode });
      const results = await on.batch(batch, { idempotencyKey: "batch", ...mode });
      expect([result.recovered, result.rowsAffected, results.length]).toEqual([recovered, 1, 3]);
      expect([result.rows, results[0]?.rows]).toStrictEqual([rows, rows]);
      expect(JSON.stringify(result.rows)).toBe(JSON.stringify(rows));
    }
    expect(await cluster.primary.query("table notes")).toHaveLength(4);
    return rows[0];
  }

  describe.each(Object.entries(WAYS))("over %s", (_, connect) => {
    test("objects of classes", async () => {
      expect(await replayedRow(() => connect(classes())))
        .toMatchObject({ at: expect.any(Temporal.Instant), the_price: expect.any(Decimal) });
    });

    test("rows as arrays", async () => {
      expect(await replayedRow(() => connect(classes()), "array")).toContainEqual(
        new Decimal("1.50"),
      );
    });

    test("a subclass of Date", async () => {
      expect(await replayedRow(() => connect({ 1184: (text) => new ZonedDate(text) })))
        .toMatchObject({ at: expect.any(ZonedDate) });
    });

    test("plain values of a parser are stored as values, which earlier releases read", async () => {
      await replayedRow(() => connect({ 1700: Number }));
      expect(JSON.stringify(await cluster.primary.query("table holdfast_token")))
        .not.toContain("texts");
    });

    test("another connector replays them with its own parsers", async () => {
      await using db = clientOf(connect(classes()));
      await db.query(INSERT, [1], KEY);
      for (const connectOther of Object.values(WAYS)) {
        await using other = clientOf(connectOther({ 1700: Number }));
        expect((await other.query(INSERT, [1], KEY)).rows).toMatchObject([{ the_price: 1.5 }]);
      }
    });

    test("a parser that throws in a replay is UNREADABLE_OUTCOME, without the value", async () => {
      await using db = clientOf(connect(classes()));
      await using other = clientOf(connect({ 1700: (text) => BigInt(text) }));
      await db.query(INSERT, [1], KEY);
      await expect(other.query(INSERT, [1], KEY)).rejects.toMatchObject({
        code: "UNREADABLE_OUTCOME",
        executed: "yes",
        message: expect.not.stringContaining("1.50"),
      });
    });

    test("the HTTP API gives the same rows twice", async () => {
      const endpoints = [{ id: "a", connector: connect(classes()) }];
      await using api = await startHttpApi(cluster, {}, { endpoints });
      const ask = async (more: object) =>
        (await api.request("POST /query", { statement: INSERT, params: [1], ...more }, {
          as: "write",
        })).body["rows"];
      const rows = await ask({});
      expect(rows).toHaveLength(1);
      expect([await ask(KEY), await ask(KEY)]).toEqual([rows, rows]);
    });
  });

  // Neon's driver has neither option.
  describe.each(Object.entries(WAYS).filter(([way]) => way !== "neon"))("over %s", (_, connect) => {
    test("a transform that makes objects of classes", async () => {
      const transform = {
        column: (name: string) => `${name}_`,
        value: (value: unknown, { type }: { type: number }) =>
          type === 1700 ? new Decimal(String(value)) : value,
        row: (row: object) => Object.assign(new Entity(), row),
      };
      expect(await replayedRow(() => connect({}, { transform }))).toBeInstanceOf(Entity);
    });

    test("another DateStyle", async () => {
      const connection = { DateStyle: "SQL, DMY", TimeZone: "UTC" };
      expect(
        await replayedRow(() => connect({ 1700: (text) => new Decimal(text) }, { connection })),
      ).toMatchObject({ at: new Date("2026-01-02T03:04:05.678Z") });
    });
  });
});
