import { createReadStream } from "node:fs";
import { createInterface } from "node:readline";
import { PassThrough, Readable } from "node:stream";
import { ReadableStream as WebStream } from "node:stream/web";
import { describe, expect, test } from "vitest";
import { copyFrom } from "../../../../adapters/integrations/copy/mod.ts";
import type { Transaction } from "../../../../mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { collect, lines, TransferServers } from "../../../src/streaming/server/transfer-servers.ts";
import { WORDING } from "../../../support/wording.ts";

const T = { table: "t", columns: ["id", "note"] };
const IN = "copy t from stdin";

describe.skipIf(whyNoCluster() !== undefined)("COPY FROM", () => {
  const servers = new TransferServers();

  test("ends an endless source after the server's error, and reports a file that is missing", async () => {
    await using db = servers.open();
    let isEnded = false;
    function* endless(): Generator<string> {
      try {
        for (;;) yield "x\ty\n";
      } finally {
        isEnded = true;
      }
    }
    await expect(copyFrom(db, IN, endless())).rejects.toMatchObject({ sqlState: "22P02" });
    await until(() => isEnded, { what: "the end of the source" });
    const file = createReadStream(new URL("missing.csv", import.meta.url));
    await expect(copyFrom(db, IN, file)).rejects.toMatchObject({ cause: { code: "ENOENT" } });
  });

  test.for<[string, (rows: AsyncIterable<object>) => AsyncIterable<object>]>([
    ["a generator", (rows) => rows],
    ["a Node stream", (rows) => Readable.from(rows)],
    ["a Web stream", (rows) => WebStream.from(rows)],
  ])("loses no lines that readline passes to %s before the server is ready", async ([, wrap]) => {
    await using db = servers.open();
    const input = new PassThrough();
    const reader = createInterface({ input });
    async function* rows() {
      for await (const line of reader) yield [line, null];
    }
    const { copying } = await db.transaction(async (tx) => {
      await tx.query("lock t");
      const blocked = copyFrom(db, T, wrap(rows()));
      await servers.waitsFor("relation");
      input.write("1\n2\n");
      return { copying: blocked };
    });
    await until(() => reader.listenerCount("line") > 0, { what: "the first read" });
    input.end("3\n");
    expect(await copying).toMatchObject({ rowsAffected: 3 });
  });

  test("reads one buffer ahead, so that readline may follow a header", async () => {
    await using db = servers.open();
    let given = 0;
    function* data() {
      yield Buffer.from("0\theader\n");
      for (const line of lines(50_000)) {
        given += line.length;
        yield line;
      }
    }
    const { copying } = await db.transaction(async (tx) => {
      await tx.query("lock t");
      const blocked = copyFrom(db, IN, data());
      await servers.kill("relation");
      expect(Math.round(given / 1024)).toBe(64);
      return { copying: blocked };
    });
    expect(await copying).toMatchObject({ rowsAffected: 50_001 });
  });

  test("rejects a flowing Node stream, but accepts the rest of a paused stream", async () => {
    await using db = servers.open();
    const flowing = new PassThrough();
    await new Promise((resolve) => flowing.on("data", resolve).write("1\ta\n"));
    await expect(copyFrom(db, IN, flowing.end("2\tb\n"))).rejects.toThrow(
      WORDING.copySourceWasRead,
    );
    const ended = Readable.from(lines(1));
    await collect(ended);
    await expect(copyFrom(db, IN, ended)).rejects.toThrow(WORDING.copySourceWasRead);
    const paused = new PassThrough().end("header\n1\ta\n");
    paused.read("header\n".length);
    expect(await copyFrom(db, IN, paused)).toMatchObject({ rowsAffected: 1 });
  });

  test("rejects a consumed, cancelled or locked source, but accepts an empty one and a rest", async () => {
    await using db = servers.open();
    const web = () => WebStream.from([[1, "a"], [2, "b"]]);
    const rows = () => db.stream<object>("select generate_series(3, 4) as id, 'a' as note");
    for (const open of [web, rows, () => Readable.from(web())]) {
      const [consumed, cancelled] = [open(), open()];
      await collect<object>(consumed);
      await expect(copyFrom(db, T, consumed)).rejects.toThrow(WORDING.copySourceWasRead);
      for await (const _ of cancelled) break;
      await expect(copyFrom(db, T, cancelled)).rejects.toMatchObject({ executed: "no" });
    }
    const [locked, begun] = [web(), rows()];
    const reader = locked.getReader();
    await expect(copyFrom(db, T, locked)).rejects.toMatchObject({ executed: "no" });
    await Promise.all([reader.read(), begun.next()]);
    reader.releaseLock();
    expect(await copyFrom(db, T, locked)).toMatchObject({ rowsAffected: 1 });
    expect(await copyFrom(db, T, begun)).toMatchObject({ rowsAffected: 1 });
    expect(await copyFrom(db, T, WebStream.from([]))).toMatchObject({ rowsAffected: 0 });
  });

  test("leaves its source untouched if the signal has fired before", async () => {
    await using db = servers.open();
    const source = lines(2);
    await expect(copyFrom(db, IN, source, { signal: AbortSignal.abort() })).rejects.toMatchObject({
      code: "ABORTED",
    });
    expect(await copyFrom(db, IN, source)).toMatchObject({ rowsAffected: 2 });
  });

  test("closes its source when the server refuses the statement", async () => {
    await using db = servers.open();
    const endless = Readable.from(lines(Infinity));
    await expect(copyFrom(db, "copy missing from stdin", endless)).rejects.toThrow(
      "does not exist",
    );
    await until(() => endless.closed, { what: "the source to be closed" });
  });

  test("refuses a source that queries the connection of the COPY", async () => {
    await using db = servers.open();
    await using reserved = await db.reserve();
    type Pinned = Transaction | typeof reserved;
    async function* queried(on: Pinned) {
      yield* (await on.query("select 1 as id, '' as note")).rows;
    }
    const refusal = { cause: { message: expect.stringContaining(WORDING.copyIsRunning) } };
    for (const source of [queried, (on: Pinned) => on.stream("select 1 as id, '' as note")]) {
      await expect(db.transaction((tx) => copyFrom(tx, T, source(tx)))).rejects.toMatchObject(
        refusal,
      );
      await expect(copyFrom(reserved, T, source(reserved))).rejects.toMatchObject(refusal);
    }
  });
});
