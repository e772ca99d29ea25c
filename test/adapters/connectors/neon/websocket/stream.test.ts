/** Streams over connections that cannot stop reading: Neon's WebSocket, and an SQL cursor. */

import { describe, expect, test } from "vitest";
import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { postgresJs } from "../../../../../adapters/connectors/postgres-js/mod.ts";
import { createHoldfast, type Holdfast, type Row } from "../../../../../mod.ts";
import { ORDINARY, until, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { collect, skip } from "../../../../src/streaming/server/transfer-servers.ts";
import { HostedDouble } from "./hosted-double.ts";

const SERIES = "select generate_series(1, $1::int) as id";
const ids = (length: number): Row[] => Array.from({ length }, (_, at) => ({ id: at + 1 }));

describe.skipIf(whyNoCluster())("a stream in batches", () => {
  const hosted = new HostedDouble();

  describe.each(["neon", "postgres_js"])("%s", (way) => {
    function open(): Holdfast {
      const url = `postgres://${ORDINARY}:pw@127.0.0.1:${hosted.cluster.primary.port}/postgres`;
      const connector = way === "neon" ? neon(hosted.options()) : postgresJs(url);
      return createHoldfast({ endpoints: [{ id: "a", connector }] });
    }

    test("yields every row, also in a transaction and on a reserved connection", async () => {
      await using db = open();
      await using reserved = await db.reserve();
      for (const n of [0, 1, 9, 10, 5_000]) {
        expect(await collect(db.stream(SERIES, [n]))).toEqual(ids(n));
        expect(await collect(reserved.stream(SERIES, [n]))).toEqual(ids(n));
        expect(await db.transaction((tx) => collect(tx.stream(SERIES, [n])))).toEqual(ids(n));
      }
    });

    test("yields the values of query(), with the session's settings", async () => {
      await using db = open();
      const session = db.session({ settings: { "app.tenant": "a" } });
      const text = `select current_setting('app.tenant') as tenant, to_timestamp(n) as at, n::int8,
        '{"a":[1]}'::jsonb as json, 'x'::bytea as bytes, null as nothing from generate_series(1, 20) n`;
      for (const options of [{}, { raw: true }, { rowMode: "array" }] as const) {
        for (const one of [text, "explain select 1", "show app.tenant"]) {
          const { rows } = await session.query(one, [], options);
          expect(await collect(session.stream(one, [], options))).toEqual(rows);
        }
      }
    });

    test("lets the server produce at most one batch more than was read", async () => {
      await using db = open();
      await db.query(`create sequence produced_${way}`);
      const rows = db.stream(
        `select nextval('produced_${way}'), repeat('x', 200000) from generate_series(1, 1000)`,
      );
      await skip(rows, 12);
      const seen = await db.query(`select last_value::int as n from produced_${way}`);
      expect(seen.rows[0]?.["n"]).toBeLessThan(20);
      await rows.return?.();
    });

    test("commits a write only if it is read to the end", async () => {
      await using db = open();
      await db.query(`create table ${way} (id int)`);
      const insert = `insert into ${way} select generate_series(1, 50) returning id`;
      for await (const { id } of db.stream(insert)) if (id === 50) break;
      expect(await collect(db.stream(`with i as (${insert}) table i`))).toEqual(ids(50));
      expect((await db.query(`table ${way}`)).rows).toEqual(ids(50));
    });

    test("allows statements and streams in its loop, and leaves no cursor after a break", async () => {
      await using db = open();
      await db.transaction(async (tx) => {
        for await (const { id } of tx.stream(SERIES, [100])) {
          expect(await collect(tx.stream(SERIES, [id]))).toEqual(ids(id as number));
          if (id === 3) break;
        }
        expect((await tx.query("select name from pg_cursors where name <> ''")).rows).toEqual([]);
      });
    });

    test("reports errors as those of its statement", async () => {
      await using db = open();
      await expect(collect(db.stream("select nothing"))).rejects
        .toMatchObject({ sqlState: "42703", position: 8 });
      await expect(collect(db.stream("select 1 / (30 - n) from generate_series(1, 50) n"))).rejects
        .toMatchObject({ sqlState: "22012" });
    });

    test("cancels a running fetch when its signal fires", async () => {
      await using db = open();
      const controller = new AbortController();
      const text = "select pg_sleep(600 * n) as stalled from generate_series(0, 1) n";
      const rows = collect(db.stream(text, [], { signal: controller.signal })).catch((e) => e);
      const sleeping = (count: number) => async () =>
        (await db.query("select from pg_stat_activity where wait_event = 'PgSleep'")).rows
          .length === count;
      await until(sleeping(1), { what: "the fetch" });
      controller.abort();
      expect(await rows).toMatchObject({ code: "ABORTED" });
      await until(sleeping(0), { what: "the cancel" });
    });
  });
});
