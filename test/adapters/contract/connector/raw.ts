/** Rows as the database wrote them: nothing is read, rounded or lost. */

import type { Answer } from "../../../../src/model/result.ts";
import { same } from "../check.ts";
import type { ConnectorCase } from "./case.ts";
import { needsTransactions, onlyFor, type Stage, withConnection } from "./stage.ts";

const POSTGRES = `select 1 as x, 'zażółć' as x, null as n, true as b, 1.10::numeric(9,2) as d, \
9007199254740993 as i, '\\x00ff'::bytea as y, '{"a": 1.0}'::json as j, '{1,2}'::int4[] as a, \
'2024-02-29 10:34:56.789012'::timestamp as t, $1::text as p`;
const POSTGRES_TEXTS = `1|zażółć||t|1.10|9007199254740993|\\x00ff|{"a": 1.0}|{1,2}|\
2024-02-29 10:34:56.789012|p`.split("|").map((text) => text === "" ? null : text);
const MYSQL = "select 1 as x, 'zażółć' as x, null as n, 1.10 as d, 9007199254740993 as i, " +
  "x'00ff' as y, cast('2024-02-29 10:34:56.789012' as datetime(6)) as t, ? as p";
const MYSQL_TEXTS = "1|zażółć||1.10|9007199254740993|0x00FF|2024-02-29 10:34:56.789012|p"
  .split("|").map((text) => text === "" ? null : text);

async function shows(
  { run, ground }: Pick<Stage, "run" | "ground">,
): Promise<void> {
  const [text, texts, names] = ground.connector.dialect === "postgres"
    ? [POSTGRES, POSTGRES_TEXTS, "xxnbdiyjatp"]
    : [MYSQL, MYSQL_TEXTS, "xxndiytp"];
  // The first run of a statement and those that follow may take different ways.
  for (let i = 0; i < 3; i++) {
    const { rows, fields } = await run(text, ["p"]);
    same(rows, [texts], `the rows of run ${i + 1}`);
    same(fields.map(({ name }) => name).join(""), names, "the fields");
  }
}

export const raw: readonly ConnectorCase[] = [
  ...[true, false].map((prepare) =>
    withConnection(`raw: values are text, prepare: ${prepare}`, async ({ connection, ground }) => {
      const run = (text: string, params: readonly unknown[] = []): Promise<Answer> =>
        connection.run(text, params, { prepare, raw: true });
      await shows({ run, ground });
    })
  ),
  withConnection("raw: values are text within a transaction", async ({ connection, ground }) => {
    const run = (text: string, params: readonly unknown[] = []): Promise<Answer> =>
      connection.run(text, params, { prepare: true, raw: true });
    await run("begin");
    await shows({ run, ground });
    await run("rollback");
  }, needsTransactions),
  withConnection("raw: string parameters are sent unchanged", async ({ connection }) => {
    const text =
      "select $1::jsonb->>'a', $2::bytea, $3::timestamptz at time zone 'UTC', $4::int4[], " +
      "$5::bool, $6::date, $7::text, $8::int4";
    const day = "2024-02-29";
    const params = [
      '{"a":1}',
      "\\x00ff",
      `${day} 01:02:03.456789+00`,
      "{1,NULL}",
      "off",
      day,
      null,
      7,
    ];
    const wanted = ["1", "\\x00ff", `${day} 01:02:03.456789`, "{1,NULL}", "f", day, null, "7"];
    for (const prepare of [false, true, true, true]) {
      const { rows } = await connection.run(text, params, { prepare, raw: true });
      same(rows, [wanted], `prepare: ${prepare}`);
    }
  }, onlyFor("postgres", "it uses PostgreSQL's types")),
  withConnection("raw: does not affect the statement's next run", async ({ connection, run }) => {
    for (let i = 0; i < 3; i++) {
      const text = "select 1 as one";
      same((await run(text)).rows.map((row) => Object.keys(row)), [["one"]], "the row");
      const { rows } = await connection.run(text, [], { prepare: true, raw: true });
      same(rows, [["1"]], "the raw row");
    }
  }),
  withConnection("raw: a script returns its last statement's rows", async ({ connection }) => {
    const script = "select 1, 2; select 3 as a, null as a";
    const { rows } = await connection.run(script, [], { prepare: false, raw: true });
    same(rows, [["3", null]], "the rows");
  }, onlyFor("postgres", "it has no scripts")),
  withConnection("raw: a batch returns rows as arrays of text", async ({ connection }) => {
    const terms = { readOnly: true, isolation: undefined, deferrable: false };
    const statements = [{ text: "select 1 as a, 2 as a", params: [] }];
    const answers = await connection.runBatch?.(statements, terms, { raw: true });
    same(answers?.map(({ rows }) => rows), [[["1", "2"]]], "the rows");
  }, ({ batches }) => batches === true ? undefined : "it has no batches"),
];
