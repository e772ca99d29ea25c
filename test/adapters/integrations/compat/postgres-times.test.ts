/** `holdfast/compat/postgres` keeps the times and bytes that postgres.js 3 changes. */

import postgres4 from "postgres-4";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import postgres from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

describe.skipIf(whyNoCluster())("in a process in Los Angeles", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    vi.stubEnv("TZ", "America/Los_Angeles");
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(
      `create table t (day date, at timestamp, instant timestamptz, list timestamp[],
      doc jsonb, docs jsonb[], bytes bytea, note text); grant all on t to public`,
    );
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await cluster?.stop();
  });

  describe.each([
    ["UTC", "2026-03-01 12:00:00.123456"],
    ["America/New_York", "2026-03-01 07:00:00.123456"],
  ])("with a session in %s", (TimeZone, wallTime) => {
    let sql: postgres.Sql;
    beforeAll(() => void (sql = postgres(cluster.primary.url(), { connection: { TimeZone } })));
    afterAll(() => sql.end());
    /** A second run has the statement's types from the first. */
    async function store(column: string, value: unknown): Promise<unknown> {
      const run = async () =>
        (await sql`insert into t (${sql(column)}) values (${value as never}) returning ${
          sql(column)
        }::text`)[0]?.[column];
      const stored = await run();
      expect(await run()).toBe(stored);
      return stored;
    }

    test("a Date comes back, and a day stays that day", async () => {
      const at = new Date("2026-03-01T12:00:00Z"), day = new Date("1990-05-20");
      const rows = await sql`insert into t ${sql({ at, day, list: [at] })} returning at, day, list`;
      expect([...rows]).toEqual([{ at, day, list: [at] }]);
      expect(await sql`select from t where day = ${day} and at = ${at}`).not.toHaveLength(0);
    });

    test("a time that was read as text finds its row", async () => {
      const [row] =
        await sql`insert into t (at, instant) values ('2026-03-01 12:00:00.654321', '2026-03-01 12:00:00.654321Z')
        returning at::text, instant::text`;
      expect(
        await sql`select from t where at = ${row?.["at"]} and instant in ${
          sql([row?.["instant"]])
        }`,
      )
        .not.toHaveLength(0);
    });

    test("a timestamp stores the instant of a string with an offset", async () => {
      for (
        const text of [
          "2026-03-01T12:00:00.123456Z",
          "2026-03-01 14:00:00.123456+02",
          "2026-03-01T06:30:00.123456-05:30",
        ]
      ) {
        expect(await store("at", text)).toBe(wallTime);
        expect(await store("at", sql.typed(text, 1114))).toBe(wallTime);
        expect(await store("list", [text, null])).toBe(`{"${wallTime}",NULL}`);
        expect(await store("note", text)).toBe(text);
        expect(await store("doc", text)).toBe(`"${text}"`);
      }
    });

    test("a date takes the day as it is written", async () => {
      for (
        const text of [
          "2026-03-01",
          "March 1, 2026",
          "2026-03-01T00:00:00+01:00",
          "2026-03-01T23:30:00-08:00",
        ]
      ) {
        expect(await store("day", text)).toBe("2026-03-01");
      }
    });

    test("a hex text is its bytes, and the text of a document a JSON string, as in postgres.js 4", async () => {
      expect(await store("bytes", "\\x00ff")).toBe("\\x00ff");
      expect(await store("doc", "[1]")).toBe('"[1]"');
      expect(await store("docs", ["[1]"])).toBe('{"\\"[1]\\""}');
    });
  });

  test.each([["UTC", {}], ["Asia/Tokyo", { timestamp: "utc" }]] as const)(
    "rows that postgres.js 4 has stored in %s are read as they were, with %o",
    async (TimeZone, own) => {
      const options = { connection: { TimeZone } }, at = new Date("2026-03-01T12:00:00Z");
      const before = postgres4(cluster.primary.url(), options);
      const after = postgres(cluster.primary.url(), { ...options, ...own });
      try {
        await before`insert into t (at, note) values (${at}, ${TimeZone})`;
        expect([
          ...await after`select at from t where note = ${TimeZone} and at = ${at.toISOString()}`,
        ]).toEqual([{ at }]);
      } finally {
        await Promise.all([before.end(), after.end()]);
      }
    },
  );
});
