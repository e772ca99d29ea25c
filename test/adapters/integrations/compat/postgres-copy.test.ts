/** `.readable()` and `.writable()` of `holdfast/compat/postgres`. */

import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { beforeEach, describe, expect, test } from "vitest";
import type { ISql } from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { TestServer, WAYS } from "./postgres-server.ts";
import { failureOf } from "./statements.ts";

const upload = (sql: ISql) => sql`copy notes from stdin`.writable();
const manyRows = (sql: ISql) =>
  sql`copy (select repeat('x', 1000) from generate_series(1, 100000)) to stdout`.readable();

describe.skipIf(whyNoCluster())("a COPY as a stream", () => {
  const server = new TestServer(0), { open, openOn, stored } = server;
  beforeEach(async () => void await server.cluster.primary.query("delete from notes"));

  describe.each(WAYS)("on %s", (way) => {
    test("is committed when it finishes, and is read with one row in each chunk", async () => {
      const sql = await openOn(way), stream = await upload(sql);
      await pipeline(Readable.from(["1\tone\n2\tt", "w\\no\n"]), stream);
      expect([stream.count, stream.command, await stored()]).toEqual([2, "COPY", [1, 2]]);
      const rows = await sql`copy notes to stdout (format csv)`.readable(), chunks: string[] = [];
      await once(rows.on("data", (row) => chunks.push(String(row))), "end");
      expect(chunks).toEqual(["1,one\n", '2,"tw\no"\n']);
    });

    test("stores nothing if it is destroyed, or if the server refuses a row", async () => {
      const sql = await openOn(way), given = await upload(sql);
      given.write("1\tone\n" + "x".repeat(200_000));
      given.destroy();
      const error = await failureOf(
        pipeline(Readable.from(["2\ttwo\n", "three\t\n"]), await upload(sql)),
      );
      expect(error).toMatchObject({ code: "22P02", where: expect.stringContaining("three") });
      expect(await stored()).toEqual([]);
    });

    test("rejects if its statement fails, and frees its connection if it is not read to its end", async () => {
      const sql = await openOn(way);
      expect((await failureOf(sql`copy absent to stdout`.readable())).code).toBe("42P01");
      expect((await failureOf(sql`copy absent from stdin`.writable())).code).toBe("42P01");
      for await (const row of await manyRows(sql)) if (row) break;
      expect(await sql`select 1 as n`).toEqual([{ n: 1 }]);
    });

    test("in a transaction, later statements and the commit wait for one that was ended", async () => {
      const sql = await openOn(way);
      const seen = await sql.begin(async (tx) => {
        (await upload(tx)).end("1\t\n");
        const [row] = await tx`select count(*)::int as n from notes`;
        (await upload(tx)).end("2\t\n");
        return row;
      });
      expect([seen, await stored()]).toEqual([{ n: 1 }, [1, 2]]);
    });

    test("rollback() after one that was given up ends the transaction", async () => {
      const sql = await openOn(way);
      await sql.begin(async (tx) => {
        await tx`insert into notes values (1)`;
        for await (const row of await manyRows(tx)) if (row) break;
        await tx.rollback();
      });
      await sql.begin(async (tx) => {
        (await upload(tx)).destroy();
        await tx.rollback();
      });
      await sql`insert into notes values (2)`;
      expect(await stored()).toEqual([2]);
    });

    test("may stand among other statements, which are stored with it or not at all", async () => {
      const sql = await openOn(way);
      const replace = async (data: string) =>
        await pipeline(
          Readable.from([data]),
          await sql`delete from notes where id > 0; copy notes from stdin; select 1`.writable(),
        );
      await replace("1\t\n");
      await replace("\ufeff2\t\n");
      expect((await failureOf(replace("three\t\n"))).code).toBe("22P02");
      const rows = await sql`select 1; copy (select id from notes) to stdout`.readable();
      expect(String(await rows.toArray())).toBe("2\n");
    });

    test("a transaction that leaves one open is rolled back", async () => {
      const sql = await openOn(way);
      const unfinished = sql.begin(async (tx) => {
        await tx`insert into notes values (1)`;
        (await upload(tx)).write("2\t\n");
      });
      expect((await failureOf(unfinished)).code).toBe("COPY_IN_PROGRESS");
      const unread = sql.begin(async (tx) => {
        await manyRows(tx);
        throw new Error("declined");
      });
      await expect(unread).rejects.toThrow("declined");
      expect(await sql`table notes`).toEqual([]);
    });
  });

  test("the server waits for a reader, and a lost connection is the stream's error", async () => {
    const rows = await manyRows(open(server.named()));
    await until(async () => await server.connections("wait_event = 'ClientWrite'") === 1, {
      what: "the server waits",
    });
    expect(rows.readableLength).toBeLessThan(10_000_000);
    const failure = once(rows, "error");
    await server.terminate();
    rows.resume();
    expect((await failure)[0].code).toMatch(/^(?:57P01|CONNECTION_CLOSED|ECONNRESET)$/);
  });

  test("a file's byte order mark is dropped, and a value's U+FEFF is kept", async () => {
    const sql = open();
    const bytes = [...Buffer.from("\ufeff1\tone\r\n")].map((byte) => Buffer.of(byte));
    await pipeline(Readable.from(bytes), await upload(sql));
    await pipeline(
      await sql`copy (select U&'\\FEFFtwo', 2) to stdout`.readable(),
      await sql`copy notes (text, id) from stdin`.writable(),
    );
    expect(await sql`select text from notes order by id`.values()).toEqual([["one"], [
      "\ufefftwo",
    ]]);
  });

  test("its listeners run in the context of its statement, and not of the connection's first", async () => {
    const sql = open({ max: 1 }), tenant = new AsyncLocalStorage<string>(), seen = new Set();
    await tenant.run("ann", async () => await sql`select 1`);
    await tenant.run("bob", async () => {
      const rows = await manyRows(sql);
      await once(rows.on("data", () => seen.add(tenant.getStore())), "end");
    });
    expect([...seen]).toEqual(["bob"]);
  });

  test("with max: 1, a read waits for the end of one that was given up", async () => {
    const sql = open({ max: 1 });
    await sql`set timezone = 'UTC'`;
    for await (const row of await manyRows(sql)) if (row) break;
    expect(await sql`select 1 as n`).toEqual([{ n: 1 }]);
  });

  test("with max: 1, a statement beside an open upload is refused", async () => {
    const sql = open({ max: 1 }), stream = await upload(sql);
    expect((await failureOf(sql`select 1`)).code).toBe("COPY_IN_PROGRESS");
    stream.end("1\t\n");
    expect(await sql`select id from notes`).toEqual([{ id: 1 }]);
  });
});
