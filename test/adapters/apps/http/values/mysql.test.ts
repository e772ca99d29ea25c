/** MySQL's types through the HTTP API and `holdfast/remote`. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { planetscale } from "../../../../../adapters/connectors/planetscale/mod.ts";
import { remote } from "../../../../../adapters/connectors/remote/mod.ts";
import { readMysqlParameters } from "../../../../../adapters/apps/http/values/mysql-parameters.ts";
import { createHoldfast, type Row } from "../../../../../mod.ts";
import { planetscaleGround } from "../../../connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../../connectors/planetscale/mysql.ts";
import { type HttpApiFixture, startHttpApi } from "../fixture.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

const SAMPLES = Object.entries({
  "varbinary(9)": "x'00ff'",
  "varchar(9)": "'\\\\x41'",
  blob: "x''",
  "bit(9)": "257",
  point: "point(1, 2)",
  "bigint unsigned": "18446744073709551615",
  "decimal(40, 20)": "0.12345678901234567891",
  double: "1.7976931348623157e308",
  float: "0.1",
  "datetime(6)": "'2026-03-08 02:30:00.000001'",
  date: "'2026-01-01'",
  "time(6)": "'-100:00:00.000001'",
  year: "2026",
  "set('a', 'b')": "'a,b'",
  json: `'{"a":[1]}'`,
});
const NAMES = SAMPLES.map((_, i) => `c${i}`);
const MARKS = NAMES.map(() => "?").join();

describe.skipIf(missing)(`MySQL's values over HTTP ${missing ?? ""}`, () => {
  const ground = planetscaleGround([
    `create table original (${SAMPLES.map(([type], i) => `c${i} ${type}`).join()})`,
    `insert into original values (${SAMPLES.map(([, value]) => value).join()})`,
    "create table copied like original",
  ]);
  let api: HttpApiFixture;
  beforeAll(async () => {
    const connector = planetscale(ground.double.url());
    api = await startHttpApi({ nodes: [] }, {}, {
      endpoints: [{ id: "a", role: "primary", connector }],
    });
  });
  afterAll(() => api?.[Symbol.asyncDispose]());

  async function rowsOf(statement: string, params: unknown[] = []): Promise<Row[]> {
    const { body } = await api.request("POST /query", { statement, params });
    expect(body.error).toBeUndefined();
    return body["rows"] as Row[];
  }

  test.each([
    `insert into copied values (${MARKS})`,
    `insert into \`copied\` (${NAMES.join()}) /* ? */ values (${MARKS})`,
    `insert into copied select ${MARKS}`,
    `insert into copied values (${MARKS.replaceAll("?", "(?)")})`,
    `insert copied set ${NAMES.map((name) => `${name} = coalesce(?, null)`).join()}`,
    `insert copied values (${MARKS.replaceAll("?", "case when 1 then ? end")})`,
    `replace copied set ${NAMES.map((name) => `\`${name}\` = ?`).join()}`,
  ])("a row can be sent back: %s", async (statement) => {
    const rows = await rowsOf("select * from original");
    await rowsOf("delete from copied");
    await rowsOf(statement, Object.values(rows[0] ?? {}));
    expect(await rowsOf("select * from copied")).toEqual(rows);
  });

  test("bytes find their row, and so does a text that looks like bytes", async () => {
    const statement = "select hex(?) as h from original o where o.c0 = ? and c0 in (?) and c1 = ?";
    expect(await rowsOf(statement, ["\\x01", "\\x00ff", ["\\x", "\\x00ff"], "\\x41"])).toEqual([{
      h: "01",
    }]);
  });

  function remoteClient(dialect: "mysql" | "postgres") {
    const connector = remote({
      url: "http://localhost",
      token: api.tokens.admin,
      dialect,
      fetch: async (url, init) => await api.app.request(url, init),
    });
    return createHoldfast({ endpoints: [{ id: "a", role: "primary", connector }] });
  }

  test("remote reads MySQL's values even if it expects PostgreSQL", async () => {
    await using far = remoteClient("postgres");
    const text = "select * from original";
    expect((await far.query(text)).rows).toStrictEqual((await api.db.query(text)).rows);
  });

  test("remote has the values of a direct client", async () => {
    await using far = remoteClient("mysql");
    const { rows } = await api.db.query("select * from original");
    await far.query("delete from copied");
    await far.query(`insert into copied values (${MARKS})`, Object.values(rows[0] ?? {}));
    expect((await far.query("select * from copied")).rows).toStrictEqual(rows);
  });

  test("a read token's write is refused in a whole sentence", async () => {
    const { body } = await api.request(
      "POST /query",
      { statement: "insert into copied values ()" },
      { as: "read" },
    );
    expect(body.error?.message).toContain(
      "may only read, and the statement is not a plain read (INSERT)",
    );
  });
});

// MariaDB has no type for JSON.
test("an array is a document for a JSON column, and elsewhere a list", async () => {
  const statement = "update t set doc = ? where id in (?)";
  const fields = [{ name: "doc", type: 245 }, { name: "id", type: 3 }];
  expect(
    await readMysqlParameters([{ statement, params: [[1], [1]] }], () => Promise.resolve(fields)),
  )
    .toEqual([{ statement, params: ["[1]", [1]] }]);
});
