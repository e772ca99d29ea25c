/** Which statements count as the same first statement of a transaction's function. */

import { expect, test } from "vitest";
import {
  digestOfOpening,
  NO_STATEMENT,
  type Opening,
  withStatement,
} from "../../../../src/exactly-once/rules/first-statement.ts";
import type { Dialect } from "../../../../src/model/statement.ts";
import { commented, MYSQL_COMMENTS, POSTGRES_COMMENTS } from "../../../support/comments.ts";

function openingOf(texts: string | readonly string[], dialect: Dialect = "postgres"): Opening {
  return [texts].flat().reduce(
    (opening, text) =>
      opening.isComplete ? opening : withStatement(opening, { text, params: [] }, dialect),
    NO_STATEMENT,
  );
}
const digestOf = (texts: string | readonly string[], dialect?: Dialect): string =>
  digestOfOpening(openingOf(texts, dialect));

const INSERT = "insert into t values ($1)";
type Pair = readonly [string | string[], string | string[]];

test.each<Pair>([
  [INSERT, "INSERT  INTO t\n  VALUES ( $1 );"],
  ["delete from t where a in ($1) and b = $2", "delete from t where a in ($1, $2) and b = $3"],
  [
    "select from t where (a, b) in (($1, $2))",
    "select from t where (a, b) in (($1, $2), ($3, $4))",
  ],
  ["select array[$1::int]", "select array[$1::int, $2::int]"],
  [`${INSERT} returning a, b`, `${INSERT}, ($2), ($3) returning a, b`],
  ["insert into t values (default, $1)", "insert into t values ($1, $2), (default, $3)"],
  ["table (values ($1, now())) v", "table (values ($1, now()), ($2, now())) v"],
  [["set local statement_timeout = 870", INSERT], INSERT],
  [["set application_name to 'a'", INSERT], ["set application_name to 'b'", INSERT]],
  [["set transaction snapshot '1'", "savepoint s1", INSERT], ["savepoint s2", INSERT]],
  [[INSERT, "select 1"], [INSERT, "select 2"]],
])("%j is the same as %j", (one, other) => {
  expect(digestOf(one)).toBe(digestOf(other));
});

test.each<Pair>([
  [INSERT, "insert into u values ($1)"],
  [INSERT, 'insert into "T" values ($1)'],
  [INSERT, "insert into t values ($1, $2)"],
  ["select f($1)", "select f($1, $2)"],
  ["update t set status = 'paid'", "update t set status = 'shipped'"],
  ["update t set a = '/* 1 */'", "update t set a = '/* 2 */'"],
  ["delete from t where a in (1)", "delete from t where a in (1, 2)"],
  ["select 'open", "select 'other"],
  [["set local app.tenant = '7'", INSERT], ["set local app.tenant = '8'", INSERT]],
  [["set local log_a.b = '7'", INSERT], ["set local log_a.b = '8'", INSERT]],
  ["set lock_timeout = 1; delete from t", "set lock_timeout = 1; delete from u"],
  [[], INSERT],
])("%j differs from %j", (one, other) => {
  expect(digestOf(one)).not.toBe(digestOf(other));
});

test.each([
  "set local role tenant",
  "select set_config('app.tenant', $1, true)",
  "/* trace */ select pg_catalog.pg_advisory_xact_lock($1);",
])("the statement after %s is compared too", (setUp) => {
  expect(digestOf([setUp, INSERT])).not.toBe(digestOf([setUp, "delete from t"]));
});

test.each([
  ["select set_config('app.tenant', $1, true)", ["a"], ["b"], false],
  ["select set_config($1, $2, true)", ["role", "a"], ["role", "b"], false],
  ["select set_config($1, $2, true)", ["application_name", "a"], ["lock_timeout", "1"], true],
  [
    "select set_config('application_name', $1, true), set_config('a.b', $2, true)",
    [1, 1],
    [2, 1],
    true,
  ],
  [
    "select set_config('application_name', $1, true), set_config('a.b', $2, true)",
    [1, 1],
    [1, 2],
    false,
  ],
])("%s with %j is the same as with %j: %s", (text, one, other, isSame) => {
  const [first, second] = [one, other].map((params) =>
    digestOfOpening(withStatement(NO_STATEMENT, { text, params }, "postgres"))
  );
  expect(first === second).toBe(isSame);
});

test("comments do not count", () => {
  for (const comments of POSTGRES_COMMENTS) {
    expect(digestOf(commented(INSERT, comments))).toBe(digestOf(INSERT));
  }
  for (const comments of MYSQL_COMMENTS) {
    expect(digestOf(commented("insert into t values (?), (?)", comments), "mysql"))
      .toBe(digestOf("insert into t values (?)", "mysql"));
  }
});

test("the form that stored digests were made of does not change", () => {
  const text =
    `UPDATE "T" set a = -1.5, b = E'x' || $1::text where c IN ($2, $3) and d >= any(array[$4])`;
  expect(openingOf(text).forms).toMatchInlineSnapshot(`
    [
      "update "T" set a = - 1.5,b = E'x' || ? :: text where c in (?) and d >= any (array [?])",
    ]
  `);
  expect(digestOf(text)).toMatchInlineSnapshot(`"a7ec0db4713d54f6"`);
});
