import { compileFunction } from "node:vm";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { UsageError } from "../../../src/errors.ts";
import type { Dialect } from "../../../src/model/statement.ts";
import { sql, type SqlFragment } from "../../../src/statement/sql-tag.ts";

/** The fragment that JavaScript makes of this source between backticks. */
const written = (source: string): SqlFragment =>
  (compileFunction(`return sql\`${source}\``, ["sql"]) as (tag: typeof sql) => SqlFragment)(sql);
const sent = (source: string, dialect?: Dialect): string =>
  sql.toSQL(written(source), dialect).text;
const { raw } = String;

test.each([
  raw`regexp_replace(a, '\s+(\d)\.', '\1')`,
  raw`a like 'x\_y\%'`,
  raw`'\$[0-9]+' || '\{\d\}' || '\$\{\w+\}' || $$\$\d$$`,
  raw`'C:\users\x' || U&'\0061' || '\8' || '\u{110000}' || '\é\😀'`,
  raw`E'\101\xA\U00000041'`,
  raw`"a\d" /* \d */ -- \d`,
])("%s reaches PostgreSQL as it is written", (source) => {
  expect(sent(source)).toBe(source);
});

test.each([
  [raw`'\\d\\\d'`, raw`'\d\\d'`],
  ["'\\`\\${a}$\\{b\\}\\${c\\}\\}'", "'`${a}${b}${c}\\}'"],
  [raw`'\n\t\r\f\v\b\d'`, "'\n\t\r\f\v\b\\d'"],
  [raw`'\x41\u0042\u{43}\u{1F600}\u{00000044}\d'`, "'ABC😀D\\d'"],
  [
    raw`\'a\', \'it\'\'s\', 'it\'\'s', '{\"a\": 1}', \"a\"`,
    `'a', 'it''s', 'it''s', '{"a": 1}', "a"`,
  ],
  [raw`E'it\\\'s'`, raw`E'it\'s'`],
  ["'a\\\nb\\\r\nc\r\n\\d'", "'abc\n\\d'"],
  [
    raw`do \$a\$ begin perform '\$\d'; end \$a\$; select \$1`,
    raw`do $a$ begin perform '\$\d'; end $a$; select $1`,
  ],
  ["'\\d' || ${1} || '\\1' || ${sql`'\\w'`}", raw`'\d' || $1 || '\1' || '\w'`],
])("the escapes of JavaScript in %s keep their meaning", (source, text) => {
  expect(sent(source)).toBe(text);
});

test.each<[string, Dialect, string]>([
  [raw`replace(a, '\', '/')`, "postgres", raw`write \\'`],
  [raw`do $$ begin perform replace(a, '\', '/'); end $$`, "postgres", raw`write \\'`],
  [raw`'it\'s', 'a\'b'`, "mysql", raw`write \\'`],
  [raw`"say \"a\""`, "mysql", raw`write \\"`],
  [raw`'\xdeadbeef'`, "postgres", "bytea"],
  [raw`'\xde'::bytea`, "postgres", "bytea"],
  [raw`'[^\x00-\x7f]'`, "postgres", raw`write \\x00`],
  [raw`'\0'`, "mysql", raw`write \\0`],
  [raw`E'\s+'`, "postgres", raw`write \\\\s`],
  [raw`'\s+'`, "mysql", raw`write \\\\s`],
  [raw`"\1"`, "mysql", raw`write \\\\1`],
])("%s is refused for %s, with what to write", (source, dialect, advice) => {
  expect(() => sent(source, dialect)).toThrow(UsageError);
  expect(() => sent(source, dialect)).toThrow(advice);
});

test("MySQL gets the backslashes that it keeps", () => {
  expect(sent(raw`'a\_\%\Z' '\\\\s' '\\\s' # \d`, "mysql")).toBe(raw`'a\_\%\Z' '\\s' '\\s' # \d`);
});

test("one template is read for each dialect, and with the values of each call", () => {
  const make = (value: number) => sql`select '\d', ${value}`;
  expect(sql.toSQL(make(1))).toEqual({ text: raw`select '\d', $1`, params: [1] });
  expect(() => sql.toSQL(make(2), "mysql")).toThrow(UsageError);
  expect(sql.toSQL(make(3)).params).toEqual([3]);
});

const listOf = (texts: (string | undefined)[], source: unknown) =>
  Object.assign(texts, { raw: source }) as unknown as TemplateStringsArray;

test("a compiled template is read like its source", () => {
  expect(sql.toSQL(sql(listOf(["'d' ", undefined], [raw`'\d' `, raw` '\1'`]), 1)).text)
    .toBe(raw`'\d' $1 '\1'`);
});

test("a list that a program has made is sent as it is", () => {
  const text = raw`'\d\\\n\'`;
  for (const source of [[text], [], ["other"], undefined, true]) {
    expect(sql.toSQL(sql(listOf([text], source))).text).toBe(text);
  }
  const list = listOf(["a"], []);
  sql(list);
  expect(sql.toSQL(sql(Object.assign(list, ["b"]))).text).toBe("b");
});

test("a list is refused if it has no text, or has lost a backslash of its source", () => {
  expect(() => sql(listOf([undefined], []))).toThrow(UsageError);
  expect(() => sql(listOf(["/* a */ 'd'"], [raw`'\d'`]))).toThrow(raw`Write \\d`);
});

test("any template is what JavaScript reads, with the backslashes that it drops", async () => {
  const pieces = {
    "a": "a",
    " ": " ",
    "\r\n": "\n",
    "\\\n": "",
    "\\\\": "\\",
    "\\n": "\n",
    "\\`": "`",
    "\\${}": "${}",
    "\\u{1F600}": "😀",
    "\\x7e": "~",
    "\\s": "\\s",
    "\\1": "\\1",
    "\\uz": "\\uz",
    "\\$.": "\\$.",
    "\\}": "\\}",
  };
  await fc.assert(fc.property(fc.array(fc.constantFrom(...Object.entries(pieces))), (chosen) => {
    expect(sent(`'${chosen.map(([source]) => source).join("")}'`))
      .toBe(`'${chosen.map(([, text]) => text).join("")}'`);
  }));
});
