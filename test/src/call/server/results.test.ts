import { describe, expect, test } from "vitest";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { planetscaleGround } from "../../../adapters/connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../../adapters/connectors/planetscale/mysql.ts";
import { startFar } from "../../../adapters/connectors/remote/far.ts";
import { as, missing, tenants, WAYS } from "../../../system/tenants/tenants.ts";

const ARRAYS = { rowMode: "array" } as const;
const TWINS = "select '1' as a, 'b' as a, null as a";
const SEEN = {
  rows: Array.from({ length: 4 }, () => [["1", "b", null]]),
  commands: ["INSERT", "UPDATE", "SELECT", "DELETE"],
};

/** The same text as objects and as arrays, until it is prepared, and in a batch. */
async function look(db: Holdfast): Promise<object> {
  const rows = [];
  for (let i = 0; i < 3; i++) {
    await db.query(TWINS);
    rows.push((await db.query(TWINS, [], ARRAYS)).rows);
  }
  rows.push((await db.batch([TWINS], ARRAYS))[0]?.rows);
  const results = [
    await db.query("insert into entry (note) values ('a')"),
    ...await db.batch(["update entry set note = 'b'", "select * from entry where false"]),
    await db.query("delete from entry"),
  ];
  return { rows, commands: results.map(({ command }) => command) };
}

/** The messages with which the calls of a session with settings are refused. */
function refusals(db: Holdfast): Promise<unknown[]> {
  const session = db.session(as("t1"));
  const calls = [
    session.query(TWINS),
    session.batch([TWINS]),
    session.transaction((tx) => tx.query(TWINS)),
  ];
  return Promise.all(calls.map((call) => call.then(String, String)));
}

describe.skipIf(missing)("result.command and rows as arrays", () => {
  const place = tenants();

  test.each(WAYS)("work over %s", async (way) => {
    await using db = place.open(way);
    expect(await look(db)).toEqual(SEEN);
    const [rows] = SEEN.rows;
    expect(await db.transaction((tx) => tx.query(TWINS, [], ARRAYS))).toMatchObject({ rows });
    expect(await db.reserve((own) => own.query(TWINS, [], ARRAYS))).toMatchObject({ rows });
  });

  test("work over remote(), which rejects session settings", async () => {
    await using far = await startFar(place.cluster);
    await using db = connect(remote(far.options()));
    expect(await look(db)).toEqual(SEEN);
    for (const said of await refusals(db)) expect(said).toMatch(/^UsageError: .*remote/);
  });

  test("an array of a type that is new to the connection is parsed", async () => {
    await using db = place.open("direct");
    expect((await db.query("create type mood as enum ('ok')")).command).toBe("CREATE TYPE");
    const { rows } = await db.query("select '{ok}'::mood[], to_timestamp(0)", [], ARRAYS);
    expect(rows).toEqual([[["ok"], new Date(0)]]);
  });

  test("a result replayed by idempotency key keeps its command and row mode", async () => {
    await using db = place.open("direct");
    await db.tokens.prepare();
    const text = "insert into entry (note) values ('k') returning note";
    for (let i = 0; i < 2; i++) {
      expect(await db.query(text, [], { ...ARRAYS, idempotencyKey: "a" })).toMatchObject({
        command: "INSERT",
        rows: [["k"]],
      });
      expect(await db.query("delete from entry", [], { idempotencyKey: "b" })).toMatchObject({
        command: "DELETE",
      });
    }
    await expect(db.query(text, [], { idempotencyKey: "a" })).rejects.toMatchObject({
      name: "KeyReusedError",
    });
  });
});

describe.skipIf(whyNoMysql())("result.command and rows as arrays on MySQL", () => {
  const ground = planetscaleGround(["create table entry (note text)"]);

  test("work over planetscale(), which rejects session settings", async () => {
    await using db = connect(planetscale(ground.double.url()));
    expect(await look(db)).toEqual(SEEN);
    for (const said of await refusals(db)) expect(said).toMatch(/^UsageError: .*"planetscale"/);
  });
});

test("rows become arrays also with a connector that returns only objects", async () => {
  const connector = scripted();
  const fields = [{ name: "b", type: 23 }, { name: "1", type: 23 }];
  connector.answer = () => ({ rows: [{ b: 2, 1: 1 }] as never[], fields, rowsAffected: 0 });
  await using db = connect(connector);
  expect((await db.query("select 1", [], ARRAYS)).rows).toEqual([[2, 1]]);
});
