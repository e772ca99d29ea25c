import { type AddressInfo, connect, createServer } from "node:net";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { inspect } from "node:util";
import * as fc from "fast-check";
import copyStreams from "pg-copy-streams";
import { describe, expect, test } from "vitest";
import { copyFrom, copyTo } from "../../../../adapters/integrations/copy/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { sql } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import {
  collect,
  ENDLESS,
  lines,
  TransferServers,
  WAYS,
} from "../../../src/streaming/server/transfer-servers.ts";
import { WORDING } from "../../../support/wording.ts";

const T = { table: "t", columns: ["id", "note"] };
const [IN, OUT, ENDLESS_OUT] = [
  "copy t from stdin",
  "copy t to stdout",
  `copy (${ENDLESS}) to stdout`,
];
const AWKWARD = [
  "'",
  '"',
  "\\",
  "\t",
  "\n",
  "\r",
  "\\.",
  "\n\\.\n",
  "\\N",
  "$1",
  "?",
  ",",
  "",
  "é😀",
];
const textOf = (stream: ReadableStream<Uint8Array>): Promise<string> => new Response(stream).text();

/** Many rows, and then what `next` does. */
async function* linesThen(next: () => Promise<string>): AsyncGenerator<string> {
  yield* lines(10_000);
  yield await next();
}

const never = (): Promise<never> => new Promise(() => {});

describe.skipIf(whyNoCluster() !== undefined)("COPY", () => {
  const servers = new TransferServers(
    `create type mood as enum ('sad', 'so so'); create domain document as jsonb;
    create table kinds (a int8, b float8, c bool, d timestamptz, e date, f jsonb, g jsonb, h bytea, i text[], j mood[],
      k document, l numeric, m bytea[]);
    create table "a ""?"" $1" ("b\t'\\.?" text);
    create table slow (id int); create table late (id int);
    create function nap() returns trigger language plpgsql as 'begin perform pg_sleep(100); return null; end';
    create trigger nap after insert on slow execute function nap();
    create constraint trigger nap after insert on late initially deferred for each row execute function nap()`,
  );

  describe.each(WAYS)("%s", (way) => {
    test("round-trips strings with special characters, from rows and in each format", async () => {
      await using db = servers.open(way);
      const mixed = await fc.sample(fc.string({ unit: fc.constantFrom(...AWKWARD) }), {
        seed: 1,
        numRuns: 500,
      });
      const rows = [...AWKWARD, ...mixed, null, "😀\\".repeat(50_000)].map((note, id) => ({
        id,
        note,
      }));
      expect(await copyFrom(db, T, rows)).toMatchObject({
        command: "COPY",
        rowsAffected: rows.length,
      });
      for (const format of ["text", "csv", "binary"]) {
        const chunks = await collect(
          copyTo(db, `copy (delete from t returning *) to stdout (format ${format})`),
        );
        await copyFrom(db, `${IN} (format ${format})`, new Response(Buffer.concat(chunks)).body!);
        expect((await db.query("select * from t order by id")).rows).toEqual(rows);
      }
    });

    test("a failed COPY FROM stores nothing and reports executed: no", async () => {
      await using db = servers.open(way, { pool: { max: 1 } });
      const cause = new Error("no more");
      const controller = new AbortController();
      const cases = [
        [() => Promise.resolve("1\tagain\n"), {}, { sqlState: "23505" }],
        [() => Promise.reject(cause), {}, { code: "ABORTED", cause }],
        [() => (controller.abort(cause), never()), { signal: controller.signal }, {
          code: "ABORTED",
          cause,
        }],
        [never, { idleTimeoutMs: 50 }, { code: "DEADLINE" }],
        [() => servers.kill("ClientRead").then(never), {}, { code: "UNAVAILABLE" }],
      ] as const;
      for (const [next, options, error] of cases) {
        await expect(copyFrom(db, IN, linesThen(next), options)).rejects.toMatchObject({
          ...error,
          executed: "no",
        });
        await servers.idle();
        expect((await db.query("select from t")).rows).toEqual([]);
      }
    });

    test("COPY TO applies back pressure, and stops on the server when cancelled", async () => {
      await using db = servers.open(way, { pool: { max: 1 } });
      copyTo(db, ENDLESS_OUT);
      for await (const _ of copyTo(db, ENDLESS_OUT)) {
        await servers.waitsFor("ClientWrite");
        break;
      }
      await servers.idle();
      expect(await textOf(copyTo(db, "copy (select 1) to stdout"))).toBe("1\n");
    });

    test("takes part in an enclosing transaction and leaves it usable", async () => {
      await using db = servers.open(way);
      await db.transaction(async (tx) => {
        const failing = linesThen(() => Promise.reject(new Error("no more")));
        await expect(tx.savepoint((sp) => copyFrom(sp, IN, failing))).rejects.toMatchObject({
          code: "ABORTED",
        });
        await copyFrom(tx, IN, lines(30_000));
        for await (const _ of copyTo(tx, OUT)) {
          await expect(tx.query("select 1")).rejects.toThrow(WORDING.copyIsRunning);
          break;
        }
        await copyFrom(tx, T, [[0, null]]);
        expect(await servers.count()).toBe(0);
        await copyTo(tx, OUT).getReader().read();
      });
      expect(await servers.count()).toBe(30_001);
    });

    test("works with pg-copy-streams in both directions, and leaves the client usable", async () => {
      await using db = servers.open(way);
      const pool = new Pool(db);
      const client = await pool.connect();
      const from = (text = IN) => client.query(copyStreams.from(text));
      const to = (text = OUT) => client.query(copyStreams.to(text));
      await expect(pipeline(["x\ty\n"], from())).rejects.toMatchObject({ code: "22P02" });
      await expect(pipeline(lines(1), from("copy missing from stdin"))).rejects.toMatchObject({
        code: "42P01",
      });
      await expect(pipeline(linesThen(() => Promise.reject(new Error("no more"))), from())).rejects
        .toThrow("no more");
      await expect(collect(to("copy (select 1 / (9999 - generate_series(1, 9999))) to stdout")))
        .rejects.toMatchObject({ code: "22012" });
      await client.query("begin");
      await pipeline(lines(5), from());
      await client.query("rollback");
      const writer = from();
      await pipeline(["", ...lines(30_000)], writer);
      expect([writer.rowCount, await servers.count()]).toEqual([30_000, 30_000]);
      for await (const _ of to()) break;
      const reader = to("copy (table t order by id) to stdout");
      expect((await collect(reader)).join("")).toBe([...lines(30_000)].join(""));
      expect(reader.rowCount).toBe(30_000);
      await expect(client.query(OUT)).rejects.toThrow("pg-copy-streams");
      to(ENDLESS_OUT).on("error", () => {}).read();
      await servers.waitsFor("ClientWrite");
      client.release(true);
      await servers.idle();
      await pool.end();
    });
  });

  test("serialises values in the same way as parameters", async () => {
    await using db = servers.open();
    const bytes = Uint8Array.of(0, 92, 255);
    const row = [
      2n ** 62n,
      -1.5e-9,
      false,
      new Date(5),
      new Date(0),
      [1, "\t"],
      "text",
      bytes,
      [...AWKWARD, null],
      ["so so"],
      { a: "\\" },
      "1.10",
      [bytes],
    ];
    await db.sql`insert into kinds values (${sql.join(row)})`;
    await copyFrom(db, {
      table: sql.identifier("public", "kinds"),
      columns: "abcdefghijklm".split(""),
    }, [row]);
    const { rows } = await db.query("table kinds", [], { raw: true });
    expect(rows).toEqual([rows[0], rows[0]]);
  });

  test.each(["UTC", "Asia/Kolkata", "America/New_York"])(
    "stores a Date as an insert does in %s",
    async (timezone) => {
      await using db = servers.open("direct");
      await using own = await db.session({ settings: { timezone } }).reserve();
      await own.query(
        "create temp table times (a date, b timestamp, c time, d timetz, e text, f timestamptz)",
      );
      const into = { table: "times", columns: ["a", "b", "c", "d", "e", "f"] };
      const rows = [
        "2026-03-01T23:30:00",
        "2026-07-01T02:00:10.100",
        "-000044-03-15T12:00:00.123",
        "+012345-01-01T00:00:00",
      ]
        .map((text) => into.columns.map(() => new Date(`${text}Z`)));
      const take = async () =>
        (await own.query("delete from times returning *", [], { raw: true })).rows;
      for (const row of rows) await own.sql`insert into times values (${sql.join(row)})`;
      const inserted = await take();
      await copyFrom(own, into, rows);
      expect(await take()).toEqual(inserted);
      await expect(copyFrom(own, { ...into, columns: ["a"] }, [[true]])).rejects.toThrow(
        'column "a"',
      );
    },
  );

  test("a retried transaction rejects a consumed source instead of treating it as empty", async () => {
    await using db = servers.open("direct");
    const conflict = "do $$ begin raise serialization_failure; end $$";
    const importTwice = (source: Iterable<string> | AsyncIterable<string>) => {
      let runs = 0;
      return db.transaction(async (tx) => {
        await copyFrom(tx, IN, source);
        if (++runs === 1) await tx.query(conflict);
      }, { attempts: 2 });
    };
    for (const source of [lines(3), Readable.from(lines(3))]) {
      await expect(importTwice(source)).rejects.toThrow(WORDING.copySourceWasRead);
    }
    await importTwice([...lines(3)]);
    expect(await servers.count()).toBe(3);
  });

  test("a transaction does not commit if its COPY was not awaited or was aborted", async () => {
    await using db = servers.open("direct");
    await expect(db.transaction(async (tx) => {
      await tx.query("insert into t values (1)");
      copyFrom(tx, T, [[2, "b"]]).catch(() => {});
    })).rejects.toThrow("Await");
    const controller = new AbortController();
    const source = linesThen(() => Promise.resolve(controller.abort()).then(never));
    await expect(db.transaction((tx) => copyFrom(tx, IN, source, { signal: controller.signal })))
      .rejects.toMatchObject({ code: "ABORTED", executed: "no" });
    expect(await servers.count()).toBe(0);
  });

  test("names a table that does not exist", async () => {
    await using db = servers.open("direct");
    await expect(copyFrom(db, { ...T, table: "public.t" }, [])).rejects.toThrow(
      '"public.t" does not exist',
    );
  });

  test("writes numbers with all their digits", async () => {
    await using db = servers.open();
    const decimal = fc.tuple(fc.integer(), fc.nat(6)).map(([digits, places]) =>
      digits / 10 ** places
    );
    const numbers = [
      0,
      -0,
      0.0001,
      2 ** 31,
      2 ** 31 - 0.0001,
      NaN,
      ...await fc.sample(fc.oneof(decimal, fc.double()), { seed: 1, numRuns: 5_000 }),
    ];
    const { rows } = await db.transaction(async (tx) => {
      await tx.query("create table numbers (exact numeric, near float8, written text)");
      await copyFrom(
        tx,
        { table: "numbers", columns: ["exact", "near", "written"] },
        numbers.map((n) => [n, n, String(n)]),
      );
      return await tx.query(
        "select from numbers where exact::text = written::numeric::text and near = written::float8",
      );
    });
    expect(rows).toHaveLength(numbers.length);
  });

  test("quotes table and column names, and copies only the listed keys", async () => {
    await using db = servers.open();
    const [table, column] = ['a "?" $1', "b\t'\\.?"];
    await copyFrom(db, { table, columns: [column] }, [{ [column]: "\\.", other: 1 }, {
      [column]: "",
    }]);
    expect(await textOf(copyTo(db, sql`copy ${sql.identifier(table)} to stdout`))).toBe(
      "\\\\.\n\n",
    );
  });

  test("accepts chunks split inside a character, reused buffers and a stream of rows", async () => {
    await using db = servers.open();
    const note = "x" + "😀".repeat(20_000);
    await copyFrom(
      db,
      IN,
      (function* () {
        yield* `1\t${note}\n`.split("");
        const reused = new Uint8Array(1);
        for (const byte of Buffer.from("2\té\n")) yield reused.fill(byte);
      })(),
    );
    await copyFrom(db, T, db.stream("select id + 2 as id, note from t"));
    expect((await db.query("select note from t order by id", [], { raw: true })).rows.flat())
      .toEqual([note, "é", note, "é"]);
  });

  test("names a bad row, and keeps its values out of the error", async () => {
    await using db = servers.open();
    for (
      const row of [
        { id: 2 },
        [2],
        null,
        [2, () => "secret"],
        [2, "secret\ud800"],
        ["a\nsecret", ""],
        [2, "secret\0"],
        [null, "secret"],
      ]
    ) {
      const error: unknown = await copyFrom(db, T, [[1, ""], row as object]).catch((
        thrown: unknown,
      ) => thrown);
      expect(inspect(error)).toMatch(/Row 2|line 2/);
      expect(inspect(error)).not.toContain("secret");
    }
    expect(await servers.count()).toBe(0);
  });

  test("FROM is retried until its data is sent, and is ambiguous only during its commit", async () => {
    await using db = servers.open();
    const { retried } = await db.transaction(async (tx) => {
      await tx.query("lock t");
      const copying = copyFrom(db, IN, lines(3));
      await servers.kill("relation");
      return { retried: copying };
    });
    expect(await retried).toMatchObject({ rowsAffected: 3 });
    await expect(copyFrom(db, "copy slow from stdin", "1\n", { timeoutMs: 300 })).rejects
      .toMatchObject({ code: "DEADLINE", executed: "no" });
    await servers.idle();
    const controller = new AbortController();
    const committing = copyFrom(db, "copy late from stdin", "1\n", { signal: controller.signal });
    await servers.waitsFor("PgSleep");
    controller.abort();
    await expect(committing).rejects.toMatchObject({ executed: "unknown" });
  });

  test("FROM over a slow network is not mistaken for a lost connection", async () => {
    const url = new URL(servers.cluster.primary.url());
    await using network = createServer((client) => {
      const server = connect(servers.cluster.primary.port, "127.0.0.1").on("error", () => {});
      server.pipe(client).on("error", () => {}).on("close", () => server.destroy());
      client.on(
        "data",
        (bytes) => setTimeout(() => server.write(bytes), bytes.includes("delayed") ? 2_000 : 0),
      );
    });
    await new Promise<void>((resolve) => network.listen(0, "127.0.0.1", resolve));
    url.port = String((network.address() as AddressInfo).port);
    const endpoints = [{ id: "a", connector: postgres(url.href) }];
    await using db = servers.open("direct", { endpoints, probe: { doubtAfterMs: 100 } });
    expect(await copyFrom(db, IN, "1\tdelayed\n")).toMatchObject({ rowsAffected: 1 });
  });

  test("TO can use a replica, unless the replica lacks the session's earlier COPY FROM", async () => {
    await using db = servers.open("replica");
    const where = "copy (select current_setting('in_hot_standby'), count(*) from t) to stdout";
    await servers.cluster.waitCaughtUp();
    expect(await textOf(copyTo(db, where, { readPreference: "secondary" }))).toBe("on\t0\n");
    await servers.cluster.replicas[0]?.query("select pg_wal_replay_pause()");
    const session = db.session({ readPreference: "secondaryPreferred" });
    await copyFrom(session, IN, lines(2));
    expect(await textOf(copyTo(session, where))).toBe("off\t2\n");
    await servers.cluster.replicas[0]?.query("select pg_wal_replay_resume()");
  });

  test("on a reserved connection reaches its temporary tables, also after a failure", async () => {
    await using db = servers.open();
    await using reserved = await db.reserve();
    await reserved.query("create temporary table t (id int, note text)");
    await expect(copyFrom(reserved, IN, "x")).rejects.toMatchObject({ code: "QUERY" });
    await copyFrom(reserved, T, [[1, "a"]]);
    expect(await textOf(copyTo(reserved, OUT))).toBe("1\ta\n");
    expect([reserved.transactionState, await servers.count()]).toEqual(["idle", 0]);
  });

  test("on a reserved connection is a part of a transaction whose begin was not awaited", async () => {
    await using db = servers.open();
    await using reserved = await db.reserve();
    await Promise.all([reserved.query("begin"), copyFrom(reserved, IN, lines(2))]);
    await reserved.query("rollback");
    expect(await servers.count()).toBe(0);
  });

  test("rejects invalid statements, parameters and data", async () => {
    await using db = servers.open();
    for (const text of [IN, "select 1", `${OUT}; ${OUT}`]) {
      expect(() => copyTo(db, text)).toThrow("to stdout");
    }
    expect(() => copyTo(db, sql`copy (select ${1}) to stdout`)).toThrow("no parameters");
    expect(() => copyTo({} as never, OUT)).toThrow("first argument");
    await expect(copyFrom(db, "copy (select * from stdin) to stdout", "")).rejects.toThrow(
      "from stdin",
    );
    await expect(copyFrom(db, IN, null as never)).rejects.toThrow("needs its data");
    await expect(copyFrom(db, IN, [{}] as never)).rejects.toThrow("{ table, columns }");
    await expect(copyFrom(db, { table: "t", columns: [] }, [])).rejects.toThrow(
      "one or more names",
    );
    await expect(db.query(OUT)).rejects.toThrow("holdfast/copy");
  });
});
