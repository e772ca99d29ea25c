import { describe, expect, test } from "vitest";
import { classify } from "../../../src/statement/classify.ts";
import { commitsItself, commitsOpen } from "../../../src/statement/implicit-commit.ts";
import { bareText, firstWord, firstWords } from "../../../src/statement/lexer.ts";
import { controlOf, transactionCommand } from "../../../src/statement/transaction-control.ts";
import { commented, MYSQL_COMMENTS, POSTGRES_COMMENTS } from "../../support/comments.ts";

const SHARED = [
  ["begin", "begin"],
  ["START TRANSACTION read only", "begin"],
  ["commit and chain", "commit"],
  ["rollback work", "rollback"],
  ["rollback to a", "rollback to"],
  ["rollback work to savepoint a", "rollback to"],
  ["savepoint a", "savepoint"],
  ["release savepoint a", "release"],
  ["set transaction read only", "set transaction"],
  ["beginning", undefined],
  ["start replica", undefined],
  ["select 'commit'", undefined],
  ['"commit"', undefined],
  ["", undefined],
] as const;

describe.each(
  [
    ["postgres", POSTGRES_COMMENTS, [
      ["end", "commit"],
      ["abort", "rollback"],
      ["prepare transaction 'a'", "prepare transaction"],
      ["commit prepared 'a'", "commit prepared"],
      ["rollback prepared 'a'", "rollback prepared"],
      ["prepare a as select 1", undefined],
    ]],
    ["mysql", MYSQL_COMMENTS, [["xa commit 'a'", "xa"], ["end", undefined]]],
  ] as const,
)("in %s", (dialect, comments, own) => {
  test.each([...SHARED, ...own])(
    "%j is the command %s, wherever it has comments",
    (text, command) => {
      const spellings = [
        text,
        `; /**/ ;${text};;`,
        text.replaceAll(" ", "/* to */"),
        ...comments.map((pair) => commented(text, pair)),
      ];
      for (const one of spellings) {
        const read = [transactionCommand(one, dialect), controlOf(one, dialect).commands[0]];
        expect([one, ...read]).toEqual([one, command, command]);
      }
    },
  );

  test("a command is found after comments of several megabytes", () => {
    for (
      const comment of [`/*${"* ".repeat(4e6)}*/`, "/**/".repeat(2e6), `-- ${"x".repeat(8e6)}\n`]
    ) {
      expect(transactionCommand(`${comment}commit`, dialect)).toBe("commit");
    }
  });
});

test.each(
  [
    ["postgres", "rollback; to", ["rollback"]],
    ["postgres", "/* /* */ commit", []],
    ["postgres", "commit /* open", ["commit"]],
    ["postgres", "Set \"a\" = 'b' 'open", ["set", '"', "="]],
    ["postgres", "# a\ncommit", ["#", "a", "commit"]],
    ["mysql", "-- a\rcommit", []],
    ["mysql", "--a\ncommit", ["-", "-", "a"]],
    ["mysql", "create /*!99999 temporary */ table", ["create", "/*!99999", "temporary"]],
  ] as const,
)("the first words in %s of %j are %j", (dialect, text, words) => {
  expect(firstWords(text, dialect, 3)).toEqual(words);
});

test.each([
  ["SELECT 1", "select"],
  ["( /** a */ (Select(1)))", "select"],
  ["select_1", "select_1"],
  ["; select 1", ""],
  ["e'select'", ""],
  ["/* select", ""],
])("the first word of %j is %j", (text, word) => {
  expect(firstWord(text, "postgres")).toBe(word);
});

test.each([
  ["; /* a */ SET a='/* b */' -- c\n;", "SET a = '/* b */'"],
  ["rollback;select 1", "rollback ; select 1"],
  [";", ""],
  ["begin /* open", ""],
])("%j without its comments is %j", (text, bare) => {
  expect(bareText(text, "postgres")).toBe(bare);
});

test.each([
  ["/** a */ BEGIN /* b */ read\nonly; -- c", "begin read only"],
  ["begin; select 1", undefined],
  ["begin /* open", undefined],
])("%j is the lone BEGIN %j", (text, words) => {
  expect(controlOf(text, "postgres").loneBegin).toBe(words);
});

test.each([
  ["create table t (a int)", true, true],
  ["create temporary table t (a int)", false, false],
  ["create /*!99999 temporary */ table t (a int)", true, true],
  ["lock /* a */ tables t write", true, true],
  ["unlock tables", true, true],
  ["optimize table t", true, true],
  ["start /* a */ transaction", false, true],
  ["call pay()", false, true],
  ["set /*!40101 autocommit = 1 */", false, true],
  ["set default /* a */ role all to ann", false, true],
  ["set @a = 1 /* password */", false, false],
  ["insert into t values (1)", false, false],
])("in MySQL %s commits itself: %s, and an open transaction: %s", (text, itself, open) => {
  for (const one of [text, ...MYSQL_COMMENTS.map((pair) => commented(text, pair))]) {
    const classification = classify(one, { dialect: "mysql" });
    expect([
      one,
      commitsItself("mysql", one, classification),
      commitsOpen("mysql", one, classification),
    ])
      .toEqual([one, itself, open]);
  }
});
