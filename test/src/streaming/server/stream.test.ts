import { describe, expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { pooled } from "../../../../adapters/integrations/cloudflare/pool/pooled.ts";
import { copyFrom, copyTo } from "../../../../adapters/integrations/copy/mod.ts";
import { connect, postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { countRoundTrips } from "../../../system/workerd/round-trips.ts";
import { createHoldfast, type Row, sql } from "../../../../mod.ts";
import * as core from "../../../../src/entries/core.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { collect, ENDLESS, skip, TransferServers, WAYS } from "./transfer-servers.ts";

const SERIES = "select generate_series(1, $1::int) as id";
const INSERT = "insert into t select generate_series(1, 50) returning id";
const ids = (length: number): Row[] => Array.from({ length }, (_, at) => ({ id: at + 1 }));

describe.skipIf(whyNoCluster() !== undefined)("a stream", () => {
  const servers = new TransferServers(
    `create type mood as enum ('sad', 'so so'); create sequence produced;
    create function add_one() returns int language sql as 'insert into t values (1) returning id';
    create function keep(int) returns int language sql as 'insert into t values ($1) returning id';
    create function audit(n int) returns int language plpgsql as
      'begin return keep(n); exception when others then return 0; end';
    create view writing as select audit(n) as id from generate_series(1, 50) n`,
  );

  describe.each(WAYS)("%s", (way) => {
    test("yields every row in order, also in a transaction and on a reserved connection", async () => {
      await using db = servers.open(way);
      await using reserved = await db.reserve();
      for (const count of [0, 1, 2, 9, 10, 20_000]) {
        expect(await collect(db.stream(SERIES, [count]))).toEqual(ids(count));
        expect(await collect(reserved.stream(SERIES, [count]))).toEqual(ids(count));
        expect(await db.transaction((tx) => collect(tx.stream(SERIES, [count])))).toEqual(
          ids(count),
        );
      }
      expect(reserved.transactionState).toBe("idle");
    });

    test("yields the same values as query(), also for types new to the connector", async () => {
      await using db = servers.open(way);
      const statement = sql`select array['sad', 'so so']::mood[] as moods, ${new Date(
        5,
      )}::timestamptz as at,
        ${{ a: [1] }}::jsonb as json, ${
        Uint8Array.of(0, 255)
      }::bytea as bytes, n::int8, null as nothing
        from generate_series(1, 20) n`;
      for (const options of [{}, { raw: true }, { rowMode: "array" }] as const) {
        const streamed = await collect(db.stream(statement, undefined, options));
        expect(streamed).toEqual((await db.query(statement, undefined, options)).rows);
        expect(await db.transaction((tx) => collect(tx.stream(statement, undefined, options))))
          .toEqual(streamed);
      }
    });

    test.each(["return", "abort"])(
      "applies back pressure, and stops the server's statement on %s",
      async (how) => {
        await using db = servers.open(way, { pool: { max: 1 } });
        const controller = new AbortController();
        const rows = db.stream(ENDLESS, [], { signal: controller.signal });
        await skip(rows, 5);
        await servers.waitsFor("ClientWrite");
        if (how === "return") await rows.return?.();
        else controller.abort("enough");
        await servers.idle();
        expect((await db.query(SERIES, [1])).rows).toEqual(ids(1));
        if (how === "abort") {
          await expect(rows.next()).rejects.toMatchObject({ code: "ABORTED", cause: "enough" });
        }
        expect(await rows.next()).toEqual({ done: true });
      },
    );

    test("of a write commits only if it is read to the end", async () => {
      await using db = servers.open(way);
      await using reserved = await db.reserve();
      for (const on of [db, reserved]) {
        for (const last of [1, 20, 50]) {
          for await (const { id } of on.stream(INSERT)) if (id === last) break;
          expect(await servers.count()).toBe(0);
        }
        await collect(on.stream(INSERT));
        expect((await db.query("delete from t")).rowsAffected).toBe(50);
      }
    });

    test("of a read that writes through a view commits only if it is read to the end", async () => {
      await using db = servers.open(way, { pool: { max: 1 } });
      const text = "select id from writing";
      const sources = [
        () => db.stream(text),
        () => copyTo(db, `copy (${text}) to stdout (format csv, header)`),
      ];
      for (const open of [...sources, ...sources] as (() => AsyncIterable<unknown>)[]) {
        await collect(open());
        expect((await db.query("delete from t")).rowsAffected).toBe(50);
        for await (const _ of open()) break;
        await servers.idle();
        expect(await servers.count()).toBe(0);
      }
      expect(await collect(db.stream(text))).toEqual(ids(50));
    });

    test("of a read takes one round trip, and two while its columns are unknown", async () => {
      await using trips = await countRoundTrips(servers.portOf(way));
      await using db = connect(trips.via(servers.urlOf(way)), {
        pool: { max: 1 },
        probe: { doubtAfterMs: 60_000, intervalMs: 600_000 },
      });
      await db.query("select 1");
      const tripsOf = async (source: AsyncIterable<unknown>): Promise<number> => {
        trips.count = 0;
        expect(await collect(source)).not.toEqual([]);
        return trips.count;
      };
      expect(await tripsOf(db.stream(SERIES, [3]))).toBe(2);
      // PgBouncer is asked once whether it keeps prepared statements.
      await tripsOf(db.stream(SERIES, [3]));
      expect(await tripsOf(db.stream(SERIES, [5_000]))).toBe(1);
      expect(await tripsOf(copyTo(db, "copy (select 1) to stdout"))).toBe(1);
    });

    test("of a read follows a column that gets a new type", async () => {
      await using db = servers.open(way, { pool: { max: 1 } });
      const { primary } = servers.cluster, name = `changing_${way.toLowerCase()}`;
      await primary.migrate(`create table ${name} as select '{a}' as v`);
      const rows = () => collect(db.stream(`select v from ${name}`));
      for (let run = 0; run < 3; run++) expect(await rows()).toEqual([{ v: "{a}" }]);
      for (const type of ["first", "second"].map((one) => `${name}_${one}`)) {
        await primary.migrate(
          `create type ${type} as enum ('a'); alter table ${name} alter v type ${type}[] using v::text::${type}[]`,
        );
        expect(await rows()).toEqual([{ v: ["a"] }]);
      }
      expect(db.stats().endpoints[0]).toMatchObject({ window: { failures: 0 } });
    });

    test("in a transaction lets other statements and streams run in its loop, and after it", async () => {
      await using db = servers.open(way);
      await db.transaction(async (tx) => {
        for await (const { id } of tx.stream<{ id: number }>(ENDLESS)) {
          const [inner] = await Promise.all([
            collect(tx.stream(SERIES, [id])),
            tx.sql`insert into t values (${id})`,
          ]);
          expect(inner).toEqual(ids(id));
          await expect(tx.savepoint((sp) => sp.query("select 1 / 0"))).rejects.toThrow("zero");
          if (id === 12) break;
        }
        expect((await tx.query("select from pg_cursors where name <> ''")).rows).toEqual([]);
      });
      expect(await servers.count()).toBe(12);
    });
  });

  test("that is never read runs no statement and holds no connection", async () => {
    await using db = servers.open("direct", { pool: { max: 1 } });
    db.stream(INSERT);
    await db.stream(INSERT).return?.();
    await expect(db.stream(INSERT, [], { signal: AbortSignal.abort() }).next()).rejects
      .toMatchObject({ code: "ABORTED" });
    expect((await db.query("select from t")).rows).toEqual([]);
  });

  test("resolves concurrent next() calls in order", async () => {
    await using db = servers.open();
    const rows = db.stream(SERIES, [3]);
    const results = await Promise.all(ids(5).map(() => rows.next()));
    expect(results.map(({ value }) => value as unknown)).toEqual([...ids(3), undefined, undefined]);
  });

  test("throws the server's error after the rows before it, without the parameters", async () => {
    await using db = servers.open();
    const seen: Row[] = [];
    const text =
      "select (case when n < 4 then n::text else $1 end)::int as id from generate_series(1, 9) n";
    await expect(collect(db.stream(text, ["a secret"]), seen)).rejects.toMatchObject({
      sqlState: "22P02",
      executed: "no",
      message: expect.not.stringContaining("secret"),
    });
    expect(seen).toEqual(ids(3));
  });

  test.each([3, 30_000])("fails if a parser throws for row %i", async (bad) => {
    const parse = (text: string): number =>
      text === String(bad) ? JSON.parse("") as number : Number(text);
    const types = { id: { to: 23, from: [23], serialize: String, parse } };
    const connector = postgres({ url: servers.cluster.primary.url(), types });
    await using db = servers.open("direct", { endpoints: [{ id: "a", connector }] });
    const seen: Row[] = [];
    await expect(collect(db.stream(SERIES, [30_000]), seen)).rejects.toThrow("JSON");
    expect(seen).toHaveLength(bad - 1);
    await expect(db.transaction((tx) => collect(tx.stream(SERIES, [30_000])))).rejects.toThrow(
      "JSON",
    );
  });

  test("is retried until its first row, and never after", async () => {
    await using db = servers.open();
    const rows = db.stream(`${ENDLESS} from (select count(*) from t) locked`);
    const { first } = await db.transaction(async (tx) => {
      await tx.query("lock t");
      const asked = rows.next();
      await servers.kill("relation");
      return { first: asked };
    });
    expect((await first)?.value).toMatchObject({ id: 1 });
    await rows.next();
    await servers.kill("ClientWrite");
    // More rows than the sockets can hold. A stream that went on would fill the memory in `collect()`.
    await expect(skip(rows, 1_000_000)).rejects.toMatchObject({
      code: "UNAVAILABLE",
      executed: "no",
    });
  });

  test("runs where the read preference and the session of its call allow", async () => {
    await using db = servers.open("replica");
    const where = "select current_setting('in_hot_standby') as standby, count(*)::int from t";
    await servers.cluster.waitCaughtUp();
    const rows = await db.withSession(() => db.stream(where), { readPreference: "secondary" });
    expect(await collect(rows)).toEqual([{ standby: "on", count: 0 }]);
    expect(await collect(db.stream(where))).toEqual([{ standby: "off", count: 0 }]);
    const [replica] = servers.cluster.replicas;
    await replica?.query("select pg_wal_replay_pause()");
    const session = db.session({ readPreference: "secondaryPreferred" });
    expect(await collect(session.stream("select add_one() as id"))).toEqual(ids(1));
    expect(await collect(session.stream(where))).toEqual([{ standby: "off", count: 1 }]);
    await replica?.query("select pg_wal_replay_resume()");
  });

  test("applies timeoutMs to each wait for the server, and ignores the consumer's pauses", async () => {
    await using db = servers.open("direct", { circuit: { slowCallMs: 1_500, slowCallRatio: 0.5 } });
    await using other = servers.open();
    const options = { timeoutMs: 1_500 };
    const paused = db.stream(`${ENDLESS} limit 5000`, [], options);
    await skip(paused, 2);
    const hanging = other.stream("select pg_sleep(n) from unnest(array[0, 100]) n", [], options);
    await hanging.next();
    await expect(hanging.next()).rejects.toMatchObject({ code: "DEADLINE", executed: "no" });
    expect(await collect(paused)).toHaveLength(4998);
    expect(db.stats().endpoints[0]).toMatchObject({ failed: 0, window: { failures: 0, slow: 0 } });
    await servers.idle();
  });

  test.each([1, 5])(
    "abandoned after %i rows is ended by idleTimeoutMs or by close()",
    async (count) => {
      const db = servers.open("direct", { closeTimeoutMs: 50 });
      const idle = db.stream(ENDLESS, [], { idleTimeoutMs: 50 });
      await skip(idle, count);
      await servers.idle();
      await expect(idle.next()).rejects.toMatchObject({ code: "DEADLINE", timeoutMs: 50 });
      const closed = db.stream(ENDLESS);
      await skip(closed, count);
      await db.close();
      await servers.idle();
      await expect(collect(closed)).rejects.toMatchObject({ code: "CLOSED" });
    },
  );

  test("in a transaction fetches few wide rows at a time", async () => {
    await using db = servers.open();
    await db.transaction(async (tx) => {
      await skip(
        tx.stream("select nextval('produced'), repeat('x', 600000) from generate_series(1, 500)"),
        12,
      );
      expect((await tx.query("select currval('produced')::int as id")).rows).toEqual([{ id: 13 }]);
    });
  });

  test("on a reserved connection keeps other statements out of its own transaction", async () => {
    await using db = servers.open();
    const reserved = await db.reserve();
    const rows = reserved.stream(INSERT);
    await rows.next();
    await expect(reserved.query("select 1")).rejects.toThrow("begin a transaction before it");
    await reserved.release();
    await expect(rows.next()).rejects.toMatchObject({ code: "CLOSED" });
    expect(await servers.count()).toBe(0);
  });

  test("rejects anything but a single row-returning statement, and invalid options", async () => {
    await using db = servers.open();
    for (
      const text of [
        "select 1; select 2",
        "commit",
        "copy t to stdout",
        "set work_mem = 100",
        "select pg_advisory_lock(1)",
      ]
    ) {
      await expect(async () => await db.stream(text).next()).rejects.toMatchObject({
        code: "USAGE",
      });
    }
    await expect(db.stream(SERIES).next()).rejects.toMatchObject({ code: "PARAMETER" });
    expect(() => db.stream(SERIES, [1], { idleTimeoutMs: -1 })).toThrow("idleTimeoutMs");
    expect(() => db.stream(SERIES, [1], { exactlyOnce: true } as object)).toThrow("exactlyOnce");
  });

  test("needs the streaming capability in holdfast/core", async () => {
    const options = {
      endpoints: [{ id: "a", connector: postgres(servers.cluster.primary.url()) }],
    };
    await using without = core.createHoldfast(options, { transactions: core.transactions });
    expect(() => without.stream("select 1")).toThrow("without streaming");
    await expect(without.transaction((tx) => collect(tx.stream("select 1")))).rejects.toThrow(
      "without streaming",
    );
    await using db = core.createHoldfast(options, { streaming: core.streaming });
    expect(await collect(db.stream(SERIES, [3]))).toEqual(ids(3));
  });

  test("or a COPY on an unsupported connector fails with the connector's name", async () => {
    const host = `127.0.0.1:${servers.cluster.primary.port}`;
    const url = `postgres://app:secret@${host}/shop`;
    const by = { getByName: () => ({}) } as never;
    for (
      const connector of [
        postgresJs(url),
        neon({ url, sqlUrl: `http://${host}/sql` }),
        planetscale(`mysql://app:secret@${host}/shop`),
        remote({ url: `http://${host}`, token: "t".repeat(32) }),
        pooled(postgres(url), { by, endpoint: "a" }),
      ]
    ) {
      await using db = createHoldfast({ endpoints: [{ id: "a", connector }] });
      const streams = !["planetscale", "remote"].includes(connector.name);
      const lack = streams ? "no COPY" : "neither streams nor COPY";
      const refusal = `The connector "${connector.name}" has ${lack}`;
      if (!streams) expect(() => db.stream("select 1")).toThrow(refusal);
      expect(() => copyTo(db, "copy t to stdout")).toThrow(refusal);
      await expect(copyFrom(db, "copy t from stdin", "")).rejects.toThrow(refusal);
    }
  });
});
