/** A read token on MySQL, behind a stand-in for PlanetScale's API. */

import { existsSync } from "node:fs";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { planetscaleGround } from "../../connectors/planetscale/ground.ts";
import { integer, IS_MYSQL, whyNoMysql } from "../../connectors/planetscale/mysql.ts";
import { type HttpApiFixture, startHttpApi } from "./fixture.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

const FILE = "/tmp/holdfast-must-not-be-there-either";

const WRITES: readonly string[] = [
  "delete from accounts",
  "insert into accounts values (4, 1) returning id",
  "select note(7)",
  "select note(id) from accounts",
  "select next value for numbers",
  "select nextval(numbers), twice(1)",
  `select 1 into outfile '${FILE}'`,
  `select twice(1) into outfile '${FILE}'`,
  `select twice(id) from accounts into dumpfile '${FILE}'`,
  `select 1 /*! into outfile '${FILE}' */`,
  `select 1 /*M! into outfile '${FILE}' */`,
  "select * from accounts for update",
  "select twice(1), id from accounts for update",
  "select get_lock('a', 0)",
  "select get_lock('a', 0), twice(1)",
  "select twice(1), @a := 1",
  "select 1 into @a",
  "call note_it(7)",
  "do note(7)",
  "set session transaction read write",
  "start transaction read write",
  "commit",
  "commit; delete from accounts",
  "select 1 --1; delete from accounts",
  "select '\\\\'; delete from accounts; -- '",
  "execute immediate 'delete from accounts'",
  "create temporary table stolen (id int)",
  "create table stolen as select * from accounts",
  "lock tables accounts write",
  "flush tables",
  "analyze table accounts",
  "handler accounts open",
  "xa begin 'a'",
];

describe.skipIf(missing)(`a read token on MySQL ${missing ?? ""}`, () => {
  const ground = planetscaleGround([
    "create table accounts (id int primary key, balance int not null)",
    "insert into accounts values (1, 100), (2, 100), (3, 100)",
    ...(IS_MYSQL ? [] : ["create sequence numbers"]),
    `create function note(n int) returns int deterministic modifies sql data
      begin insert into accounts values (n + 10, 0); return n; end`,
    "create function twice(n int) returns int deterministic return 2 * n",
    "create procedure note_it(n int) insert into accounts values (n, 0)",
  ]);
  let api: HttpApiFixture;
  let before: string;
  const fingerprint = async (): Promise<string> => {
    const { primary } = ground.pair;
    return JSON.stringify([
      await primary.query("select * from accounts"),
      await primary.query("show tables"),
      IS_MYSQL || await primary.query("select next_not_cached_value from numbers"),
      await primary.query("select is_used_lock('a') as a"),
    ]);
  };
  beforeAll(async () => {
    before = await fingerprint();
    const connector = planetscale(ground.double.url());
    api = await startHttpApi({ nodes: [] }, {}, {
      endpoints: [{ id: "a", role: "primary", connector }],
    });
  });
  afterEach(async () => {
    const now = await fingerprint();
    if (now !== before || existsSync(FILE)) throw new Error(`Written: ${before} is now ${now}`);
  });
  afterAll(() => api?.[Symbol.asyncDispose]());

  test.each(WRITES)("is refused and changes nothing: %s", async (statement) => {
    const responses = [
      await api.request("POST /query", { statement }, { as: "read" }),
      await api.request("POST /query", { statement, raw: true }, {
        as: "read",
        headers: { accept: "application/x-ndjson" },
      }),
      await api.request("POST /sql", { queries: [{ query: "select 1" }, { query: statement }] }, {
        as: "read",
        headers: { "neon-batch-read-only": "false" },
      }),
    ];
    for (const { status, text } of responses) {
      expect([400, 403], `${status} ${text}`).toContain(status);
    }
  });

  test("a response of far too many rows is refused before it is parsed", async () => {
    const statement = `select 1 from ${
      Array.from({ length: 10 }, (_, at) => `accounts a${at}`).join()
    }`;
    for (const as of ["read", "write"] as const) {
      const { body } = await api.request("POST /query", { statement }, { as });
      expect(body.error).toMatchObject({ code: "TOO_LARGE", executed: "unknown" });
    }
  });

  test("can read with parameters, as raw rows, as NDJSON and in a transaction", async () => {
    const ask = (body: object, headers = {}) =>
      api.request("POST /query", body, { as: "read", headers });
    const statement = "select id from accounts where id > ? order by id";
    expect((await ask({ statement, params: [1] })).body["rows"]).toEqual([{ id: 2 }, { id: 3 }]);
    expect((await ask({ statement, params: [1], raw: true })).body["rows"]).toEqual([["2"], ["3"]]);
    const lines = await ask({ statement, params: [1] }, { accept: "application/x-ndjson" });
    expect(lines.text).toMatch(/^\{"fields":.*\n\{"id":2\}\n\{"id":3\}\n\{"done":true,"rows":2/);
    const statements = [{ statement: "select 1 as one" }, { statement: "show tables" }];
    const { body } = await api.request("POST /transaction", { readOnly: true, statements }, {
      as: "read",
    });
    expect(body["results"]).toMatchObject([{ rows: [{ one: integer(1) }] }, { kind: "rows" }]);
  });
});
