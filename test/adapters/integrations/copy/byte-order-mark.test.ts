import { Readable } from "node:stream";
import { describe, expect, test } from "vitest";
import { copyFrom, type CopySource, copyTo } from "../../../../adapters/integrations/copy/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { TransferServers } from "../../../src/streaming/server/transfer-servers.ts";

const MARK = "\ufeff";
const INTO = "copy t (note, id) from stdin";
const CSV = `${INTO} (format csv)`;
const FILE = `${MARK}"ann",1\r\n${MARK}bob,2\r\n`;
const bytes = Buffer.from(FILE);

describe.skipIf(whyNoCluster() !== undefined)("a byte order mark", () => {
  const servers = new TransferServers();
  const notes = async (db: Holdfast): Promise<unknown[]> =>
    (await db.query("select note from t order by id")).rows.map((row) => row["note"]);

  test.for<[string, () => CopySource<string | Uint8Array> | string | Uint8Array]>([
    ["a string", () => FILE],
    ["bytes", () => bytes],
    ["a Web stream", () => new Blob([FILE]).stream()],
    ["a Node stream", () => Readable.from([bytes])],
    ["single bytes", () => Array.from(bytes, (byte) => Uint8Array.of(byte))],
    ["empty chunks first", () => ["", new Uint8Array(), MARK, FILE.slice(1)]],
  ])("is dropped from the start of %s, and nowhere else", async ([, source]) => {
    await using db = servers.open();
    await copyFrom(db, CSV, source());
    expect(await notes(db)).toEqual(["ann", `${MARK}bob`]);
  });

  test.for([0, 1, 2, 3])("is dropped if a large chunk begins at its byte %i", async (at) => {
    await using db = servers.open();
    const long = "a".repeat(70_000), first = Buffer.from(`${MARK}${long},1\n`);
    await copyFrom(db, CSV, [first.subarray(0, at), first.subarray(at), `${MARK}${long},2\n`]);
    expect(await notes(db)).toEqual([long, MARK + long]);
  });

  test.for<[string, string, string[]]>([
    ["(format csv, header match)", "note,id\nann,1\n", ["ann"]],
    ["with csv header encoding 'UTF-8'", '"note",id\nann,1\n', ["ann"]],
    ["(format csv, force_null (note), encoding unicode)", "ann,1\n", ["ann"]],
    ["", "ann\t1\n", ["ann"]],
    ["(format csv)", `${MARK}ann,1\n`, [`${MARK}ann`]],
    ["(format csv)", "", []],
  ])("is dropped once with the options %j before %j", async ([options, data, stored]) => {
    await using db = servers.open();
    await copyFrom(db, `${INTO} ${options}`, MARK + data);
    expect(await notes(db)).toEqual(stored);
  });

  test("stays in a value of a row, of copyTo and of binary data", async () => {
    await using db = servers.open();
    await copyFrom(db, { table: "t", columns: ["note", "id"] }, [[`${MARK}a`, 1]]);
    for (const [id, format] of ["text", "csv", "binary"].entries()) {
      const rows = `(select note, ${id + 2} from t where id = 1)`;
      await copyFrom(
        db,
        `${INTO} (format ${format})`,
        copyTo(db, `copy ${rows} to stdout (format ${format})`),
      );
    }
    expect(await notes(db)).toEqual(Array(4).fill(`${MARK}a`));
  });

  test("before binary data is left for the server to refuse", async () => {
    await using db = servers.open();
    const data = await Array.fromAsync(copyTo(db, "copy t to stdout binary"));
    for (const options of ["binary", "(format 'binary')"]) {
      await expect(copyFrom(db, `${INTO} ${options}`, [MARK, ...data])).rejects.toMatchObject({
        sqlState: "22P04",
      });
    }
  });

  test.for<[string, Uint8Array, string]>([
    [CSV, Buffer.from(FILE, "utf16le"), "utf-16le"],
    [CSV, Buffer.from(FILE, "utf16le").swap16(), "utf-16be"],
    [`${INTO} (format csv, encoding 'latin1')`, Buffer.from(FILE, "utf16le"), "utf-16le"],
    [`${INTO} (format csv, encoding 'win1252')`, bytes, "Leave out the option ENCODING"],
  ])("of another encoding is refused by %s", async ([statement, data, advice]) => {
    await using db = servers.open();
    await expect(copyFrom(db, statement, data)).rejects.toMatchObject({
      executed: "no",
      message: expect.stringContaining(advice),
    });
    expect(await notes(db)).toEqual([]);
  });

  test("of UTF-16 is two letters in Latin-1 text", async () => {
    await using db = servers.open();
    await copyFrom(db, `${INTO} (format csv, encoding 'latin1')`, Buffer.from("ÿþ,1\n", "latin1"));
    expect(await notes(db)).toEqual(["ÿþ"]);
  });
});
